import os

from dbos import DBOS
from tally import mark

IMPORT = "from dbos import DBOS"

step = DBOS.step()(mark)


@DBOS.workflow()
def start(number: int) -> None:
    """Runs in its caller's thread, without a queue."""
    for _ in range(5):
        step()


def set_up() -> None:
    url = os.environ["BENCH_URL"]
    DBOS(config={"name": "bench", "system_database_url": url, "run_admin_server": False})
    DBOS.launch()


def is_done() -> bool:
    return True
