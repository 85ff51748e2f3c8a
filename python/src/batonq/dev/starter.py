"""`batonq init`"""

import os
from pathlib import Path

from ..errors import refuse

TASKS_FILE = "baton_tasks.py"

_TASKS = '''\
from batonq import WorkflowContext, durable, task


@task(max_attempts=5)
def greet(name: str) -> str:
    """A task is retried after an error or a crash, so make it idempotent."""
    return f"Hello, {name}!"


@durable
async def welcome(ctx: WorkflowContext, name: str) -> str:
    """A durable function continues after a crash, and repeats no finished step."""
    greeting = await ctx.call("greet", greet.prepare(name))
    await ctx.sleep("pause", "1s")
    return await ctx.step("shout", shout, greeting)


def shout(text: str) -> str:
    return text.upper()


if __name__ == "__main__":
    print(welcome.start("Ada").result(timeout="1m"))
'''
_TEST = """\
from baton_tasks import greet, welcome


def test_welcome(baton):
    baton.worker([greet, welcome])

    assert welcome.start("Ada").result(timeout="1m") == "HELLO, ADA!"
"""
_NEXT = f"""
Next:
  batonq dev              # a server, the dashboard, and a worker that reloads
  python {TASKS_FILE}   # in another terminal
  pytest                  # starts a server of its own"""


def write_starter() -> None:
    """Writes both files or neither, because the test needs exactly these tasks."""
    files = {TASKS_FILE: _TASKS, f"test_{TASKS_FILE}": _TEST}
    for name in filter(os.path.lexists, [*files, Path(TASKS_FILE).stem]):
        refuse(f"{name} already exists, so nothing was written")
    for name, text in files.items():
        try:
            with open(name, "x", encoding="utf-8") as file:
                file.write(text)
        except OSError as error:
            refuse(f"cannot write {name}: {error.strerror}")
        print(f"Wrote {name}")
    print(_NEXT)
