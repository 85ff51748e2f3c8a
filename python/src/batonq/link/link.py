"""Connects and reconnects, relays between the worker and the server, and shuts down.

The methods `on_*` are the messages of the worker's process.
"""

import asyncio
import logging
import math
import random
from functools import partial
from typing import Any

import grpc

from ..backoff import backoff
from ..endpoint import Endpoint
from ..errors import BatonError
from ..gen import wire
from ..loop_state import LoopState
from ..pipe import Pipe, now
from ..rpc import error_of_rpc, open_channel
from .attempts import TRANSFER_S_MAX, Attempts, Held
from .lease import Lease
from .lifetime import DELIVERY_MS, ENDLESS, OUTAGE_S, STOP_S, Lifetime
from .outgoing import STALE, Outgoing
from .parent import Parent
from .renewer import Renewer
from .session import Session

_TICK_S = 0.05
_CALL_TIMEOUT_S = 30
_OUTLAST_S = 1
"""After an expiry, the worker's process has this long to say which attempts outlast the lease."""
_CAUSES_MAX = 5
"""How many different errors are logged in one outage. After that, only new error codes are.

One is not enough, because the first error is often just the broken connection.
"""
_LEASE_MS_DEFAULT = 7_000
"""What an absent `Welcome.default_lease_ms` means."""
# Appended to a serialized acknowledgement, this sets `is_held`: protobuf merges such messages.
_HELD = wire.CheckpointAck(is_held=True).SerializeToString()
_RENEWED = BatonError("connection_failed", "the worker has changed")
"""Ends a session that is replaced at once. It is compared by identity, and never raised."""
_CRASHED = "the worker's process was killed, or has crashed"
_OUT_OF_CONTACT = "the worker is shutting down, and no server answers"
_ORPHANED = "no server has answered for minutes"


