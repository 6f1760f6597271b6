"""Measures what each rule and each shortcut of the engine gains."""
