"""The one decoder of the tracker: it segments subjects, objects, and what clicks or a box show."""
