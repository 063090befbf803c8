"""The parts of the native transport outside `engine.py`."""
