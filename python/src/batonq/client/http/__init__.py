"""HTTP for both clients: coroutines over a driver that blocks, or one that uses asyncio."""
