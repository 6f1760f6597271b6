"""Labels, training and export of the network that sees whole things."""
