"""`AsyncClient` and its handles. Each method runs one operation, and raises `BatonError`."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Iterable, Sequence
from typing import TYPE_CHECKING, Any, Self, Unpack

from . import app_events, jobs, management, repairs, runs, schedules
from .api import Api
from .app_events import AppEvent, AppSubscription, EmittedAppEvent, SubscribeOptions
from .explanation import Explanation, Risk
from .management import (
    BulkChange,
    DeletedEvents,
    DeletedRuns,
    Deletions,
    JobChange,
    JobFilter,
    JobKey,
)
from .remote import Handle
from .repairs import Decision, RetryPlan
from .views import Job, LogLine, Run, Schedule, SentMessage, StreamEvent

if TYPE_CHECKING:
    from .. import Duration, JobOptions, Key, RunOptions
    from ..definitions import Call, TaskDefinition, WorkflowDefinition
    from ..schedule import ScheduleOptions
    from .settings import ClientOptions


class AsyncClient:
    """`Client` for asyncio. Any number of event loops can share it.

    A call that is cancelled may still take effect.
    """

    def __init__(self, **options: Unpack[ClientOptions]) -> None:
        # Imported here, so that programs with only a blocking client do not load asyncio.
        from .http.asyncio_driver import AsyncioDriver

        self._api = Api(options, AsyncioDriver())
        self.namespace: str = self._api.settings.namespace
        self.runs: AsyncRuns = AsyncRuns(self._api)
        self.schedules: AsyncSchedules = AsyncSchedules(self._api)
        self.app_events: AsyncAppEvents = AsyncAppEvents(self._api)
        self.bulk_changes: AsyncBulkChanges = AsyncBulkChanges(self._api)

    async def enqueue[R = Any](
        self,
        task: TaskDefinition[R] | str,
        input: Any = None,
        *,
        tx: Any = ...,
        **options: Unpack[JobOptions],
    ) -> AsyncJobHandle[R]:
        """Submits a job with this JSON input, and returns when it is stored.

        With `tx`, it writes to the outbox in that transaction. Use the handle after the commit.
        """
        return AsyncJobHandle(await jobs.enqueue(self._api, task, input, options, tx))

    async def enqueue_many[R = Any](
        self, calls: Iterable[Call[R]], *, tx: Any = ...
    ) -> list[AsyncJobHandle[R]]:
        """Submits up to 10,000 results of `task.prepare(...)`: all or none, in order.

        With `tx`, it writes to the outbox, and Baton accepts or refuses each by itself.
        """
        return [AsyncJobHandle(job) for job in await jobs.enqueue_many(self._api, calls, tx)]

    async def emit(
        self,
        name: str,
        payload: Any = None,
        *,
        id: str | None = None,
        tags: Sequence[str] | None = None,
        retention: Duration | None = None,
        tx: Any = ...,
    ) -> EmittedAppEvent:
        """Emits an app event, and returns when it is stored. A repeated name and `id` is ignored.

        With `tx`, it writes to the outbox in that transaction.
        """
        return await app_events.emit(self._api, name, payload, id, tags, retention, tx)

    async def risks(self) -> list[Risk]:
        """Returns the work that needs a person, the most severe first, with its repairs."""
        return await jobs.risks(self._api)

    async def dismiss_risk(self, kind: str, **filter: Unpack[management.RiskFilter]) -> None:
        """Removes a past problem from `risks()`. Its jobs and runs can then expire."""
        await management.dismiss_risk(self._api, kind, filter)

    def job[R = Any](self, id: str, task: TaskDefinition[R] | None = None) -> AsyncJobHandle[R]:
        """Returns the handle of a known id. With its task, the result has that task's type."""
        return AsyncJobHandle(jobs.RemoteJob(self._api, id, task.signature if task else None))

    async def find_job[R = Any](
        self, task: TaskDefinition[R] | str, **key: Unpack[JobKey]
    ) -> AsyncJobHandle[R] | None:
        """Returns the job of a task that holds a key, or None.

        Only an `idempotency_key` also finds a finished job.
        """
        job = await management.find(self._api, task, key)
        return None if job is None else AsyncJobHandle(job)

    def close(self) -> None:
        """Closes idle connections. This is optional, and a later call opens new ones."""
        self._api.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()


