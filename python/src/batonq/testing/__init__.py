"""Tests of functions in memory, and on a real server with the pytest fixture `baton`."""

from .batch import run_batch
from .baton import Baton
from .eager import eager
from .memory_run import MemoryRun
from .server import TemporaryServer

__all__ = ["Baton", "MemoryRun", "TemporaryServer", "eager", "run_batch"]
