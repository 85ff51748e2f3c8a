"""Tests on a real server, with the pytest fixture `baton`. See docs/python-clients.md."""

from .baton import Baton
from .server import TemporaryServer

__all__ = ["Baton", "TemporaryServer"]
