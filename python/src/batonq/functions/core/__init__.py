"""The state machine of functions, from events to commands. It has no I/O, clock or asyncio."""
