"""Jobs that a handler submits."""

from batonq import current_job, task


def test_a_retried_handler_creates_each_follow_up_job_once(baton):
    ids = []

    @task()
    def pay_out(cents: int) -> int:
        return cents

    @task(max_attempts=3, retry={"base": "1ms"})
    def settle() -> None:
        later = pay_out.using(delay=f"{current_job().attempt}m")
        ids.extend(later.enqueue(cents).id for cents in (900, 900, 5))
        ids.extend(job.id for job in baton.client.enqueue_many([pay_out.prepare(7)]))
        if current_job().attempt < 3:
            raise ConnectionError

    baton.worker([pay_out, settle])

    settle.enqueue().result(60)

    assert (len(ids), len(set(ids))) == (12, 4)
