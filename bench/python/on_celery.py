import os

from celery import Celery
from tally import CONCURRENCY, mark

IMPORT = "from celery import Celery"
WORKER = f"celery --app on_celery worker --concurrency {CONCURRENCY}"

app = Celery(broker=os.environ["BENCH_URL"])


@app.task
def noop(number: int) -> None:
    mark()


enqueue = noop.delay


def is_done() -> bool:
    """By default, Celery acknowledges a job before it runs, and stores no outcome."""
    return True
