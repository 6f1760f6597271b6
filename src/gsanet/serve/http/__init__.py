"""The routes of the REST service and of its page. Start at :mod:`gsanet.serve.http.server`."""
