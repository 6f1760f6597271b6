"""Converts the rational numbers of FFmpeg."""

from fractions import Fraction

from av import AVRational


def as_fraction(value: AVRational | None) -> Fraction:
    """A time base, a frame rate or an aspect ratio. It is 0 if FFmpeg does not know it."""
    return Fraction(value.numerator, value.denominator) if value else Fraction(0)
