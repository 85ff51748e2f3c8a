"""Baton inside the application. See docs/python-embedding.md."""
