"""Durable functions, as the section of that name in docs/protocol.md specifies them."""
