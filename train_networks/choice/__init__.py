"""Fits the weights with which the engine chooses subjects among the detections."""
