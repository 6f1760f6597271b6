"""Trains the decoder of the tracker, together with the detector. Both use the features of one encoder."""