class AsyncJobHandle[R = Any](Handle):
    """The handle of a job. Its waiting methods survive server outages of up to 5 minutes."""

    def __init__(self, remote: jobs.RemoteJob) -> None:
        super().__init__(remote)
        self._job = remote

    async def result(self, timeout: Duration | None = None) -> R:
        """Waits for the end. Raises `JobFailedError`, or `deadline_exceeded` while it continues."""
        await self._job.locate(timeout)
        result: R = await self._job.result(timeout)
        return result

    async def explain(self) -> Explanation:
        """Returns why the job waits, the keys that it blocks, its app events and its batches."""
        return await self._job.explain()

    async def get(self) -> Job:
        """Returns the job as it is now, with its attempts."""
        await self._job.locate()
        return await self._job.get()

    async def cancel(self, reason: str | None = None) -> None:
        """Cancels the job. A running one is asked to stop, and may still succeed."""
        await self._job.cancel({"reason": reason})

    async def change(self, *, reason: str | None = None, **change: Unpack[JobChange]) -> None:
        """Gives a waiting job another start time, priority or queue. `delay=0` runs it now."""
        await management.change(self._job, change, reason)

    async def delete(self) -> None:
        """Deletes a finished job with its attempts, log, streams and stored values."""
        await management.delete(self._job)

    async def redrive(self, *, repair_count: int | None = None) -> None:
        """Queues a dead job again. Raises `job_not_dead`, or `change_refused` for its run."""
        await repairs.redrive(self._job, repair_count)

    async def plan_redrive(self) -> RetryPlan:
        """Returns what `redrive` would run in the job's run, with warnings. Raises as it would."""
        return await repairs.plan_redrive(self._job)

    async def skip(self) -> bool:
        """Unblocks the ordered keys that this dead job holds. Returns whether it still held any."""
        return await self._job.skip()

    def watch(self) -> AsyncGenerator[Job, None]:
        """Yields the job now, and after each change until its end."""
        return self._job.changes(Job)

    def logs(self) -> AsyncGenerator[LogLine, None]:
        """Yields the lines that are stored, oldest first."""
        return self._job.logs()

    def stream(
        self, name: str, *, after: int = 0, follow: bool = True
    ) -> AsyncGenerator[StreamEvent, None]:
        """Yields the events after a position. Without `follow`, only those that are stored."""
        return self._job.stream(name, after, follow)


class AsyncBulkChanges:
    """`client.bulk_changes`. The server changes any number of jobs in the background."""

    def __init__(self, api: Api) -> None:
        self._api = api

    async def cancel(self, filter: JobFilter, *, reason: str | None = None) -> BulkChange:
        """Starts to cancel all unfinished jobs that match."""
        return await management.begin(self._api, "cancel", filter, reason)

    async def redrive(self, filter: JobFilter, *, reason: str | None = None) -> BulkChange:
        """Starts to redrive all dead jobs that match."""
        return await management.begin(self._api, "redrive", filter, reason)

    async def change(
        self, filter: JobFilter, *, reason: str | None = None, **change: Unpack[JobChange]
    ) -> BulkChange:
        """Starts to give all waiting jobs that match another start time, priority or queue."""
        return await management.begin(self._api, "change", filter, reason, change)

    async def delete(self, filter: JobFilter, *, reason: str | None = None) -> BulkChange:
        """Starts to delete all finished jobs that match."""
        return await management.begin(self._api, "delete", filter, reason)

    async def erase(
        self,
        tag: str,
        *,
        dry_run: bool = False,
        cancel_unfinished: bool = False,
        reason: str | None = None,
    ) -> BulkChange:
        """Starts to erase all work that has the tag, and all that it has started."""
        return await management.erase(self._api, tag, dry_run, cancel_unfinished, reason)

    async def get(self, id: str) -> BulkChange:
        """Returns the progress and the jobs of a bulk change. Raises `bulk_change_not_found`."""
        return await management.get(self._api, id)

    async def wait(self, id: str, timeout: Duration | None = None) -> BulkChange:
        """Waits until a bulk change is done or stopped. Raises `change_refused` if it fails."""
        return await management.wait(self._api, id, timeout)

    async def stop(self, id: str) -> BulkChange:
        """Stops a bulk change. Jobs that it has already changed stay changed."""
        return await management.stop(self._api, id)


