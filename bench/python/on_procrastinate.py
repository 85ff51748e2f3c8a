import os

from procrastinate import App, PsycopgConnector
from tally import CONCURRENCY, mark

IMPORT = "from procrastinate import App"
WORKER = f"procrastinate --app on_procrastinate.app worker --concurrency {CONCURRENCY}"

app = App(connector=PsycopgConnector(conninfo=os.environ["BENCH_URL"]))


@app.task
def noop(number: int) -> None:
    mark()


def set_up() -> None:
    app.open().schema_manager.apply_schema()


def enqueue(number: int) -> None:
    noop.defer(number=number)


def is_done() -> bool:
    return not list(app.job_manager.list_jobs(status="doing"))
