"""Runs handlers. The link, a separate process, speaks the worker protocol with the server."""
