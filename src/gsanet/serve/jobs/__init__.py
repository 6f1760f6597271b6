"""The job queue and its worker processes. Start at :mod:`gsanet.serve.jobs.queue`."""
