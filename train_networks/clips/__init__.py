"""The generator of all training data: short clips of layers, each with alpha, kind, owner and motion."""
