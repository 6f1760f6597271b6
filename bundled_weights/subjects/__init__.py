"""Trains the weights with which the second network segments subjects and their belongings."""