class AsyncRuns:
    """`client.runs`. An address `to` is the id of a run, or a `Key`."""

    def __init__(self, api: Api) -> None:
        self._api = api

    async def start[R = Any](
        self,
        workflow: WorkflowDefinition[R] | str,
        input: Any = None,
        *,
        tx: Any = ...,
        **options: Unpack[RunOptions],
    ) -> AsyncRunHandle[R]:
        """Starts a run with this JSON input, and returns when it is stored.

        With `tx`, it writes to the outbox in that transaction. Use the handle after the commit.
        """
        return AsyncRunHandle(await runs.start(self._api, workflow, input, options, tx))

    def handle[R = Any](
        self, id: str, workflow: WorkflowDefinition[R] | None = None
    ) -> AsyncRunHandle[R]:
        """Returns the handle of a known id. With its workflow, the result has that type."""
        return AsyncRunHandle(
            runs.RemoteRun(self._api, id, workflow.signature if workflow else None)
        )

    async def send(
        self, to: Key | str, name: str, payload: Any = None, *, id: str | None = None
    ) -> SentMessage:
        """Sends a message to a run. A repeat with the same `id` has no further effect."""
        return await runs.send(self._api, to, runs.Message(name, payload, id))

    async def ask(
        self,
        to: Key | str,
        name: str,
        payload: Any = None,
        *,
        id: str | None = None,
        timeout: Duration | None = None,
    ) -> Any:
        """Sends a message, and waits for its reply. A timeout does not withdraw the message."""
        return await runs.ask(self._api, to, runs.Message(name, payload, id), timeout)

    async def state(self, to: Key | str, name: str) -> Any:
        """Returns a value that the run has published, or None."""
        return await runs.state(self._api, to, name)

    async def delete(self, id: str) -> None:
        """Deletes a finished run with its children and their jobs. Raises `change_refused`."""
        await management.delete_run(self._api, id)

    async def delete_many(self, filter: DeletedRuns, *, dry_run: bool = False) -> Deletions:
        """Deletes the finished runs that match, except those that are still needed."""
        return await management.delete_runs(self._api, filter, dry_run)


class AsyncRunHandle[R = Any](Handle):
    """The handle of a run. Its waiting methods survive server outages of up to 5 minutes."""

    def __init__(self, remote: runs.RemoteRun) -> None:
        super().__init__(remote)
        self._run = remote

    async def result(self, timeout: Duration | None = None) -> R:
        """Waits for the end. Raises `RunFailedError`, or `deadline_exceeded` while it continues."""
        result: R = await self._run.result(timeout)
        return result

    async def explain(self) -> Explanation:
        """Returns why the run waits, the risks that it has, and its app events."""
        return await self._run.explain()

    async def get(self, *, generation: int | None = None) -> Run:
        """Returns the run as it is now, or an earlier generation of a function, with its steps."""
        return await self._run.get(generation)

    async def cancel(self, reason: str | None = None, *, force: bool = False) -> None:
        """Cancels the run. Its compensations still run, unless it is forced."""
        await self._run.cancel({"reason": reason, "force": force})

    async def retry(
        self,
        decisions: Sequence[Decision] | None = None,
        *,
        repair_count: int | None = None,
        questions_id: str | None = None,
    ) -> None:
        """Continues a failed or cancelled run. Raises `change_refused` if steps need decisions."""
        await repairs.retry(self._run, decisions, repair_count, questions_id)

    async def plan_retry(self, decisions: Sequence[Decision] | None = None) -> RetryPlan:
        """Returns what `retry` would do, and which steps need decisions. It changes nothing."""
        return await repairs.plan_retry(self._run, decisions)

    async def signal(self, name: str, payload: Any = None, *, id: str | None = None) -> None:
        """Sends a signal, which is buffered until a step waits for it."""
        await self._run.signal(runs.Message(name, payload, id))

    async def approve(self, step: str, *, comment: str = "", execution: int | None = None) -> None:
        """Approves a step that waits for a decision. With `execution`, only that execution."""
        await self._run.decide(step, True, comment, execution)

    async def reject(self, step: str, *, comment: str = "", execution: int | None = None) -> None:
        """The opposite of `approve`."""
        await self._run.decide(step, False, comment, execution)

    async def send(self, name: str, payload: Any = None, *, id: str | None = None) -> SentMessage:
        """`client.runs.send` to this run."""
        return await runs.send(self._run.api, self.id, runs.Message(name, payload, id))

    async def ask(
        self,
        name: str,
        payload: Any = None,
        *,
        id: str | None = None,
        timeout: Duration | None = None,
    ) -> Any:
        """`client.runs.ask` to this run."""
        return await runs.ask(self._run.api, self.id, runs.Message(name, payload, id), timeout)

    async def state(self, name: str) -> Any:
        """Returns a value that the run has published, or None."""
        return await runs.state(self._run.api, self.id, name)

    def watch(self) -> AsyncGenerator[Run, None]:
        """Yields the run now, and after each change until its end."""
        return self._run.changes(Run)

    def logs(self) -> AsyncGenerator[LogLine, None]:
        """Yields the stored lines of all steps."""
        return self._run.logs()

    def stream(
        self, name: str, *, after: int = 0, follow: bool = True
    ) -> AsyncGenerator[StreamEvent, None]:
        """Yields the events after a position. Without `follow`, only those that are stored."""
        return self._run.stream(name, after, follow)


