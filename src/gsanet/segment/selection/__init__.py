"""Object IDs over time. Start reading at :mod:`gsanet.segment.selection.chosen_objects`."""
