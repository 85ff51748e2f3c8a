"""Annotated values as JSON. A value arrives unchanged, or an error names the field. See ADR 20."""
