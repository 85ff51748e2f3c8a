"""Baton inside the application. See docs/embedding.md."""
