"""The one decoder of the second network: it segments subjects, objects, and what clicks or a box show."""
