"""Labels of whole things in photographs, each with its kind and its owner."""
