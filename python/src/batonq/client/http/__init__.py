"""HTTP for both clients: coroutines over a driver that blocks, or one that uses asyncio.

It is hand-written because libraries cost more CPU time. ADR 17 measures 0.54 ms for a blocking
submit against 1.18 ms with urllib3, and 0.75 ms in asyncio against 1.14 ms with aiohttp.
"""
