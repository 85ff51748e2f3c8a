"""A worker that a signal has paused."""

from batonq import Worker, task


def test_it_takes_jobs_again_as_soon_as_its_process_waits_for_one(baton):
    @task
    def late_work() -> str:
        return "done"

    with Worker([late_work]) as worker:
        worker._pause(3600)

        # The first job can overtake the pause.
        assert [late_work.enqueue().result(30) for _ in range(3)] == ["done"] * 3
