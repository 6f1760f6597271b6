"""The network of the paper in pure PyTorch (docs/method.md). Start reading at :mod:`gsanet.model.network`."""
