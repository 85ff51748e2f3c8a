import json
import os
from urllib.request import urlopen

from tally import mark

from batonq import WorkflowContext, durable, task

IMPORT = "from batonq import Client, task"
# The default is ten slots. With `--slots`, a function would keep its slot during each commit.
WORKER = "batonq worker on_baton"


@task
def noop(number: int) -> None:
    mark()


@durable
async def five(ctx: WorkflowContext, number: int) -> None:
    for name in "abcde":
        await ctx.step(name, mark)


enqueue, start = noop.enqueue, five.start


def is_done() -> bool:
    for path in ("jobs?state=queued&state=running", "runs?state=running"):
        with urlopen(f"{os.environ['BATON_URL']}/api/v1/{path}&limit=1") as response:
            if json.load(response)["items"]:
                return False
    return True
