"""A real worker of the bank, whose books are the files of bank-files.ts."""

import asyncio
import json
import os
import sys
import threading
from pathlib import Path

from bank_order import LATE_S, ORDER_FUNCTION, TRANSFER_TASK, run_order, transfer

from batonq import Worker, current_job, durable, task


class BankFile:
    is_limited = False

    def __init__(self, order):
        self._file = Path(os.environ["BANK_DIRECTORY"], f"{order}.books")

    def book(self, entry):
        # By one system call, so that a kill takes nothing that was booked.
        with self._file.open("ab", buffering=0) as books:
            books.write(f"{json.dumps(entry)},\n".encode())

    def has_outage(self):
        return os.path.exists(f"{self._file}.outage")

    async def delay(self, is_long):
        await asyncio.sleep(3 * LATE_S if is_long else 0.015)


@task(name=TRANSFER_TASK)
async def transfer_task(request, /):
    return await transfer(BankFile(request["order"]), request, current_job())


async def order(ctx, given, /):
    return await run_order(ctx, given, BankFile(given["order"]))


if __name__ == "__main__":
    # Its input ends with the process of the test.
    threading.Thread(target=lambda: (os.read(0, 1), os._exit(1)), daemon=True).start()
    Worker(
        [transfer_task, durable(order, name=ORDER_FUNCTION)], address=sys.argv[1], slots=100
    ).run()
