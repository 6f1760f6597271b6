"""Web page and REST service for segmentation. Start with :mod:`gsanet.serve.http.server`."""
