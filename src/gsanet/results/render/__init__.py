"""Draws cut-outs and composites, with their edits and backgrounds. Start at :mod:`gsanet.results.render.renderer`."""
