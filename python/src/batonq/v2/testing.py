"""Another name for `batonq.testing`."""

from ..testing import Baton, MemoryRun, TemporaryServer, eager, run_batch

__all__ = ["Baton", "MemoryRun", "TemporaryServer", "eager", "run_batch"]
