"""No worker imports this at its start, or knows its queue."""

from django.tasks import task


@task(backend="any_queue", queue_name="reports")
def report():
    return "report"