class AsyncSchedules:
    """`client.schedules`: schedules that are created at run time, such as one for each customer."""

    def __init__(self, api: Api) -> None:
        self._api = api

    async def put(
        self, name: str, target: schedules.Target, **options: Unpack[ScheduleOptions]
    ) -> Schedule:
        """Creates or replaces the schedule of a task, a workflow, or a task's name."""
        return await schedules.put(self._api, name, target, options)

    async def get(self, name: str) -> Schedule:
        """Returns a schedule. Raises `schedule_not_found`."""
        return await schedules.get(self._api, name)

    async def delete(self, name: str) -> None:
        """Deletes a schedule. Its unfinished jobs continue."""
        await schedules.delete(self._api, name)


class AsyncAppEvents:
    """`client.app_events`. See docs/app-events.md."""

    def __init__(self, api: Api) -> None:
        self._api = api

    def list(
        self, *, name: str | None = None, only: app_events.Selection | None = None
    ) -> AsyncGenerator[AppEvent, None]:
        """Yields events, newest first."""
        return app_events.each(self._api, name, only)

    async def get(self, name: str, id: str) -> AppEvent:
        """Returns an event with its payload and deliveries. Raises `app_event_not_found`."""
        return await app_events.get(self._api, name, id)

    async def retry(self, name: str, id: str, *, untaken: bool = False) -> AppEvent:
        """Retries an event's quarantined deliveries.

        With `untaken`, replays the event if no subscription has received it.
        """
        return await app_events.repair(self._api, name, id, "retry", untaken=untaken)

    async def dismiss(self, name: str, id: str) -> AppEvent:
        """Gives up the quarantined deliveries of an event."""
        return await app_events.repair(self._api, name, id, "dismiss")

    async def delete(self, name: str, id: str) -> None:
        """Deletes an event with its deliveries. Emitting its id again is still a duplicate."""
        await app_events.delete(self._api, name, id)

    async def delete_many(self, filter: DeletedEvents, *, dry_run: bool = False) -> Deletions:
        """Deletes the events that match, except those that are still needed."""
        return await app_events.delete_many(self._api, filter, dry_run)

    async def subscriptions(self) -> Sequence[AppSubscription]:
        """Returns the subscriptions of the namespace, sorted by event name."""
        return await app_events.subscriptions(self._api)

    async def subscribe(self, event: str, **options: Unpack[SubscribeOptions]) -> AppSubscription:
        """Creates or replaces the subscription that starts a `task` or `workflow`."""
        return await app_events.subscribe(self._api, event, options)

    async def unsubscribe(self, id: str) -> None:
        """Deletes a subscription. Raises `subscription_not_found`."""
        await app_events.unsubscribe(self._api, id)
