"""The worker of `batonq.v2`. Each of its tasks keeps the defaults of its own import."""

from ..defaults import V2
from ..worker import worker


class Worker(worker.Worker):
    _defaults = V2
