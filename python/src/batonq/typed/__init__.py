"""Annotated values as JSON. Each arrives as it was sent, or is refused by name. See ADR 20."""
