"""Clients over HTTP. They are safe under `fork`, in threads and in several event loops."""

from .asynchronous import AsyncClient, AsyncJobHandle, AsyncRunHandle
from .blocking import Client, JobHandle, RunHandle
from .defaults import configure, default_async_client, default_client

__all__ = [
    "AsyncClient",
    "AsyncJobHandle",
    "AsyncRunHandle",
    "Client",
    "JobHandle",
    "RunHandle",
    "configure",
    "default_async_client",
    "default_client",
]
