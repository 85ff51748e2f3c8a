"""Runs handlers. The protocol is in the link, a process of its own."""
