"""The small network that segments every frame, from the last frame and the key frames (docs/engine.md)."""