class Link:
    def __init__(
        self, pipe: Pipe, pid: int, loop: LoopState, endpoint: Endpoint, hello: wire.Hello
    ) -> None:
        self._pipe = pipe
        self._parent = Parent(pid, loop, self._lease_s)
        self._endpoint = endpoint
        self._hello = hello
        self._outgoing: Outgoing = Outgoing(lambda: self._attempts.slots.offer())
        self._lease = Lease(self._lease_s, self._tell_expiry)
        self._attempts: Attempts = Attempts(pipe, self._parent, self._outgoing, self._lease, hello)
        self._session = Session(self._outgoing, self._receive, self._confirm_lease)
        self._routes = endpoint.routes()
        self._welcomed_route = self._route = self._routes.current
        self._renewer = Renewer(
            self._open_for_renewal, lambda: self._endpoint.metadata(), self._renew_lease
        )
        self._channel: Any = None
        self._calls: set[asyncio.Task[None]] = set()
        self._welcomed_at: float | None = None
        self._stopped_at = math.inf
        self._overdue_at = math.inf
        """The time at which the drain exceeded `_outcomes_s_max`. Infinite while it has not."""
        self._paused_until = self._worked_at = now()
        self._outcomes_s_max = math.inf
        self._lifetime, self._active_at = ENDLESS, now()
        self._outage = f"no answer from {','.join(endpoint.addresses)}"

    def limit(self, lifetime: Lifetime) -> None:
        """Call it before `run`."""
        self._lifetime = lifetime
        if lifetime.has_deadline:
            self._hello.has_deadline = True
            self._attempts.before_start = self._return_late_jobs

    async def run(self) -> None:
        """Returns after a shutdown. Raises `BatonError` if the server refuses the worker."""
        connecting = asyncio.create_task(self._stay_connected())
        while not self._is_finished():
            await asyncio.sleep(_TICK_S)
            if connecting.done():
                connecting.result()
            self._tick()
        if count := len(self._attempts.by_job):
            text = f"{count} outcomes did not reach a server; their jobs will run again"
            self._pipe.send("say", logging.WARNING, text)
        self._renewer.rest()
        await self._session.close(self._lifetime.ends_at)
        connecting.cancel()

    def _tick(self) -> None:
        if is_gone := self._pipe.closed.is_set() or self._parent.is_gone():
            self._parent.clean_up()
            self.on_shut_down()
            for held in list(self._attempts.running.values()):
                self._attempts.give_up(held, *(held.stop or ("worker_lost", _CRASHED)))
            self._stopped_at = min(self._stopped_at, now())
        self._lease.check()
        self._end_in_time()
        self._bound_drain()
        if unbegun := self._attempts.unbegun():
            self._pause(unbegun)
        elif self._attempts.is_paused and self._may_resume():
            self._attempts.is_paused = False
            self._session.end(_RENEWED)
        self._attempts.shield_neighbours()
        self._attempts.end_grace_periods()
        self._attempts.fill()
        can_run = not self._parent.cannot_run()
        if can_run:
            self._session.tick(self._parent.blocked_ms)
        is_needed = self._attempts.by_job and self._lease.needs_renewals
        if is_needed and can_run and not is_gone:
            self._renewer.tick(self._renewal())
        else:
            self._renewer.rest()

    def _end_in_time(self) -> None:
        lifetime, attempts, is_open = self._lifetime, self._attempts, self._session.is_open
        # A server without its database still answers, and can take the outcomes later. A worker
        # that counted this wait as idle time would stop, and its finished jobs would run again.
        is_reporting = attempts.by_job and (is_open or self._lease.is_in_contact)
        if attempts.running or is_reporting or (is_open and attempts.is_paused):
            self._active_at = now()
        idle_at = self._active_at + lifetime.idle_s + (0 if is_open else OUTAGE_S)
        if attempts.is_taking and (now() >= idle_at or lifetime.left_ms <= 0):
            if self._welcomed_at is None:
                message = f"the worker was stopped before it was connected: {self._outage}"
                self._pipe.send("refused", "connection_failed", message)
            self.on_shut_down(outcomes_s_max=OUTAGE_S)
        if now() >= lifetime.ends_at - STOP_S and self._stopped_at == math.inf:
            self.on_shut_down(is_forced=True)

    def _return_late_jobs(self, waiting: list[Held]) -> None:
        """Drains the worker if a waiting job could not end before the deadline.

        Only a draining worker can return a job without using up its attempt number.
        """
        timeouts = (held.job.timeout_ms for held in waiting if held.job.HasField("timeout_ms"))
        if not all(self._lifetime.fits(ms, DELIVERY_MS) for ms in timeouts):
            text = "a job has arrived too late for the deadline; draining"
            self._pipe.send("say", logging.WARNING, text)
            self.on_shut_down()

    def _bound_drain(self) -> None:
        attempts = self._attempts
        if attempts.is_taking or (attempts.running and self._lease.is_in_contact):
            self._worked_at, self._overdue_at = now(), math.inf
        elif now() > self._worked_at + self._outcomes_s_max:
            self._overdue_at = min(self._overdue_at, now())
        is_told = self._lease.is_orphaned or now() > self._lease.ends_at + _OUTLAST_S
        if is_told and not (
            attempts.is_taking or self._session.is_open or self._lease.is_in_contact
        ):
            # Give up the attempts, or a function would wait forever for its checkpoint's
            # acknowledgement.
            for held in list(attempts.running.values()):
                is_awaited = held.outlasts_lease and not self._lease.is_orphaned
                if not (held.has_returned or is_awaited):
                    attempts.give_up(held, "lease_lost", _OUT_OF_CONTACT)

    def _pause(self, unbegun: list[Held]) -> None:
        """Pauses the worker by telling the server that it drains. A reconnect ends the pause."""
        if not self._attempts.is_paused:
            self._tell_lease()
        self._session.drain()
        self._attempts.pause(unbegun)

    def _may_resume(self) -> bool:
        """Whether a pause may end.

        Nothing may be in flight, because a returned job can come again with the same fence.
        """
        attempts = self._attempts
        is_quiet = all(held.phase != "reported" for held in attempts.by_job.values())
        is_drained = is_quiet and now() >= max(self._session.drained_at, self._paused_until)
        return is_drained and attempts.is_taking and self._parent.has_answered

    def _is_finished(self) -> bool:
        attempts, session = self._attempts, self._session
        if attempts.is_taking:
            return False
        if now() >= self._lifetime.ends_at - _TICK_S:
            return True
        lease = self._lease
        gave_up_at = min(self._stopped_at, self._overdue_at)
        if now() >= gave_up_at + (TRANSFER_S_MAX if lease.is_valid else 0):
            return True
        if session.is_open:
            return not attempts.by_job and now() >= session.drained_at
        return all(held.is_lost and not lease.is_in_contact for held in attempts.by_job.values())

    async def _stay_connected(self) -> None:
        routes, failure_count, said = self._routes, 0, set[str]()
        while True:
            while self._parent.cannot_run():
                await asyncio.sleep(_TICK_S)
            before, route = self._welcomed_at, routes.current
            # Every second try keeps the long timeout, or a worker on a slow network would never
            # reconnect.
            error = await self._connect(route, before is not None and failure_count % 2 == 1)
            if self._session.is_refused and self._welcomed_at is None:
                raise error
            if self._welcomed_at not in (None, before):
                if error is _RENEWED:
                    continue
                said.clear()
                failure_count *= now() - (self._welcomed_at or 0) < 1
            routes.leave(route)
            self._pipe.send("disconnected")
            self._outage = error.message
            cause = error.message if len(said) < _CAUSES_MAX else error.code
            if cause not in said and not self._is_finished():
                said.add(cause)
                self._pipe.send("say", logging.WARNING, f"reconnecting to {route[0]}: {error}")
            # After sixty tries, about a minute, a worker without jobs retries less often. A worker
            # with jobs must not, because a restarted server waits only seconds for it.
            is_patient = failure_count >= 60 and not self._attempts.by_job
            delay_max_s = 10 if is_patient else backoff(failure_count, 0.2, 2)
            failure_count += 1
            await asyncio.sleep(random.uniform(0, delay_max_s))

    async def _connect(self, route: tuple[str, str | None], is_quick: bool) -> BatonError:
        self._route = route
        self._hello.connection += 1
        hello = wire.Hello()
        hello.CopyFrom(self._hello)
        self._attempts.claim(hello)
        self._session = Session(
            self._outgoing, self._receive, self._confirm_lease, is_quick=is_quick
        )
        try:
            self._channel = channel = open_channel(grpc.aio, self._endpoint, route)
        except BatonError as error:
            self._session.is_refused = True
            return error
        async with channel:
            connect = channel.stream_stream(
                "/baton.v1.WorkerService/Connect",
                wire.WorkerMessage.SerializeToString,
                wire.ServerMessage.FromString,
            )
            return await self._session.run(connect(metadata=self._endpoint.metadata()), hello)

    def _lease_s(self) -> float:
        return (self._hello.lease_ms or _LEASE_MS_DEFAULT) / 1_000

    def _renewal(self) -> wire.RenewLeaseRequest:
        return wire.RenewLeaseRequest(
            worker_id=self._hello.worker_id,
            lease_ms=self._hello.lease_ms,
            blocked_ms=self._parent.blocked_ms or None,
        )

    def _open_for_renewal(self, count: int) -> Any:
        """Opens a channel to the next server. The server of the failing stream is tried last."""
        routes = self._routes.after(self._welcomed_route)
        return open_channel(grpc.aio, self._endpoint, routes[count % len(routes)])

    def _confirm_lease(self, ends_at: float) -> None:
        if self._session.is_open:
            # End the lease one tick early. The link checks it only once per tick, and handlers must
            # be aborted before a server reassigns their jobs.
            self._lease.confirm(ends_at - _TICK_S)
            self._tell_lease()
            self._attempts.fill()

    def _renew_lease(self, ends_at: float) -> None:
        self._lease.renew(ends_at - _TICK_S)
        self._tell_lease()

    def _tell_lease(self) -> None:
        """Sends the lease to the worker, even unchanged: its answer shows that it is alive."""
        self._pipe.send("lease", self._lease.ends_at)
        self._parent.note_question()

    def _tell_expiry(self, is_orphaned: bool) -> None:
        if self._attempts.running:
            # Give the waiting jobs back: they cannot start without a lease, but their timeouts
            # would run.
            self._attempts.give_back_waiting()
            text = "the lease has expired; running jobs are kept, but no job starts without a lease"
            text = f"{_ORPHANED}; aborting all handlers" if is_orphaned else text
            self._pipe.send("say", logging.WARNING, text)
            self._pipe.send("lease_expired", is_orphaned)

    def _receive(self, message: wire.ServerMessage) -> None:
        self._lease.check()
        match message.WhichOneof("message"):
            case "jobs":
                self._active_at = now()
                self._attempts.accept(message.jobs.jobs, self._session.contact_at)
            case "outcomes_ack":
                self._attempts.acknowledge(message.outcomes_ack)
            case "checkpoint_acks":
                for ack in message.checkpoint_acks.acks:
                    self._outgoing.checkpoints.acknowledge((ack.job_id, ack.attempt), ack)
            case "stream_acks":
                for stream_ack in message.stream_acks.acks:
                    self._outgoing.appends.acknowledge(stream_ack.writer, stream_ack)
            case "stop":
                for order in message.stop.attempts:
                    self._attempts.stop(order)
            case "drain":
                self.on_shut_down()
            case "welcome":
                self._welcomed_at = self._active_at = now()
                self._welcomed_route = self._route
                self._hello.sources.is_tentative = False
                # The lease length is fixed from here on: a shorter one could end before a lease
                # that was already granted.
                if not self._hello.lease_ms:
                    self._hello.lease_ms = message.welcome.default_lease_ms or _LEASE_MS_DEFAULT
                self._attempts.disown(message.welcome.stale)
                self._outgoing.restart(message.welcome)
                if self._lifetime.has_deadline:
                    self._session.tell_deadline(self._lifetime.left_ms)
                self._pipe.send("welcome", message.welcome.SerializeToString())
                if not self._attempts.is_taking or self._attempts.is_paused:
                    self._session.drain()
        self._attempts.fill()
        self._pipe.flush()

    def on_pause(self, seconds: float) -> None:
        self._paused_until = now() + seconds
        self._pause([])

    def on_shut_down(self, is_forced: bool = False, outcomes_s_max: float | None = None) -> None:
        self._outcomes_s_max = outcomes_s_max or self._outcomes_s_max
        self._pipe.send("draining")
        self._session.drain()
        self._attempts.drain()
        if is_forced:
            self._stopped_at = min(self._stopped_at, now())
            self._attempts.stop_all()

    def on_outcome(self, serial: int, data: bytes) -> None:
        if held := self._attempts.running.get(serial):
            self._attempts.report(held, wire.Outcome.FromString(data))
            self._attempts.fill()

    def on_outlast(self, serials: list[int]) -> None:
        for held in filter(None, map(self._attempts.running.get, serials)):
            held.outlasts_lease = True

    def on_transfer(self, serial: int, is_under_way: bool, has_returned: bool) -> None:
        if held := self._attempts.running.get(serial):
            held.has_returned = has_returned
            self._attempts.transfer(held, is_under_way)

    def on_progress(self, serial: int, value: bytes | None) -> None:
        if held := self._attempts.running.get(serial):
            self._outgoing.report(held.fence, wire.ProgressReport(value=value))

    def on_log(self, serial: int, data: bytes) -> None:
        if held := self._attempts.running.get(serial):
            self._outgoing.log(held.fence, data)

    def on_checkpoint(self, ticket: int, serial: int, data: bytes, is_idle: bool) -> None:
        if held := self._attempts.running.get(serial):
            checkpoint = wire.Checkpoint.FromString(data)
            checkpoint.job_id, checkpoint.attempt = held.fence
            if not self._attempts.slots.is_half_free:
                checkpoint.ClearField("awaits_call")
            reply = partial(self._pipe.send, "reply", ticket)
            if is_idle and self._attempts.slots.lend(serial):
                reply = partial(self._resume, ticket, serial)
            self._outgoing.checkpoints.add(held.fence, checkpoint, reply)
            self._attempts.fill()
            self._outgoing.changed.set()
        else:
            self._pipe.send("reply", ticket, STALE)

    def _resume(self, ticket: int, serial: int, ack: object) -> None:
        """Replies to a function that has lent its slot. Without a free slot, its job must end."""

        def reply(has_slot: bool) -> None:
            self._pipe.send("reply", ticket, data if has_slot else data + _HELD)

        if isinstance(ack, bytes) and serial in self._attempts.running:
            data = ack
            self._attempts.slots.request(serial, 1, reply)
        else:
            self._pipe.send("reply", ticket, ack)

    def on_append(self, ticket: int, serial: int, data: bytes) -> None:
        if held := self._attempts.running.get(serial):
            append = wire.StreamAppend.FromString(data)
            append.job_id, append.attempt = held.fence
            reply = partial(self._pipe.send, "reply", ticket)
            self._outgoing.appends.add(append.writer, append, reply)
            self._outgoing.changed.set()
        else:
            self._pipe.send("reply", ticket, STALE)

    def on_wake(self, data: bytes) -> None:
        self._outgoing.wake_ups.append(wire.WakeUp.FromString(data))
        self._outgoing.changed.set()

    def on_alive(self) -> None:
        self._parent.note_answer()

    def on_declined(self, serial: int) -> None:
        if held := self._attempts.running.get(serial):
            self._pause([held])

    def on_tasks(self, data: bytes) -> None:
        """The worker has found more tasks, or has accepted their namesakes."""
        new = wire.Hello.FromString(data)
        new.worker_id, new.pid = self._hello.worker_id, self._hello.pid
        new.connection, new.lease_ms = self._hello.connection, self._hello.lease_ms
        new.has_deadline = self._hello.has_deadline
        # Until its first welcome, the worker must not take over the tasks of another application.
        new.sources.is_tentative = self._hello.sources.is_tentative
        self._hello.CopyFrom(new)
        if self._attempts.is_taking:
            self._session.end(_RENEWED)

    def on_credential(self, credential: str | None) -> None:
        self._endpoint = self._endpoint._replace(credential=credential)

    def on_gateway(self, headers: dict[str, str]) -> None:
        """Updates the headers in place, because a tunnel reads this dict at each handshake."""
        if isinstance(own := self._endpoint.gateway, dict):
            own.update(headers)
            for name in own.keys() - headers.keys():
                del own[name]

    def on_children(self, pids: list[int]) -> None:
        self._parent.children = pids

    def on_call(self, ticket: int, method: str, data: bytes) -> None:
        task = asyncio.create_task(self._call(ticket, method, data))
        self._calls.add(task)
        task.add_done_callback(self._calls.discard)

    async def _call(self, ticket: int, method: str, data: bytes) -> None:
        reply: object = ("connection_failed", "the worker has no connection")
        try:
            if self._channel is not None and self._session.is_open:
                reply = await self._channel.unary_unary(f"/baton.v1.{method}")(
                    data, metadata=self._endpoint.metadata(), timeout=_CALL_TIMEOUT_S
                )
        except grpc.aio.AioRpcError as cause:
            error = error_of_rpc(cause)
            reply = (error.code, error.message, error.details)
        finally:
            self._pipe.send("reply", ticket, reply)
