"""The earlier name of the folder ``bundled_weights``, for commands such as ``python -m training.second_network``."""

import bundled_weights

__path__ = bundled_weights.__path__
