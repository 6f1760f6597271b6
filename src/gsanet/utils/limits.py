"""The threshold of masks, and upper limits of settings and files. ``--help`` reads them without importing NumPy.

Each limit is above normal use and is checked before memory is allocated. ``docs/inputs.md`` lists them.
"""

MAX_INPUT_SIDE = 2048
"""Side of the network's input, in pixels: ``--size``, its multiples by ``--scales``, and ``sizes`` of a recipe."""

MAX_REFINE_SIDE = 1024
"""Side of the tracker's input, in pixels (``--refine-size``). Memory grows with its fourth power."""

MAX_SCALE = 4.0
"""Largest multiple of the input size, for ``--scales``."""

MAX_FLOW_SIDE = 4096
"""Long side of the images on which flow is computed, in pixels."""

MAX_CHANNELS = 2048
"""Width of a layer of the network, and number of slots, clusters, references and heads."""

MAX_ITERATIONS = 1000
"""Repetitions of a loop inside the network."""

MAX_IMAGE_PIXELS = 1 << 28
"""Pixels of an image or video frame: 268 megapixels, such as 16384x16384."""

MAX_TEXT_BYTES = 64 << 20
"""Size of a JSON, TOML or text file."""

MAX_ANNOTATION_BYTES = 2 << 30
"""Size of a JSON file with the annotations of a dataset."""

MAX_IMAGE_BYTES = 256 << 20
"""Size of an image file in an archive, unpacked."""

MAX_NESTING = 100
"""Depth of lists and tables in a JSON or TOML file."""

THRESHOLD = 0.5
"""Foreground is above this probability. The value is not tuned on any data (docs/paper.md, correction 7)."""
