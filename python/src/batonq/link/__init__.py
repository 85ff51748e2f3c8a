"""The link: a process beside each worker that speaks docs/protocol.md, and runs no user code.

It keeps the lease while a handler holds the GIL, and keeps grpcio out of a process that may fork.
"""
