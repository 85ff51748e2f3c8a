# Code generated from proto/ by npm run gen. DO NOT EDIT.
from __future__ import annotations

from base64 import b64decode
from typing import TYPE_CHECKING

from google.protobuf.descriptor_pb2 import FileDescriptorSet
from google.protobuf.message_factory import GetMessages

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, MutableMapping, MutableSequence

    from google.protobuf.message import Message

    class Timestamp(Message):
        seconds: int
        nanos: int
        def __init__(self, *, seconds: int | None = ..., nanos: int | None = ...) -> None: ...

    class JobSpec(Message):
        task: str
        input: bytes
        input_content_type: str
        queue: str
        priority: int
        delay_ms: int
        run_at: Timestamp
        max_attempts: int
        retry: RetryPolicy
        attempt_timeout_ms: int
        queue_timeout_ms: int
        deadline_ms: int
        heartbeat_timeout_ms: int
        cancel_grace_ms: int
        tags: MutableSequence[str]
        idempotency_key: str
        unique_key: str
        on_conflict: str
        trace_parent: str
        wants: Wants
        waited_ms: int
        debounce: Debounce
        is_in_order: bool
        idempotent: bool
        unique_scope: str
        retention_ms: int
        dead_retention_ms: int
        fill_secrets: bool
        started_by: str
        follows_all_jobs: bool
        def __init__(self, *, task: str | None = ..., input: bytes | None = ..., input_content_type: str | None = ..., queue: str | None = ..., priority: int | None = ..., delay_ms: int | None = ..., run_at: Timestamp | None = ..., max_attempts: int | None = ..., retry: RetryPolicy | None = ..., attempt_timeout_ms: int | None = ..., queue_timeout_ms: int | None = ..., deadline_ms: int | None = ..., heartbeat_timeout_ms: int | None = ..., cancel_grace_ms: int | None = ..., tags: Iterable[str] | None = ..., idempotency_key: str | None = ..., unique_key: str | None = ..., on_conflict: str | None = ..., trace_parent: str | None = ..., wants: Wants | None = ..., waited_ms: int | None = ..., debounce: Debounce | None = ..., is_in_order: bool | None = ..., idempotent: bool | None = ..., unique_scope: str | None = ..., retention_ms: int | None = ..., dead_retention_ms: int | None = ..., fill_secrets: bool | None = ..., started_by: str | None = ..., follows_all_jobs: bool | None = ...) -> None: ...

    class Debounce(Message):
        key: str
        delay_ms: int
        max_delay_ms: int
        def __init__(self, *, key: str | None = ..., delay_ms: int | None = ..., max_delay_ms: int | None = ...) -> None: ...

    class Wants(Message):
        requires: MutableMapping[str, str]
        prefers: MutableMapping[str, str]
        slots: int
        def __init__(self, *, requires: Mapping[str, str] | None = ..., prefers: Mapping[str, str] | None = ..., slots: int | None = ...) -> None: ...

    class RetryPolicy(Message):
        strategy: str
        base_ms: int
        max_ms: int
        jitter: str
        def __init__(self, *, strategy: str | None = ..., base_ms: int | None = ..., max_ms: int | None = ..., jitter: str | None = ...) -> None: ...

    class SubmitResponse(Message):
        job_id: str
        is_duplicate: bool
        state: str
        warning: str
        def __init__(self, *, job_id: str | None = ..., is_duplicate: bool | None = ..., state: str | None = ..., warning: str | None = ...) -> None: ...

    class SubmitManyResponse(Message):
        jobs: MutableSequence[SubmitResponse]
        refused: RefusedBulk
        def __init__(self, *, jobs: Iterable[SubmitResponse] | None = ..., refused: RefusedBulk | None = ...) -> None: ...

    class RecoverRequest(Message):
        request_id: str
        def __init__(self, *, request_id: str | None = ...) -> None: ...

    class ReleaseReceiptsRequest(Message):
        request_ids: MutableSequence[str]
        def __init__(self, *, request_ids: Iterable[str] | None = ...) -> None: ...

    class ReleaseReceiptsResponse(Message):
        def __init__(self) -> None: ...

    class GetOrderKeysRequest(Message):
        entries: MutableSequence[EntryOutline]
        def __init__(self, *, entries: Iterable[EntryOutline] | None = ...) -> None: ...

    class EntryOutline(Message):
        id: str
        kind: str
        name: str
        content: str
        options: str
        def __init__(self, *, id: str | None = ..., kind: str | None = ..., name: str | None = ..., content: str | None = ..., options: str | None = ...) -> None: ...

    class GetOrderKeysResponse(Message):
        entries: MutableSequence[OrderKeys]
        version: str
        def __init__(self, *, entries: Iterable[OrderKeys] | None = ..., version: str | None = ...) -> None: ...

    class OrderKeys(Message):
        holds: MutableSequence[str]
        awaits: MutableSequence[str]
        is_ordered: bool
        def __init__(self, *, holds: Iterable[str] | None = ..., awaits: Iterable[str] | None = ..., is_ordered: bool | None = ...) -> None: ...

    class RefusedBulk(Message):
        message: str
        jobs: MutableSequence[RefusedJob]
        is_ordered: bool
        def __init__(self, *, message: str | None = ..., jobs: Iterable[RefusedJob] | None = ..., is_ordered: bool | None = ...) -> None: ...

    class RefusedJob(Message):
        index: int
        code: str
        message: str
        def __init__(self, *, index: int | None = ..., code: str | None = ..., message: str | None = ...) -> None: ...

    class JobError(Message):
        code: str
        message: str
        stack: str
        def __init__(self, *, code: str | None = ..., message: str | None = ..., stack: str | None = ...) -> None: ...

    class EmitRequest(Message):
        event: str
        payload: bytes
        id: str
        trace_parent: str
        tag_list: AppEventTags
        written_at_ms: float
        is_overtaken: bool
        started_by: str
        retention_ms: int
        def __init__(self, *, event: str | None = ..., payload: bytes | None = ..., id: str | None = ..., trace_parent: str | None = ..., tag_list: AppEventTags | None = ..., written_at_ms: float | None = ..., is_overtaken: bool | None = ..., started_by: str | None = ..., retention_ms: int | None = ...) -> None: ...

    class AppEventTags(Message):
        tags: MutableSequence[str]
        def __init__(self, *, tags: Iterable[str] | None = ...) -> None: ...

    class EmittedAppEvent(Message):
        id: str
        is_duplicate: bool
        subscriber_count: int
        quarantined_count: int
        def __init__(self, *, id: str | None = ..., is_duplicate: bool | None = ..., subscriber_count: int | None = ..., quarantined_count: int | None = ...) -> None: ...

    class AppSubscriptionSpec(Message):
        event: str
        task: str
        workflow: str
        filter: str
        input: bytes
        target: AppSubscriptionTarget
        def __init__(self, *, event: str | None = ..., task: str | None = ..., workflow: str | None = ..., filter: str | None = ..., input: bytes | None = ..., target: AppSubscriptionTarget | None = ...) -> None: ...

    class AppSubscriptionTarget(Message):
        task: str
        workflow: str
        options: bytes
        def __init__(self, *, task: str | None = ..., workflow: str | None = ..., options: bytes | None = ...) -> None: ...

    class Breaker(Message):
        failures: int
        probe_ms: int
        probe_max_ms: int
        give_up_ms: int
        def __init__(self, *, failures: int | None = ..., probe_ms: int | None = ..., probe_max_ms: int | None = ..., give_up_ms: int | None = ...) -> None: ...

    class LimitReport(Message):
        closed_limit: str
        usage: MutableMapping[str, float]
        def __init__(self, *, closed_limit: str | None = ..., usage: Mapping[str, float] | None = ...) -> None: ...

    class JobLimit(Message):
        name: str
        queue: str
        task: str
        key: str
        count: int
        permits: str
        updated_at: Timestamp
        keys: MutableSequence[LimitKey]
        rate: JobRate
        weight: str
        when_full: str
        ordered: bool
        when_dead: str
        counts: str
        shared_as: str
        breaker: Breaker
        def __init__(self, *, name: str | None = ..., queue: str | None = ..., task: str | None = ..., key: str | None = ..., count: int | None = ..., permits: str | None = ..., updated_at: Timestamp | None = ..., keys: Iterable[LimitKey] | None = ..., rate: JobRate | None = ..., weight: str | None = ..., when_full: str | None = ..., ordered: bool | None = ..., when_dead: str | None = ..., counts: str | None = ..., shared_as: str | None = ..., breaker: Breaker | None = ...) -> None: ...

    class JobRate(Message):
        count: int
        per_ms: int
        burst: int
        is_windowed: bool
        def __init__(self, *, count: int | None = ..., per_ms: int | None = ..., burst: int | None = ..., is_windowed: bool | None = ...) -> None: ...

    class LimitKey(Message):
        key: str
        in_use: int
        waiting_count: int
        blocked_by: str
        def __init__(self, *, key: str | None = ..., in_use: int | None = ..., waiting_count: int | None = ..., blocked_by: str | None = ...) -> None: ...

    class StepRecord(Message):
        number: int
        at_ms: int
        name: str
        kind: str
        state: str
        after: int
        target: str
        attempts: int
        duration_ms: int
        output: bytes
        error: JobError
        is_undoable: bool
        compensates: str
        round: int
        is_in_doubt: bool
        is_added: bool
        is_clean_up: bool
        arrival: int
        due_ms: int
        waits_for: str
        code_version: str
        is_keyless: bool
        rules: str
        is_idempotent: bool
        is_undone_by_key: bool
        losers: MutableSequence[str]
        has_short_key: bool
        fails_unhandled: bool
        predates_upgrade: bool
        excused_wait_ms: int
        def __init__(self, *, number: int | None = ..., at_ms: int | None = ..., name: str | None = ..., kind: str | None = ..., state: str | None = ..., after: int | None = ..., target: str | None = ..., attempts: int | None = ..., duration_ms: int | None = ..., output: bytes | None = ..., error: JobError | None = ..., is_undoable: bool | None = ..., compensates: str | None = ..., round: int | None = ..., is_in_doubt: bool | None = ..., is_added: bool | None = ..., is_clean_up: bool | None = ..., arrival: int | None = ..., due_ms: int | None = ..., waits_for: str | None = ..., code_version: str | None = ..., is_keyless: bool | None = ..., rules: str | None = ..., is_idempotent: bool | None = ..., is_undone_by_key: bool | None = ..., losers: Iterable[str] | None = ..., has_short_key: bool | None = ..., fails_unhandled: bool | None = ..., predates_upgrade: bool | None = ..., excused_wait_ms: int | None = ...) -> None: ...

    class NewStepRecord(Message):
        record: StepRecord
        request: bytes
        fills_secrets: bool
        returned: MutableSequence[ReturnedSignal]
        idempotency_key: str
        warning: str
        limits: str
        release: PermitRelease
        spares_begun: bool
        def __init__(self, *, record: StepRecord | None = ..., request: bytes | None = ..., fills_secrets: bool | None = ..., returned: Iterable[ReturnedSignal] | None = ..., idempotency_key: str | None = ..., warning: str | None = ..., limits: str | None = ..., release: PermitRelease | None = ..., spares_begun: bool | None = ...) -> None: ...

    class PermitRelease(Message):
        closes_ms: int
        limit_report: LimitReport
        has_succeeded: bool
        failure: JobError
        def __init__(self, *, closes_ms: int | None = ..., limit_report: LimitReport | None = ..., has_succeeded: bool | None = ..., failure: JobError | None = ...) -> None: ...

    class ReturnedSignal(Message):
        name: str
        payload: bytes
        arrival: int
        def __init__(self, *, name: str | None = ..., payload: bytes | None = ..., arrival: int | None = ...) -> None: ...

    class Checkpoints(Message):
        checkpoints: MutableSequence[Checkpoint]
        wake_up: WakeUp
        def __init__(self, *, checkpoints: Iterable[Checkpoint] | None = ..., wake_up: WakeUp | None = ...) -> None: ...

    class WakeUp(Message):
        run_id: str
        job_id: str
        awaited_ms: int
        def __init__(self, *, run_id: str | None = ..., job_id: str | None = ..., awaited_ms: int | None = ...) -> None: ...

    class Checkpoint(Message):
        job_id: str
        attempt: int
        revision: int
        records: MutableSequence[NewStepRecord]
        awaits_call: bool
        plan_request: PlanRequest
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., revision: int | None = ..., records: Iterable[NewStepRecord] | None = ..., awaits_call: bool | None = ..., plan_request: PlanRequest | None = ...) -> None: ...

    class PlanRequest(Message):
        is_kept: bool
        undo: str
        def __init__(self, *, is_kept: bool | None = ..., undo: str | None = ...) -> None: ...

    class PlannedUndo(Message):
        step: str
        is_recovery: bool
        def __init__(self, *, step: str | None = ..., is_recovery: bool | None = ...) -> None: ...

    class CheckpointAcks(Message):
        acks: MutableSequence[CheckpointAck]
        def __init__(self, *, acks: Iterable[CheckpointAck] | None = ...) -> None: ...

    class CheckpointAck(Message):
        job_id: str
        attempt: int
        is_stale: bool
        revision: int
        records: MutableSequence[StepRecord]
        has_more: bool
        is_held: bool
        plan: MutableSequence[PlannedUndo]
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., is_stale: bool | None = ..., revision: int | None = ..., records: Iterable[StepRecord] | None = ..., has_more: bool | None = ..., is_held: bool | None = ..., plan: Iterable[PlannedUndo] | None = ...) -> None: ...

    class ScheduleRule(Message):
        cron: MutableSequence[str]
        dialect: str
        every: ScheduleInterval
        at: MutableSequence[str]
        time_zone: str
        skipped_times: str
        doubled_times: str
        calendars: RuleCalendars
        start_at: str
        end_at: str
        tick_count: int
        spread_ms: int
        custom: CustomRule
        def __init__(self, *, cron: Iterable[str] | None = ..., dialect: str | None = ..., every: ScheduleInterval | None = ..., at: Iterable[str] | None = ..., time_zone: str | None = ..., skipped_times: str | None = ..., doubled_times: str | None = ..., calendars: RuleCalendars | None = ..., start_at: str | None = ..., end_at: str | None = ..., tick_count: int | None = ..., spread_ms: int | None = ..., custom: CustomRule | None = ...) -> None: ...

    class CustomRule(Message):
        kind: str
        options: str
        def __init__(self, *, kind: str | None = ..., options: str | None = ...) -> None: ...

    class ScheduleInterval(Message):
        interval_ms: int
        anchor_at: str
        def __init__(self, *, interval_ms: int | None = ..., anchor_at: str | None = ...) -> None: ...

    class RuleCalendars(Message):
        leave_out: MutableSequence[str]
        keep: MutableSequence[str]
        is_moved_to_next_day: bool
        def __init__(self, *, leave_out: Iterable[str] | None = ..., keep: Iterable[str] | None = ..., is_moved_to_next_day: bool | None = ...) -> None: ...

    class SchedulePolicy(Message):
        overlap: str
        catch_up: str
        catch_up_window_ms: int
        pause_after_failures: int
        notify: MutableSequence[str]
        def __init__(self, *, overlap: str | None = ..., catch_up: str | None = ..., catch_up_window_ms: int | None = ..., pause_after_failures: int | None = ..., notify: Iterable[str] | None = ...) -> None: ...

    class ScheduleSpec(Message):
        name: str
        description: str
        rule: ScheduleRule
        policy: SchedulePolicy
        job: JobSpec
        requires_valid_input: bool
        def __init__(self, *, name: str | None = ..., description: str | None = ..., rule: ScheduleRule | None = ..., policy: SchedulePolicy | None = ..., job: JobSpec | None = ..., requires_valid_input: bool | None = ...) -> None: ...

    class StreamAppends(Message):
        appends: MutableSequence[StreamAppend]
        def __init__(self, *, appends: Iterable[StreamAppend] | None = ...) -> None: ...

    class StreamAppend(Message):
        job_id: str
        attempt: int
        writer: int
        sequence: int
        step: str
        stream: str
        chunks: MutableSequence[bytes]
        progress: bytes
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., writer: int | None = ..., sequence: int | None = ..., step: str | None = ..., stream: str | None = ..., chunks: Iterable[bytes] | None = ..., progress: bytes | None = ...) -> None: ...

    class StreamAcks(Message):
        acks: MutableSequence[StreamAck]
        def __init__(self, *, acks: Iterable[StreamAck] | None = ...) -> None: ...

    class StreamAck(Message):
        writer: int
        is_stale: bool
        refusal: JobError
        def __init__(self, *, writer: int | None = ..., is_stale: bool | None = ..., refusal: JobError | None = ...) -> None: ...

    class WorkerMessage(Message):
        hello: Hello
        outcomes: Outcomes
        progress: ProgressReports
        logs: LogBatch
        heartbeat: Heartbeat
        drain: Drain
        checkpoints: Checkpoints
        stream_appends: StreamAppends
        deadline: Deadline
        lent_slots: int
        def __init__(self, *, hello: Hello | None = ..., outcomes: Outcomes | None = ..., progress: ProgressReports | None = ..., logs: LogBatch | None = ..., heartbeat: Heartbeat | None = ..., drain: Drain | None = ..., checkpoints: Checkpoints | None = ..., stream_appends: StreamAppends | None = ..., deadline: Deadline | None = ..., lent_slots: int | None = ...) -> None: ...

    class ServerMessage(Message):
        welcome: Welcome
        jobs: LeasedJobs
        outcomes_ack: OutcomesAck
        stop: StopAttempts
        heartbeat_ack: HeartbeatAck
        goodbye: Goodbye
        drain: Drain
        checkpoint_acks: CheckpointAcks
        stream_acks: StreamAcks
        def __init__(self, *, welcome: Welcome | None = ..., jobs: LeasedJobs | None = ..., outcomes_ack: OutcomesAck | None = ..., stop: StopAttempts | None = ..., heartbeat_ack: HeartbeatAck | None = ..., goodbye: Goodbye | None = ..., drain: Drain | None = ..., checkpoint_acks: CheckpointAcks | None = ..., stream_acks: StreamAcks | None = ...) -> None: ...

    class AttemptRef(Message):
        job_id: str
        attempt: int
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ...) -> None: ...

    class HeldAttempt(Message):
        job_id: str
        attempt: int
        running_ms: int
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., running_ms: int | None = ...) -> None: ...

    class Hello(Message):
        worker_id: str
        name: str
        tasks: MutableSequence[TaskDefinition]
        queues: MutableSequence[str]
        slots: int
        prefetch: int
        labels: MutableMapping[str, str]
        host: str
        pid: int
        sdk: str
        lease_ms: int
        held: MutableSequence[HeldAttempt]
        connection: int
        automatic_prefetch: AutomaticPrefetch
        code_versions: MutableMapping[str, str]
        sources: TaskSources
        keeps_definitions: bool
        manifest: Manifest
        has_deadline: bool
        held_secrets: JobSecrets
        def __init__(self, *, worker_id: str | None = ..., name: str | None = ..., tasks: Iterable[TaskDefinition] | None = ..., queues: Iterable[str] | None = ..., slots: int | None = ..., prefetch: int | None = ..., labels: Mapping[str, str] | None = ..., host: str | None = ..., pid: int | None = ..., sdk: str | None = ..., lease_ms: int | None = ..., held: Iterable[HeldAttempt] | None = ..., connection: int | None = ..., automatic_prefetch: AutomaticPrefetch | None = ..., code_versions: Mapping[str, str] | None = ..., sources: TaskSources | None = ..., keeps_definitions: bool | None = ..., manifest: Manifest | None = ..., has_deadline: bool | None = ..., held_secrets: JobSecrets | None = ...) -> None: ...

    class Deadline(Message):
        remaining_ms: int
        def __init__(self, *, remaining_ms: int | None = ...) -> None: ...

    class Manifest(Message):
        source: str
        version: str
        code_version: str
        workflows: MutableSequence[ManifestWorkflow]
        subscriptions: MutableSequence[AppSubscriptionSpec]
        schedules: MutableSequence[ScheduleSpec]
        prunes: MutableSequence[str]
        database_schema: str
        restart_grace_ms: int
        stops_if_refused: bool
        def __init__(self, *, source: str | None = ..., version: str | None = ..., code_version: str | None = ..., workflows: Iterable[ManifestWorkflow] | None = ..., subscriptions: Iterable[AppSubscriptionSpec] | None = ..., schedules: Iterable[ScheduleSpec] | None = ..., prunes: Iterable[str] | None = ..., database_schema: str | None = ..., restart_grace_ms: int | None = ..., stops_if_refused: bool | None = ...) -> None: ...

    class ManifestWorkflow(Message):
        name: str
        definition: str
        removed_steps: MutableSequence[str]
        def __init__(self, *, name: str | None = ..., definition: str | None = ..., removed_steps: Iterable[str] | None = ...) -> None: ...

    class Registration(Message):
        refusals: MutableSequence[DeclarationRefusal]
        warnings: MutableSequence[str]
        def __init__(self, *, refusals: Iterable[DeclarationRefusal] | None = ..., warnings: Iterable[str] | None = ...) -> None: ...

    class DeclarationRefusal(Message):
        kind: str
        name: str
        index: int
        code: str
        message: str
        field: str
        is_upgrading: bool
        def __init__(self, *, kind: str | None = ..., name: str | None = ..., index: int | None = ..., code: str | None = ..., message: str | None = ..., field: str | None = ..., is_upgrading: bool | None = ...) -> None: ...

    class TaskSources(Message):
        by_task: MutableMapping[str, str]
        is_tentative: bool
        def __init__(self, *, by_task: Mapping[str, str] | None = ..., is_tentative: bool | None = ...) -> None: ...

    class AutomaticPrefetch(Message):
        lost: MutableSequence[AttemptRef]
        def __init__(self, *, lost: Iterable[AttemptRef] | None = ...) -> None: ...

    class TaskDefinition(Message):
        name: str
        description: str
        max_attempts: int
        retry: RetryPolicy
        attempt_timeout_ms: int
        queue_timeout_ms: int
        deadline_ms: int
        heartbeat_timeout_ms: int
        cancel_grace_ms: int
        input_schema: bytes
        updated_at: Timestamp
        queue: str
        limits: MutableSequence[JobLimit]
        notify: MutableSequence[str]
        wants: Wants
        batch: TaskBatch
        idempotent: bool
        has_failure_hook: bool
        retention_ms: int
        dead_retention_ms: int
        clears_limits: bool
        def __init__(self, *, name: str | None = ..., description: str | None = ..., max_attempts: int | None = ..., retry: RetryPolicy | None = ..., attempt_timeout_ms: int | None = ..., queue_timeout_ms: int | None = ..., deadline_ms: int | None = ..., heartbeat_timeout_ms: int | None = ..., cancel_grace_ms: int | None = ..., input_schema: bytes | None = ..., updated_at: Timestamp | None = ..., queue: str | None = ..., limits: Iterable[JobLimit] | None = ..., notify: Iterable[str] | None = ..., wants: Wants | None = ..., batch: TaskBatch | None = ..., idempotent: bool | None = ..., has_failure_hook: bool | None = ..., retention_ms: int | None = ..., dead_retention_ms: int | None = ..., clears_limits: bool | None = ...) -> None: ...

    class TaskBatch(Message):
        size: int
        wait_ms: int
        key: str
        def __init__(self, *, size: int | None = ..., wait_ms: int | None = ..., key: str | None = ...) -> None: ...

    class Welcome(Message):
        server: str
        lease_ms: int
        heartbeat_interval_ms: int
        stale: MutableSequence[AttemptRef]
        message_bytes_max: int
        payload_bytes_max: int
        idle_heartbeat_interval_ms: int
        features: str
        value_bytes_max: int
        default_lease_ms: int
        namesakes: Namesakes
        registration: Registration
        def __init__(self, *, server: str | None = ..., lease_ms: int | None = ..., heartbeat_interval_ms: int | None = ..., stale: Iterable[AttemptRef] | None = ..., message_bytes_max: int | None = ..., payload_bytes_max: int | None = ..., idle_heartbeat_interval_ms: int | None = ..., features: str | None = ..., value_bytes_max: int | None = ..., default_lease_ms: int | None = ..., namesakes: Namesakes | None = ..., registration: Registration | None = ...) -> None: ...

    class Namesakes(Message):
        namesakes: MutableSequence[Namesake]
        def __init__(self, *, namesakes: Iterable[Namesake] | None = ...) -> None: ...

    class Namesake(Message):
        task: str
        source: str
        worker: str
        queues: MutableSequence[str]
        def __init__(self, *, task: str | None = ..., source: str | None = ..., worker: str | None = ..., queues: Iterable[str] | None = ...) -> None: ...

    class LeasedJobs(Message):
        jobs: MutableSequence[LeasedJob]
        def __init__(self, *, jobs: Iterable[LeasedJob] | None = ...) -> None: ...

    class LeasedJob(Message):
        job_id: str
        attempt: int
        task: str
        queue: str
        input: bytes
        input_content_type: str
        priority: int
        max_attempts: int
        failure_count: int
        created_at: Timestamp
        tags: MutableSequence[str]
        trace_parent: str
        secrets: JobSecrets
        slots: int
        result_bytes_max: int
        run_id: str
        idempotency_key: str
        has_streams: bool
        batch_id: str
        lacks_batch_key: bool
        is_at_most_once: bool
        follows_item: bool
        timeout_ms: int
        failure: JobFailure
        predates_upgrade: bool
        serial: int
        deadline_ms: int
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., task: str | None = ..., queue: str | None = ..., input: bytes | None = ..., input_content_type: str | None = ..., priority: int | None = ..., max_attempts: int | None = ..., failure_count: int | None = ..., created_at: Timestamp | None = ..., tags: Iterable[str] | None = ..., trace_parent: str | None = ..., secrets: JobSecrets | None = ..., slots: int | None = ..., result_bytes_max: int | None = ..., run_id: str | None = ..., idempotency_key: str | None = ..., has_streams: bool | None = ..., batch_id: str | None = ..., lacks_batch_key: bool | None = ..., is_at_most_once: bool | None = ..., follows_item: bool | None = ..., timeout_ms: int | None = ..., failure: JobFailure | None = ..., predates_upgrade: bool | None = ..., serial: int | None = ..., deadline_ms: int | None = ...) -> None: ...

    class JobFailure(Message):
        job_id: str
        attempt: int
        code: str
        message: str
        run_id: str
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., code: str | None = ..., message: str | None = ..., run_id: str | None = ...) -> None: ...

    class JobSecrets(Message):
        secrets: MutableSequence[JobSecret]
        def __init__(self, *, secrets: Iterable[JobSecret] | None = ...) -> None: ...

    class JobSecret(Message):
        name: str
        value: str
        def __init__(self, *, name: str | None = ..., value: str | None = ...) -> None: ...

    class Outcomes(Message):
        sequence: int
        outcomes: MutableSequence[Outcome]
        def __init__(self, *, sequence: int | None = ..., outcomes: Iterable[Outcome] | None = ...) -> None: ...

    class Outcome(Message):
        job_id: str
        attempt: int
        kind: str
        result: bytes
        error: JobError
        delay_ms: int
        duration_ms: int
        closes_limits: bool
        is_unstarted: bool
        is_in_doubt: bool
        is_shared: bool
        is_abandoned: bool
        limit_report: LimitReport
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., kind: str | None = ..., result: bytes | None = ..., error: JobError | None = ..., delay_ms: int | None = ..., duration_ms: int | None = ..., closes_limits: bool | None = ..., is_unstarted: bool | None = ..., is_in_doubt: bool | None = ..., is_shared: bool | None = ..., is_abandoned: bool | None = ..., limit_report: LimitReport | None = ...) -> None: ...

    class OutcomesAck(Message):
        sequence: int
        stale: MutableSequence[AttemptRef]
        earlier_count: int
        def __init__(self, *, sequence: int | None = ..., stale: Iterable[AttemptRef] | None = ..., earlier_count: int | None = ...) -> None: ...

    class ProgressReports(Message):
        reports: MutableSequence[ProgressReport]
        def __init__(self, *, reports: Iterable[ProgressReport] | None = ...) -> None: ...

    class ProgressReport(Message):
        job_id: str
        attempt: int
        value: bytes
        is_transferring: bool
        is_overdue: bool
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., value: bytes | None = ..., is_transferring: bool | None = ..., is_overdue: bool | None = ...) -> None: ...

    class LogBatch(Message):
        entries: MutableSequence[LogEntry]
        def __init__(self, *, entries: Iterable[LogEntry] | None = ...) -> None: ...

    class LogEntry(Message):
        job_id: str
        attempt: int
        at: Timestamp
        level: str
        message: str
        fields: bytes
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., at: Timestamp | None = ..., level: str | None = ..., message: str | None = ..., fields: bytes | None = ...) -> None: ...

    class Heartbeat(Message):
        sequence: int
        blocked_ms: int
        def __init__(self, *, sequence: int | None = ..., blocked_ms: int | None = ...) -> None: ...

    class HeartbeatAck(Message):
        sequence: int
        lease_ms: int
        def __init__(self, *, sequence: int | None = ..., lease_ms: int | None = ...) -> None: ...

    class RenewLeaseRequest(Message):
        worker_id: str
        lease_ms: int
        blocked_ms: int
        sealed: SealedStream
        def __init__(self, *, worker_id: str | None = ..., lease_ms: int | None = ..., blocked_ms: int | None = ..., sealed: SealedStream | None = ...) -> None: ...

    class SealedStream(Message):
        connection: int
        begun_serial: int
        def __init__(self, *, connection: int | None = ..., begun_serial: int | None = ...) -> None: ...

    class RenewLeaseResponse(Message):
        lease_ms: int
        has_other_servers: bool
        def __init__(self, *, lease_ms: int | None = ..., has_other_servers: bool | None = ...) -> None: ...

    class LoadJobCheckpointRequest(Message):
        job_id: str
        attempt: int
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ...) -> None: ...

    class LoadJobCheckpointResponse(Message):
        checkpoint: bytes
        key_suffix: str
        def __init__(self, *, checkpoint: bytes | None = ..., key_suffix: str | None = ...) -> None: ...

    class SaveJobCheckpointRequest(Message):
        job_id: str
        attempt: int
        sequence: int
        checkpoint: bytes
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., sequence: int | None = ..., checkpoint: bytes | None = ...) -> None: ...

    class SaveJobCheckpointResponse(Message):
        def __init__(self) -> None: ...

    class Drain(Message):
        def __init__(self) -> None: ...

    class StopAttempts(Message):
        attempts: MutableSequence[StopAttempt]
        def __init__(self, *, attempts: Iterable[StopAttempt] | None = ...) -> None: ...

    class StopAttempt(Message):
        job_id: str
        attempt: int
        reason: str
        grace_ms: int
        message: str
        holds_permits: bool
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., reason: str | None = ..., grace_ms: int | None = ..., message: str | None = ..., holds_permits: bool | None = ...) -> None: ...

    class Goodbye(Message):
        reason: str
        def __init__(self, *, reason: str | None = ...) -> None: ...

    class ListServersRequest(Message):
        def __init__(self) -> None: ...

    class ListServersResponse(Message):
        servers: MutableSequence[Server]
        def __init__(self, *, servers: Iterable[Server] | None = ...) -> None: ...

    class Server(Message):
        id: str
        name: str
        version: str
        started_at: Timestamp
        renewed_at: Timestamp
        worker_count: int
        is_alive: bool
        term: int
        is_draining: bool
        grpc_address: str
        http_address: str
        clock_ahead_ms: int
        is_drained: bool
        dependent_workers: MutableSequence[str]
        def __init__(self, *, id: str | None = ..., name: str | None = ..., version: str | None = ..., started_at: Timestamp | None = ..., renewed_at: Timestamp | None = ..., worker_count: int | None = ..., is_alive: bool | None = ..., term: int | None = ..., is_draining: bool | None = ..., grpc_address: str | None = ..., http_address: str | None = ..., clock_ahead_ms: int | None = ..., is_drained: bool | None = ..., dependent_workers: Iterable[str] | None = ...) -> None: ...

    class DeclarationChange(Message):
        action: str
        kind: str
        name: str
        title: str
        fields: MutableSequence[FieldChange]
        field_count: int
        def __init__(self, *, action: str | None = ..., kind: str | None = ..., name: str | None = ..., title: str | None = ..., fields: Iterable[FieldChange] | None = ..., field_count: int | None = ...) -> None: ...

    class FieldChange(Message):
        path: str
        before: str
        after: str
        def __init__(self, *, path: str | None = ..., before: str | None = ..., after: str | None = ...) -> None: ...

    class CheckDeploymentRequest(Message):
        definitions: MutableSequence[TaskDefinition]
        manifest: Manifest
        queues: MutableSequence[str]
        def __init__(self, *, definitions: Iterable[TaskDefinition] | None = ..., manifest: Manifest | None = ..., queues: Iterable[str] | None = ...) -> None: ...

    class DeploymentCheck(Message):
        changes: MutableSequence[DeclarationChange]
        change_count: int
        dangers: MutableSequence[DeploymentDanger]
        notices: MutableSequence[str]
        def __init__(self, *, changes: Iterable[DeclarationChange] | None = ..., change_count: int | None = ..., dangers: Iterable[DeploymentDanger] | None = ..., notices: Iterable[str] | None = ...) -> None: ...

    class DeploymentDanger(Message):
        kind: str
        message: str
        def __init__(self, *, kind: str | None = ..., message: str | None = ...) -> None: ...

    class GetValueLimitsRequest(Message):
        def __init__(self) -> None: ...

    class ValueLimits(Message):
        payload_bytes_max: int
        value_bytes_max: int
        def __init__(self, *, payload_bytes_max: int | None = ..., value_bytes_max: int | None = ...) -> None: ...

    class PutValuePartRequest(Message):
        id: str
        index: int
        data: bytes
        job_id: str
        def __init__(self, *, id: str | None = ..., index: int | None = ..., data: bytes | None = ..., job_id: str | None = ...) -> None: ...

    class PutValuePartResponse(Message):
        def __init__(self) -> None: ...

    class GetValuePartRequest(Message):
        id: str
        index: int
        def __init__(self, *, id: str | None = ..., index: int | None = ...) -> None: ...

    class ValuePart(Message):
        data: bytes
        def __init__(self, *, data: bytes | None = ...) -> None: ...

    class GetChildInputRequest(Message):
        run_id: str
        job_id: str
        name: str
        compensates: str
        def __init__(self, *, run_id: str | None = ..., job_id: str | None = ..., name: str | None = ..., compensates: str | None = ...) -> None: ...

    class ChildInput(Message):
        input: str
        def __init__(self, *, input: str | None = ...) -> None: ...

    class StartRunRequest(Message):
        workflow: str
        version: int
        definition: str
        input: str
        correlation_id: str
        tags: MutableSequence[str]
        idempotency_key: str
        limit: RunLimit
        when_full: str
        trace_parent: str
        delay_ms: int
        run_at: Timestamp
        waited_ms: int
        debounce: Debounce
        unique_key: str
        events_after_ms: float
        on_conflict: str
        started_by: str
        is_validated: bool
        def __init__(self, *, workflow: str | None = ..., version: int | None = ..., definition: str | None = ..., input: str | None = ..., correlation_id: str | None = ..., tags: Iterable[str] | None = ..., idempotency_key: str | None = ..., limit: RunLimit | None = ..., when_full: str | None = ..., trace_parent: str | None = ..., delay_ms: int | None = ..., run_at: Timestamp | None = ..., waited_ms: int | None = ..., debounce: Debounce | None = ..., unique_key: str | None = ..., events_after_ms: float | None = ..., on_conflict: str | None = ..., started_by: str | None = ..., is_validated: bool | None = ...) -> None: ...

    class RunLimit(Message):
        key: str
        count: int
        def __init__(self, *, key: str | None = ..., count: int | None = ...) -> None: ...

    class StartRunResponse(Message):
        run_id: str
        is_duplicate: bool
        def __init__(self, *, run_id: str | None = ..., is_duplicate: bool | None = ...) -> None: ...

    class StartRunsRequest(Message):
        runs: MutableSequence[StartRunRequest]
        def __init__(self, *, runs: Iterable[StartRunRequest] | None = ...) -> None: ...

    class StartRunsResponse(Message):
        runs: MutableSequence[StartRunResponse]
        def __init__(self, *, runs: Iterable[StartRunResponse] | None = ...) -> None: ...

    class SignalRunRequest(Message):
        run_id: str
        name: str
        payload: str
        signal_id: str
        execution: int
        started_by: str
        def __init__(self, *, run_id: str | None = ..., name: str | None = ..., payload: str | None = ..., signal_id: str | None = ..., execution: int | None = ..., started_by: str | None = ...) -> None: ...

    class SignalRunResponse(Message):
        def __init__(self) -> None: ...

    class ListStepRecordsRequest(Message):
        run_id: str
        revision: int
        code: InputTemplates
        def __init__(self, *, run_id: str | None = ..., revision: int | None = ..., code: InputTemplates | None = ...) -> None: ...

    class InputTemplates(Message):
        templates: MutableSequence[InputTemplate]
        def __init__(self, *, templates: Iterable[InputTemplate] | None = ...) -> None: ...

    class InputTemplate(Message):
        kind: str
        name: str
        text: bytes
        def __init__(self, *, kind: str | None = ..., name: str | None = ..., text: bytes | None = ...) -> None: ...

    class ListStepRecordsResponse(Message):
        records: MutableSequence[StepRecord]
        revision: int
        has_more: bool
        input: str
        input_problem: str
        def __init__(self, *, records: Iterable[StepRecord] | None = ..., revision: int | None = ..., has_more: bool | None = ..., input: str | None = ..., input_problem: str | None = ...) -> None: ...

    class RunAddress(Message):
        run_id: str
        workflow: str
        key: str
        start: StartRunRequest
        def __init__(self, *, run_id: str | None = ..., workflow: str | None = ..., key: str | None = ..., start: StartRunRequest | None = ...) -> None: ...

    class SendMessageRequest(Message):
        to: RunAddress
        name: str
        payload: bytes
        id: str
        wait_ms: int
        started_by: str
        def __init__(self, *, to: RunAddress | None = ..., name: str | None = ..., payload: bytes | None = ..., id: str | None = ..., wait_ms: int | None = ..., started_by: str | None = ...) -> None: ...

    class SendMessageResponse(Message):
        run_id: str
        is_started: bool
        def __init__(self, *, run_id: str | None = ..., is_started: bool | None = ...) -> None: ...

else:
    _FILES = FileDescriptorSet.FromString(b64decode("Cv8BCh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvEg9nb29nbGUucHJvdG9idWYiOwoJVGltZXN0YW1wEhgKB3NlY29uZHMYASABKANSB3NlY29uZHMSFAoFbmFub3MYAiABKAVSBW5hbm9zQoUBChNjb20uZ29vZ2xlLnByb3RvYnVmQg5UaW1lc3RhbXBQcm90b1ABWjJnb29nbGUuZ29sYW5nLm9yZy9wcm90b2J1Zi90eXBlcy9rbm93bi90aW1lc3RhbXBwYvgBAaICA0dQQqoCHkdvb2dsZS5Qcm90b2J1Zi5XZWxsS25vd25UeXBlc2IGcHJvdG8zCsQbChJiYXRvbi92MS9qb2IucHJvdG8SCGJhdG9uLnYxGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIrkLCgdKb2JTcGVjEhIKBHRhc2sYASABKAlSBHRhc2sSFAoFaW5wdXQYAiABKAxSBWlucHV0EiwKEmlucHV0X2NvbnRlbnRfdHlwZRgDIAEoCVIQaW5wdXRDb250ZW50VHlwZRIUCgVxdWV1ZRgEIAEoCVIFcXVldWUSHwoIcHJpb3JpdHkYBSABKAVIAFIIcHJpb3JpdHmIAQESHgoIZGVsYXlfbXMYBiABKANIAVIHZGVsYXlNc4gBARIxCgZydW5fYXQYByABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgVydW5BdBImCgxtYXhfYXR0ZW1wdHMYCCABKAVIAlILbWF4QXR0ZW1wdHOIAQESKwoFcmV0cnkYCSABKAsyFS5iYXRvbi52MS5SZXRyeVBvbGljeVIFcmV0cnkSMQoSYXR0ZW1wdF90aW1lb3V0X21zGAogASgDSANSEGF0dGVtcHRUaW1lb3V0TXOIAQESLQoQcXVldWVfdGltZW91dF9tcxgLIAEoA0gEUg5xdWV1ZVRpbWVvdXRNc4gBARIkCgtkZWFkbGluZV9tcxgMIAEoA0gFUgpkZWFkbGluZU1ziAEBEjUKFGhlYXJ0YmVhdF90aW1lb3V0X21zGA0gASgDSAZSEmhlYXJ0YmVhdFRpbWVvdXRNc4gBARIrCg9jYW5jZWxfZ3JhY2VfbXMYDiABKANIB1INY2FuY2VsR3JhY2VNc4gBARISCgR0YWdzGA8gAygJUgR0YWdzEicKD2lkZW1wb3RlbmN5X2tleRgQIAEoCVIOaWRlbXBvdGVuY3lLZXkSHQoKdW5pcXVlX2tleRgRIAEoCVIJdW5pcXVlS2V5Eh8KC29uX2NvbmZsaWN0GBIgASgJUgpvbkNvbmZsaWN0EiEKDHRyYWNlX3BhcmVudBgTIAEoCVILdHJhY2VQYXJlbnQSJQoFd2FudHMYFCABKAsyDy5iYXRvbi52MS5XYW50c1IFd2FudHMSIAoJd2FpdGVkX21zGBUgASgDSAhSCHdhaXRlZE1ziAEBEi4KCGRlYm91bmNlGBYgASgLMhIuYmF0b24udjEuRGVib3VuY2VSCGRlYm91bmNlEiMKC2lzX2luX29yZGVyGBcgASgISAlSCWlzSW5PcmRlcogBARIjCgppZGVtcG90ZW50GBggASgISApSCmlkZW1wb3RlbnSIAQESJgoMdW5pcXVlX3Njb3BlGBkgASgJSAtSC3VuaXF1ZVNjb3BliAEBEiYKDHJldGVudGlvbl9tcxgaIAEoA0gMUgtyZXRlbnRpb25Nc4gBARIvChFkZWFkX3JldGVudGlvbl9tcxgbIAEoA0gNUg9kZWFkUmV0ZW50aW9uTXOIAQESJgoMZmlsbF9zZWNyZXRzGBwgASgISA5SC2ZpbGxTZWNyZXRziAEBEiIKCnN0YXJ0ZWRfYnkYHSABKAlID1IJc3RhcnRlZEJ5iAEBEi0KEGZvbGxvd3NfYWxsX2pvYnMYHiABKAhIEFIOZm9sbG93c0FsbEpvYnOIAQFCCwoJX3ByaW9yaXR5QgsKCV9kZWxheV9tc0IPCg1fbWF4X2F0dGVtcHRzQhUKE19hdHRlbXB0X3RpbWVvdXRfbXNCEwoRX3F1ZXVlX3RpbWVvdXRfbXNCDgoMX2RlYWRsaW5lX21zQhcKFV9oZWFydGJlYXRfdGltZW91dF9tc0ISChBfY2FuY2VsX2dyYWNlX21zQgwKCl93YWl0ZWRfbXNCDgoMX2lzX2luX29yZGVyQg0KC19pZGVtcG90ZW50Qg8KDV91bmlxdWVfc2NvcGVCDwoNX3JldGVudGlvbl9tc0IUChJfZGVhZF9yZXRlbnRpb25fbXNCDwoNX2ZpbGxfc2VjcmV0c0INCgtfc3RhcnRlZF9ieUITChFfZm9sbG93c19hbGxfam9icyJvCghEZWJvdW5jZRIQCgNrZXkYASABKAlSA2tleRIZCghkZWxheV9tcxgCIAEoA1IHZGVsYXlNcxIlCgxtYXhfZGVsYXlfbXMYAyABKANIAFIKbWF4RGVsYXlNc4gBAUIPCg1fbWF4X2RlbGF5X21zIokCCgVXYW50cxI5CghyZXF1aXJlcxgBIAMoCzIdLmJhdG9uLnYxLldhbnRzLlJlcXVpcmVzRW50cnlSCHJlcXVpcmVzEjYKB3ByZWZlcnMYAiADKAsyHC5iYXRvbi52MS5XYW50cy5QcmVmZXJzRW50cnlSB3ByZWZlcnMSFAoFc2xvdHMYAyABKAVSBXNsb3RzGjsKDVJlcXVpcmVzRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ARo6CgxQcmVmZXJzRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ASKSAQoLUmV0cnlQb2xpY3kSGgoIc3RyYXRlZ3kYASABKAlSCHN0cmF0ZWd5EhwKB2Jhc2VfbXMYAiABKANIAFIGYmFzZU1ziAEBEhoKBm1heF9tcxgDIAEoA0gBUgVtYXhNc4gBARIWCgZqaXR0ZXIYBCABKAlSBmppdHRlckIKCghfYmFzZV9tc0IJCgdfbWF4X21zIosBCg5TdWJtaXRSZXNwb25zZRIVCgZqb2JfaWQYASABKAlSBWpvYklkEiEKDGlzX2R1cGxpY2F0ZRgCIAEoCFILaXNEdXBsaWNhdGUSFAoFc3RhdGUYAyABKAlSBXN0YXRlEh0KB3dhcm5pbmcYBCABKAlIAFIHd2FybmluZ4gBAUIKCghfd2FybmluZyKEAQoSU3VibWl0TWFueVJlc3BvbnNlEiwKBGpvYnMYASADKAsyGC5iYXRvbi52MS5TdWJtaXRSZXNwb25zZVIEam9icxI0CgdyZWZ1c2VkGAIgASgLMhUuYmF0b24udjEuUmVmdXNlZEJ1bGtIAFIHcmVmdXNlZIgBAUIKCghfcmVmdXNlZCIvCg5SZWNvdmVyUmVxdWVzdBIdCgpyZXF1ZXN0X2lkGAEgASgJUglyZXF1ZXN0SWQiOQoWUmVsZWFzZVJlY2VpcHRzUmVxdWVzdBIfCgtyZXF1ZXN0X2lkcxgBIAMoCVIKcmVxdWVzdElkcyIZChdSZWxlYXNlUmVjZWlwdHNSZXNwb25zZSJHChNHZXRPcmRlcktleXNSZXF1ZXN0EjAKB2VudHJpZXMYASADKAsyFi5iYXRvbi52MS5FbnRyeU91dGxpbmVSB2VudHJpZXMixAEKDEVudHJ5T3V0bGluZRITCgJpZBgBIAEoCUgAUgJpZIgBARIXCgRraW5kGAIgASgJSAFSBGtpbmSIAQESFwoEbmFtZRgDIAEoCUgCUgRuYW1liAEBEh0KB2NvbnRlbnQYBCABKAlIA1IHY29udGVudIgBARIdCgdvcHRpb25zGAUgASgJSARSB29wdGlvbnOIAQFCBQoDX2lkQgcKBV9raW5kQgcKBV9uYW1lQgoKCF9jb250ZW50QgoKCF9vcHRpb25zIl8KFEdldE9yZGVyS2V5c1Jlc3BvbnNlEi0KB2VudHJpZXMYASADKAsyEy5iYXRvbi52MS5PcmRlcktleXNSB2VudHJpZXMSGAoHdmVyc2lvbhgCIAEoCVIHdmVyc2lvbiJYCglPcmRlcktleXMSFAoFaG9sZHMYASADKAlSBWhvbGRzEhYKBmF3YWl0cxgCIAMoCVIGYXdhaXRzEh0KCmlzX29yZGVyZWQYAyABKAhSCWlzT3JkZXJlZCKEAQoLUmVmdXNlZEJ1bGsSGAoHbWVzc2FnZRgBIAEoCVIHbWVzc2FnZRIoCgRqb2JzGAIgAygLMhQuYmF0b24udjEuUmVmdXNlZEpvYlIEam9icxIiCgppc19vcmRlcmVkGAMgASgISABSCWlzT3JkZXJlZIgBAUINCgtfaXNfb3JkZXJlZCJQCgpSZWZ1c2VkSm9iEhQKBWluZGV4GAEgASgFUgVpbmRleBISCgRjb2RlGAIgASgJUgRjb2RlEhgKB21lc3NhZ2UYAyABKAlSB21lc3NhZ2UiTgoISm9iRXJyb3ISEgoEY29kZRgBIAEoCVIEY29kZRIYCgdtZXNzYWdlGAIgASgJUgdtZXNzYWdlEhQKBXN0YWNrGAMgASgJUgVzdGFjazL2AQoKSm9iU2VydmljZRJBCgdSZWNvdmVyEhguYmF0b24udjEuUmVjb3ZlclJlcXVlc3QaHC5iYXRvbi52MS5TdWJtaXRNYW55UmVzcG9uc2USVgoPUmVsZWFzZVJlY2VpcHRzEiAuYmF0b24udjEuUmVsZWFzZVJlY2VpcHRzUmVxdWVzdBohLmJhdG9uLnYxLlJlbGVhc2VSZWNlaXB0c1Jlc3BvbnNlEk0KDEdldE9yZGVyS2V5cxIdLmJhdG9uLnYxLkdldE9yZGVyS2V5c1JlcXVlc3QaHi5iYXRvbi52MS5HZXRPcmRlcktleXNSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKkgkKGGJhdG9uL3YxL2FwcF9ldmVudC5wcm90bxIIYmF0b24udjEilQMKC0VtaXRSZXF1ZXN0EhQKBWV2ZW50GAEgASgJUgVldmVudBIYCgdwYXlsb2FkGAIgASgMUgdwYXlsb2FkEg4KAmlkGAMgASgJUgJpZBIhCgx0cmFjZV9wYXJlbnQYBCABKAlSC3RyYWNlUGFyZW50EjYKCHRhZ19saXN0GAUgASgLMhYuYmF0b24udjEuQXBwRXZlbnRUYWdzSABSB3RhZ0xpc3SIAQESJwoNd3JpdHRlbl9hdF9tcxgGIAEoAUgBUgt3cml0dGVuQXRNc4gBARImCgxpc19vdmVydGFrZW4YByABKAhIAlILaXNPdmVydGFrZW6IAQESIgoKc3RhcnRlZF9ieRgIIAEoCUgDUglzdGFydGVkQnmIAQESJgoMcmV0ZW50aW9uX21zGAkgASgDSARSC3JldGVudGlvbk1ziAEBQgsKCV90YWdfbGlzdEIQCg5fd3JpdHRlbl9hdF9tc0IPCg1faXNfb3ZlcnRha2VuQg0KC19zdGFydGVkX2J5Qg8KDV9yZXRlbnRpb25fbXMiIgoMQXBwRXZlbnRUYWdzEhIKBHRhZ3MYASADKAlSBHRhZ3MinAEKD0VtaXR0ZWRBcHBFdmVudBIOCgJpZBgBIAEoCVICaWQSIQoMaXNfZHVwbGljYXRlGAIgASgIUgtpc0R1cGxpY2F0ZRIpChBzdWJzY3JpYmVyX2NvdW50GAMgASgFUg9zdWJzY3JpYmVyQ291bnQSKwoRcXVhcmFudGluZWRfY291bnQYBCABKAVSEHF1YXJhbnRpbmVkQ291bnQikQIKE0FwcFN1YnNjcmlwdGlvblNwZWMSFAoFZXZlbnQYASABKAlSBWV2ZW50EhcKBHRhc2sYAiABKAlIAFIEdGFza4gBARIfCgh3b3JrZmxvdxgDIAEoCUgBUgh3b3JrZmxvd4gBARIbCgZmaWx0ZXIYBCABKAlIAlIGZmlsdGVyiAEBEhkKBWlucHV0GAUgASgMSANSBWlucHV0iAEBEjwKBnRhcmdldBgGIAEoCzIfLmJhdG9uLnYxLkFwcFN1YnNjcmlwdGlvblRhcmdldEgEUgZ0YXJnZXSIAQFCBwoFX3Rhc2tCCwoJX3dvcmtmbG93QgkKB19maWx0ZXJCCAoGX2lucHV0QgkKB190YXJnZXQigQEKFUFwcFN1YnNjcmlwdGlvblRhcmdldBIXCgR0YXNrGAEgASgJSABSBHRhc2uIAQESHwoId29ya2Zsb3cYAiABKAlIAVIId29ya2Zsb3eIAQESGAoHb3B0aW9ucxgDIAEoDFIHb3B0aW9uc0IHCgVfdGFza0ILCglfd29ya2Zsb3cySwoPQXBwRXZlbnRTZXJ2aWNlEjgKBEVtaXQSFS5iYXRvbi52MS5FbWl0UmVxdWVzdBoZLmJhdG9uLnYxLkVtaXR0ZWRBcHBFdmVudEIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMK0woKFGJhdG9uL3YxL2xpbWl0LnByb3RvEghiYXRvbi52MRofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byLOAQoHQnJlYWtlchIfCghmYWlsdXJlcxgBIAEoBUgAUghmYWlsdXJlc4gBARIeCghwcm9iZV9tcxgCIAEoA0gBUgdwcm9iZU1ziAEBEiUKDHByb2JlX21heF9tcxgDIAEoA0gCUgpwcm9iZU1heE1ziAEBEiEKCmdpdmVfdXBfbXMYBCABKANIA1IIZ2l2ZVVwTXOIAQFCCwoJX2ZhaWx1cmVzQgsKCV9wcm9iZV9tc0IPCg1fcHJvYmVfbWF4X21zQg0KC19naXZlX3VwX21zIrgBCgtMaW1pdFJlcG9ydBImCgxjbG9zZWRfbGltaXQYASABKAlIAFILY2xvc2VkTGltaXSIAQESNgoFdXNhZ2UYAiADKAsyIC5iYXRvbi52MS5MaW1pdFJlcG9ydC5Vc2FnZUVudHJ5UgV1c2FnZRo4CgpVc2FnZUVudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgBUgV2YWx1ZToCOAFCDwoNX2Nsb3NlZF9saW1pdCLJBAoISm9iTGltaXQSEgoEbmFtZRgBIAEoCVIEbmFtZRIUCgVxdWV1ZRgCIAEoCVIFcXVldWUSEgoEdGFzaxgDIAEoCVIEdGFzaxIQCgNrZXkYBCABKAlSA2tleRIZCgVjb3VudBgFIAEoBUgAUgVjb3VudIgBARIYCgdwZXJtaXRzGAYgASgJUgdwZXJtaXRzEjkKCnVwZGF0ZWRfYXQYByABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgl1cGRhdGVkQXQSJgoEa2V5cxgIIAMoCzISLmJhdG9uLnYxLkxpbWl0S2V5UgRrZXlzEiUKBHJhdGUYCSABKAsyES5iYXRvbi52MS5Kb2JSYXRlUgRyYXRlEhYKBndlaWdodBgKIAEoCVIGd2VpZ2h0EhsKCXdoZW5fZnVsbBgLIAEoCVIId2hlbkZ1bGwSHQoHb3JkZXJlZBgMIAEoCEgBUgdvcmRlcmVkiAEBEiAKCXdoZW5fZGVhZBgNIAEoCUgCUgh3aGVuRGVhZIgBARIbCgZjb3VudHMYDiABKAlIA1IGY291bnRziAEBEiAKCXNoYXJlZF9hcxgPIAEoCUgEUghzaGFyZWRBc4gBARIwCgdicmVha2VyGBAgASgLMhEuYmF0b24udjEuQnJlYWtlckgFUgdicmVha2VyiAEBQggKBl9jb3VudEIKCghfb3JkZXJlZEIMCgpfd2hlbl9kZWFkQgkKB19jb3VudHNCDAoKX3NoYXJlZF9hc0IKCghfYnJlYWtlciJ8CgdKb2JSYXRlEhQKBWNvdW50GAEgASgFUgVjb3VudBIVCgZwZXJfbXMYAiABKANSBXBlck1zEhkKBWJ1cnN0GAMgASgFSABSBWJ1cnN0iAEBEh8KC2lzX3dpbmRvd2VkGAQgASgIUgppc1dpbmRvd2VkQggKBl9idXJzdCKLAQoITGltaXRLZXkSEAoDa2V5GAEgASgJUgNrZXkSFQoGaW5fdXNlGAIgASgFUgVpblVzZRIjCg13YWl0aW5nX2NvdW50GAMgASgFUgx3YWl0aW5nQ291bnQSIgoKYmxvY2tlZF9ieRgEIAEoCUgAUglibG9ja2VkQnmIAQFCDQoLX2Jsb2NrZWRfYnlCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCtIYChdiYXRvbi92MS9mdW5jdGlvbi5wcm90bxIIYmF0b24udjEaEmJhdG9uL3YxL2pvYi5wcm90bxoUYmF0b24vdjEvbGltaXQucHJvdG8i0QkKClN0ZXBSZWNvcmQSFgoGbnVtYmVyGAEgASgFUgZudW1iZXISEwoFYXRfbXMYAiABKANSBGF0TXMSEgoEbmFtZRgDIAEoCVIEbmFtZRISCgRraW5kGAQgASgJUgRraW5kEhQKBXN0YXRlGAUgASgJUgVzdGF0ZRIUCgVhZnRlchgGIAEoBVIFYWZ0ZXISFgoGdGFyZ2V0GAcgASgJUgZ0YXJnZXQSGgoIYXR0ZW1wdHMYCCABKAVSCGF0dGVtcHRzEh8KC2R1cmF0aW9uX21zGAkgASgDUgpkdXJhdGlvbk1zEhsKBm91dHB1dBgKIAEoDEgAUgZvdXRwdXSIAQESKAoFZXJyb3IYCyABKAsyEi5iYXRvbi52MS5Kb2JFcnJvclIFZXJyb3ISHwoLaXNfdW5kb2FibGUYDCABKAhSCmlzVW5kb2FibGUSIAoLY29tcGVuc2F0ZXMYDSABKAlSC2NvbXBlbnNhdGVzEhQKBXJvdW5kGA4gASgFUgVyb3VuZBIjCgtpc19pbl9kb3VidBgPIAEoCEgBUglpc0luRG91YnSIAQESHgoIaXNfYWRkZWQYECABKAhIAlIHaXNBZGRlZIgBARIjCgtpc19jbGVhbl91cBgRIAEoCEgDUglpc0NsZWFuVXCIAQESHQoHYXJyaXZhbBgSIAEoA0gEUgdhcnJpdmFsiAEBEhoKBmR1ZV9tcxgTIAEoA0gFUgVkdWVNc4gBARIgCgl3YWl0c19mb3IYGSABKAlIBlIId2FpdHNGb3KIAQESJgoMY29kZV92ZXJzaW9uGBogASgJSAdSC2NvZGVWZXJzaW9uiAEBEiIKCmlzX2tleWxlc3MYGyABKAhICFIJaXNLZXlsZXNziAEBEhkKBXJ1bGVzGBwgASgJSAlSBXJ1bGVziAEBEigKDWlzX2lkZW1wb3RlbnQYHSABKAhIClIMaXNJZGVtcG90ZW50iAEBEiwKEGlzX3VuZG9uZV9ieV9rZXkYHiABKAhIC1INaXNVbmRvbmVCeUtleYgBARIWCgZsb3NlcnMYHyADKAlSBmxvc2VycxInCg1oYXNfc2hvcnRfa2V5GCAgASgISAxSC2hhc1Nob3J0S2V5iAEBEiwKD2ZhaWxzX3VuaGFuZGxlZBghIAEoCEgNUg5mYWlsc1VuaGFuZGxlZIgBARIuChBwcmVkYXRlc191cGdyYWRlGCIgASgISA5SD3ByZWRhdGVzVXBncmFkZYgBARIrCg9leGN1c2VkX3dhaXRfbXMYIyABKANID1INZXhjdXNlZFdhaXRNc4gBAUIJCgdfb3V0cHV0Qg4KDF9pc19pbl9kb3VidEILCglfaXNfYWRkZWRCDgoMX2lzX2NsZWFuX3VwQgoKCF9hcnJpdmFsQgkKB19kdWVfbXNCDAoKX3dhaXRzX2ZvckIPCg1fY29kZV92ZXJzaW9uQg0KC19pc19rZXlsZXNzQggKBl9ydWxlc0IQCg5faXNfaWRlbXBvdGVudEITChFfaXNfdW5kb25lX2J5X2tleUIQCg5faGFzX3Nob3J0X2tleUISChBfZmFpbHNfdW5oYW5kbGVkQhMKEV9wcmVkYXRlc191cGdyYWRlQhIKEF9leGN1c2VkX3dhaXRfbXMi1QMKDU5ld1N0ZXBSZWNvcmQSLAoGcmVjb3JkGAEgASgLMhQuYmF0b24udjEuU3RlcFJlY29yZFIGcmVjb3JkEh0KB3JlcXVlc3QYAiABKAxIAFIHcmVxdWVzdIgBARIjCg1maWxsc19zZWNyZXRzGAMgASgIUgxmaWxsc1NlY3JldHMSNAoIcmV0dXJuZWQYBCADKAsyGC5iYXRvbi52MS5SZXR1cm5lZFNpZ25hbFIIcmV0dXJuZWQSLAoPaWRlbXBvdGVuY3lfa2V5GAUgASgJSAFSDmlkZW1wb3RlbmN5S2V5iAEBEh0KB3dhcm5pbmcYBiABKAlIAlIHd2FybmluZ4gBARIbCgZsaW1pdHMYCyABKAlIA1IGbGltaXRziAEBEjYKB3JlbGVhc2UYDCABKAsyFy5iYXRvbi52MS5QZXJtaXRSZWxlYXNlSARSB3JlbGVhc2WIAQESJgoMc3BhcmVzX2JlZ3VuGA0gASgISAVSC3NwYXJlc0JlZ3VuiAEBQgoKCF9yZXF1ZXN0QhIKEF9pZGVtcG90ZW5jeV9rZXlCCgoIX3dhcm5pbmdCCQoHX2xpbWl0c0IKCghfcmVsZWFzZUIPCg1fc3BhcmVzX2JlZ3VuIvcBCg1QZXJtaXRSZWxlYXNlEhsKCWNsb3Nlc19tcxgBIAEoA1IIY2xvc2VzTXMSPQoMbGltaXRfcmVwb3J0GAIgASgLMhUuYmF0b24udjEuTGltaXRSZXBvcnRIAFILbGltaXRSZXBvcnSIAQESKAoNaGFzX3N1Y2NlZWRlZBgDIAEoCEgBUgxoYXNTdWNjZWVkZWSIAQESMQoHZmFpbHVyZRgEIAEoCzISLmJhdG9uLnYxLkpvYkVycm9ySAJSB2ZhaWx1cmWIAQFCDwoNX2xpbWl0X3JlcG9ydEIQCg5faGFzX3N1Y2NlZWRlZEIKCghfZmFpbHVyZSJpCg5SZXR1cm5lZFNpZ25hbBISCgRuYW1lGAEgASgJUgRuYW1lEhgKB3BheWxvYWQYAiABKAxSB3BheWxvYWQSHQoHYXJyaXZhbBgDIAEoA0gAUgdhcnJpdmFsiAEBQgoKCF9hcnJpdmFsIoEBCgtDaGVja3BvaW50cxI2CgtjaGVja3BvaW50cxgBIAMoCzIULmJhdG9uLnYxLkNoZWNrcG9pbnRSC2NoZWNrcG9pbnRzEi4KB3dha2VfdXAYAiABKAsyEC5iYXRvbi52MS5XYWtlVXBIAFIGd2FrZVVwiAEBQgoKCF93YWtlX3VwIlUKBldha2VVcBIVCgZydW5faWQYASABKAlSBXJ1bklkEhUKBmpvYl9pZBgCIAEoCVIFam9iSWQSHQoKYXdhaXRlZF9tcxgDIAEoBVIJYXdhaXRlZE1zIpICCgpDaGVja3BvaW50EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIaCghyZXZpc2lvbhgDIAEoBVIIcmV2aXNpb24SMQoHcmVjb3JkcxgEIAMoCzIXLmJhdG9uLnYxLk5ld1N0ZXBSZWNvcmRSB3JlY29yZHMSJAoLYXdhaXRzX2NhbGwYBSABKAhIAFIKYXdhaXRzQ2FsbIgBARI9CgxwbGFuX3JlcXVlc3QYBiABKAsyFS5iYXRvbi52MS5QbGFuUmVxdWVzdEgBUgtwbGFuUmVxdWVzdIgBAUIOCgxfYXdhaXRzX2NhbGxCDwoNX3BsYW5fcmVxdWVzdCJICgtQbGFuUmVxdWVzdBIXCgdpc19rZXB0GAEgASgIUgZpc0tlcHQSFwoEdW5kbxgCIAEoCUgAUgR1bmRviAEBQgcKBV91bmRvIkIKC1BsYW5uZWRVbmRvEhIKBHN0ZXAYASABKAlSBHN0ZXASHwoLaXNfcmVjb3ZlcnkYAiABKAhSCmlzUmVjb3ZlcnkiPQoOQ2hlY2twb2ludEFja3MSKwoEYWNrcxgBIAMoCzIXLmJhdG9uLnYxLkNoZWNrcG9pbnRBY2tSBGFja3MihgIKDUNoZWNrcG9pbnRBY2sSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhkKCGlzX3N0YWxlGAMgASgIUgdpc1N0YWxlEhoKCHJldmlzaW9uGAQgASgFUghyZXZpc2lvbhIuCgdyZWNvcmRzGAUgAygLMhQuYmF0b24udjEuU3RlcFJlY29yZFIHcmVjb3JkcxIZCghoYXNfbW9yZRgGIAEoCFIHaGFzTW9yZRIXCgdpc19oZWxkGAcgASgIUgZpc0hlbGQSKQoEcGxhbhgIIAMoCzIVLmJhdG9uLnYxLlBsYW5uZWRVbmRvUgRwbGFuQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwraCgoXYmF0b24vdjEvc2NoZWR1bGUucHJvdG8SCGJhdG9uLnYxGhJiYXRvbi92MS9qb2IucHJvdG8i3wMKDFNjaGVkdWxlUnVsZRISCgRjcm9uGAEgAygJUgRjcm9uEhgKB2RpYWxlY3QYAiABKAlSB2RpYWxlY3QSMAoFZXZlcnkYAyABKAsyGi5iYXRvbi52MS5TY2hlZHVsZUludGVydmFsUgVldmVyeRIOCgJhdBgEIAMoCVICYXQSGwoJdGltZV96b25lGAUgASgJUgh0aW1lWm9uZRIjCg1za2lwcGVkX3RpbWVzGAYgASgJUgxza2lwcGVkVGltZXMSIwoNZG91YmxlZF90aW1lcxgHIAEoCVIMZG91YmxlZFRpbWVzEjUKCWNhbGVuZGFycxgIIAEoCzIXLmJhdG9uLnYxLlJ1bGVDYWxlbmRhcnNSCWNhbGVuZGFycxIZCghzdGFydF9hdBgJIAEoCVIHc3RhcnRBdBIVCgZlbmRfYXQYCiABKAlSBWVuZEF0EiIKCnRpY2tfY291bnQYCyABKAVIAFIJdGlja0NvdW50iAEBEiAKCXNwcmVhZF9tcxgMIAEoA0gBUghzcHJlYWRNc4gBARIsCgZjdXN0b20YDSABKAsyFC5iYXRvbi52MS5DdXN0b21SdWxlUgZjdXN0b21CDQoLX3RpY2tfY291bnRCDAoKX3NwcmVhZF9tcyI6CgpDdXN0b21SdWxlEhIKBGtpbmQYASABKAlSBGtpbmQSGAoHb3B0aW9ucxgCIAEoCVIHb3B0aW9ucyJQChBTY2hlZHVsZUludGVydmFsEh8KC2ludGVydmFsX21zGAEgASgDUgppbnRlcnZhbE1zEhsKCWFuY2hvcl9hdBgCIAEoCVIIYW5jaG9yQXQicAoNUnVsZUNhbGVuZGFycxIbCglsZWF2ZV9vdXQYASADKAlSCGxlYXZlT3V0EhIKBGtlZXAYAiADKAlSBGtlZXASLgoUaXNfbW92ZWRfdG9fbmV4dF9kYXkYAyABKAhSEGlzTW92ZWRUb05leHREYXki9gEKDlNjaGVkdWxlUG9saWN5EhgKB292ZXJsYXAYASABKAlSB292ZXJsYXASGQoIY2F0Y2hfdXAYAiABKAlSB2NhdGNoVXASMAoSY2F0Y2hfdXBfd2luZG93X21zGAMgASgDSABSD2NhdGNoVXBXaW5kb3dNc4gBARI1ChRwYXVzZV9hZnRlcl9mYWlsdXJlcxgEIAEoBUgBUhJwYXVzZUFmdGVyRmFpbHVyZXOIAQESFgoGbm90aWZ5GAUgAygJUgZub3RpZnlCFQoTX2NhdGNoX3VwX3dpbmRvd19tc0IXChVfcGF1c2VfYWZ0ZXJfZmFpbHVyZXMilwIKDFNjaGVkdWxlU3BlYxISCgRuYW1lGAEgASgJUgRuYW1lEiAKC2Rlc2NyaXB0aW9uGAIgASgJUgtkZXNjcmlwdGlvbhIqCgRydWxlGAMgASgLMhYuYmF0b24udjEuU2NoZWR1bGVSdWxlUgRydWxlEjAKBnBvbGljeRgEIAEoCzIYLmJhdG9uLnYxLlNjaGVkdWxlUG9saWN5UgZwb2xpY3kSIwoDam9iGAUgASgLMhEuYmF0b24udjEuSm9iU3BlY1IDam9iEjUKFHJlcXVpcmVzX3ZhbGlkX2lucHV0GAYgASgISABSEnJlcXVpcmVzVmFsaWRJbnB1dIgBAUIXChVfcmVxdWlyZXNfdmFsaWRfaW5wdXRCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCrMEChViYXRvbi92MS9zdHJlYW0ucHJvdG8SCGJhdG9uLnYxGhJiYXRvbi92MS9qb2IucHJvdG8iQQoNU3RyZWFtQXBwZW5kcxIwCgdhcHBlbmRzGAEgAygLMhYuYmF0b24udjEuU3RyZWFtQXBwZW5kUgdhcHBlbmRzIuUBCgxTdHJlYW1BcHBlbmQSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhYKBndyaXRlchgDIAEoA1IGd3JpdGVyEhoKCHNlcXVlbmNlGAQgASgFUghzZXF1ZW5jZRISCgRzdGVwGAUgASgJUgRzdGVwEhYKBnN0cmVhbRgGIAEoCVIGc3RyZWFtEhYKBmNodW5rcxgHIAMoDFIGY2h1bmtzEh8KCHByb2dyZXNzGAggASgMSABSCHByb2dyZXNziAEBQgsKCV9wcm9ncmVzcyI1CgpTdHJlYW1BY2tzEicKBGFja3MYASADKAsyEy5iYXRvbi52MS5TdHJlYW1BY2tSBGFja3MibAoJU3RyZWFtQWNrEhYKBndyaXRlchgBIAEoA1IGd3JpdGVyEhkKCGlzX3N0YWxlGAIgASgIUgdpc1N0YWxlEiwKB3JlZnVzYWwYAyABKAsyEi5iYXRvbi52MS5Kb2JFcnJvclIHcmVmdXNhbEIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMK8k8KFWJhdG9uL3YxL3dvcmtlci5wcm90bxIIYmF0b24udjEaGGJhdG9uL3YxL2FwcF9ldmVudC5wcm90bxoXYmF0b24vdjEvZnVuY3Rpb24ucHJvdG8aEmJhdG9uL3YxL2pvYi5wcm90bxoUYmF0b24vdjEvbGltaXQucHJvdG8aF2JhdG9uL3YxL3NjaGVkdWxlLnByb3RvGhViYXRvbi92MS9zdHJlYW0ucHJvdG8aH2dvb2dsZS9wcm90b2J1Zi90aW1lc3RhbXAucHJvdG8imAQKDVdvcmtlck1lc3NhZ2USJwoFaGVsbG8YASABKAsyDy5iYXRvbi52MS5IZWxsb0gAUgVoZWxsbxIwCghvdXRjb21lcxgCIAEoCzISLmJhdG9uLnYxLk91dGNvbWVzSABSCG91dGNvbWVzEjcKCHByb2dyZXNzGAMgASgLMhkuYmF0b24udjEuUHJvZ3Jlc3NSZXBvcnRzSABSCHByb2dyZXNzEigKBGxvZ3MYBCABKAsyEi5iYXRvbi52MS5Mb2dCYXRjaEgAUgRsb2dzEjMKCWhlYXJ0YmVhdBgFIAEoCzITLmJhdG9uLnYxLkhlYXJ0YmVhdEgAUgloZWFydGJlYXQSJwoFZHJhaW4YBiABKAsyDy5iYXRvbi52MS5EcmFpbkgAUgVkcmFpbhI5CgtjaGVja3BvaW50cxgHIAEoCzIVLmJhdG9uLnYxLkNoZWNrcG9pbnRzSABSC2NoZWNrcG9pbnRzEkAKDnN0cmVhbV9hcHBlbmRzGAkgASgLMhcuYmF0b24udjEuU3RyZWFtQXBwZW5kc0gAUg1zdHJlYW1BcHBlbmRzEjAKCGRlYWRsaW5lGAogASgLMhIuYmF0b24udjEuRGVhZGxpbmVIAFIIZGVhZGxpbmUSIgoKbGVudF9zbG90cxgIIAEoBUgBUglsZW50U2xvdHOIAQFCCQoHbWVzc2FnZUINCgtfbGVudF9zbG90cyL0AwoNU2VydmVyTWVzc2FnZRItCgd3ZWxjb21lGAEgASgLMhEuYmF0b24udjEuV2VsY29tZUgAUgd3ZWxjb21lEioKBGpvYnMYAiABKAsyFC5iYXRvbi52MS5MZWFzZWRKb2JzSABSBGpvYnMSOgoMb3V0Y29tZXNfYWNrGAMgASgLMhUuYmF0b24udjEuT3V0Y29tZXNBY2tIAFILb3V0Y29tZXNBY2sSLAoEc3RvcBgEIAEoCzIWLmJhdG9uLnYxLlN0b3BBdHRlbXB0c0gAUgRzdG9wEj0KDWhlYXJ0YmVhdF9hY2sYBSABKAsyFi5iYXRvbi52MS5IZWFydGJlYXRBY2tIAFIMaGVhcnRiZWF0QWNrEi0KB2dvb2RieWUYBiABKAsyES5iYXRvbi52MS5Hb29kYnllSABSB2dvb2RieWUSJwoFZHJhaW4YByABKAsyDy5iYXRvbi52MS5EcmFpbkgAUgVkcmFpbhJDCg9jaGVja3BvaW50X2Fja3MYCCABKAsyGC5iYXRvbi52MS5DaGVja3BvaW50QWNrc0gAUg5jaGVja3BvaW50QWNrcxI3CgtzdHJlYW1fYWNrcxgJIAEoCzIULmJhdG9uLnYxLlN0cmVhbUFja3NIAFIKc3RyZWFtQWNrc0IJCgdtZXNzYWdlIj0KCkF0dGVtcHRSZWYSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0InEKC0hlbGRBdHRlbXB0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIiCgpydW5uaW5nX21zGAMgASgDSABSCXJ1bm5pbmdNc4gBAUINCgtfcnVubmluZ19tcyKYCAoFSGVsbG8SGwoJd29ya2VyX2lkGAEgASgJUgh3b3JrZXJJZBISCgRuYW1lGAIgASgJUgRuYW1lEi4KBXRhc2tzGAMgAygLMhguYmF0b24udjEuVGFza0RlZmluaXRpb25SBXRhc2tzEhYKBnF1ZXVlcxgEIAMoCVIGcXVldWVzEhQKBXNsb3RzGAUgASgFUgVzbG90cxIaCghwcmVmZXRjaBgGIAEoBVIIcHJlZmV0Y2gSMwoGbGFiZWxzGAcgAygLMhsuYmF0b24udjEuSGVsbG8uTGFiZWxzRW50cnlSBmxhYmVscxISCgRob3N0GAggASgJUgRob3N0EhAKA3BpZBgJIAEoBVIDcGlkEhAKA3NkaxgKIAEoCVIDc2RrEhkKCGxlYXNlX21zGAsgASgDUgdsZWFzZU1zEikKBGhlbGQYDCADKAsyFS5iYXRvbi52MS5IZWxkQXR0ZW1wdFIEaGVsZBIeCgpjb25uZWN0aW9uGA0gASgFUgpjb25uZWN0aW9uEk8KEmF1dG9tYXRpY19wcmVmZXRjaBgOIAEoCzIbLmJhdG9uLnYxLkF1dG9tYXRpY1ByZWZldGNoSABSEWF1dG9tYXRpY1ByZWZldGNoiAEBEkYKDWNvZGVfdmVyc2lvbnMYDyADKAsyIS5iYXRvbi52MS5IZWxsby5Db2RlVmVyc2lvbnNFbnRyeVIMY29kZVZlcnNpb25zEjQKB3NvdXJjZXMYESABKAsyFS5iYXRvbi52MS5UYXNrU291cmNlc0gBUgdzb3VyY2VziAEBEjAKEWtlZXBzX2RlZmluaXRpb25zGBIgASgISAJSEGtlZXBzRGVmaW5pdGlvbnOIAQESMwoIbWFuaWZlc3QYEyABKAsyEi5iYXRvbi52MS5NYW5pZmVzdEgDUghtYW5pZmVzdIgBARImCgxoYXNfZGVhZGxpbmUYFCABKAhIBFILaGFzRGVhZGxpbmWIAQESPAoMaGVsZF9zZWNyZXRzGBUgASgLMhQuYmF0b24udjEuSm9iU2VjcmV0c0gFUgtoZWxkU2VjcmV0c4gBARo5CgtMYWJlbHNFbnRyeRIQCgNrZXkYASABKAlSA2tleRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWU6AjgBGj8KEUNvZGVWZXJzaW9uc0VudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgJUgV2YWx1ZToCOAFCFQoTX2F1dG9tYXRpY19wcmVmZXRjaEIKCghfc291cmNlc0IUChJfa2VlcHNfZGVmaW5pdGlvbnNCCwoJX21hbmlmZXN0Qg8KDV9oYXNfZGVhZGxpbmVCDwoNX2hlbGRfc2VjcmV0c0oECBAQEVILa25vd3NfcnVsZXMiQwoIRGVhZGxpbmUSJgoMcmVtYWluaW5nX21zGAEgASgDSABSC3JlbWFpbmluZ01ziAEBQg8KDV9yZW1haW5pbmdfbXMikQQKCE1hbmlmZXN0EhYKBnNvdXJjZRgBIAEoCVIGc291cmNlEhgKB3ZlcnNpb24YAiABKAlSB3ZlcnNpb24SIQoMY29kZV92ZXJzaW9uGAMgASgJUgtjb2RlVmVyc2lvbhI4Cgl3b3JrZmxvd3MYBCADKAsyGi5iYXRvbi52MS5NYW5pZmVzdFdvcmtmbG93Ugl3b3JrZmxvd3MSQwoNc3Vic2NyaXB0aW9ucxgFIAMoCzIdLmJhdG9uLnYxLkFwcFN1YnNjcmlwdGlvblNwZWNSDXN1YnNjcmlwdGlvbnMSNAoJc2NoZWR1bGVzGAYgAygLMhYuYmF0b24udjEuU2NoZWR1bGVTcGVjUglzY2hlZHVsZXMSFgoGcHJ1bmVzGAcgAygJUgZwcnVuZXMSLAoPZGF0YWJhc2Vfc2NoZW1hGAggASgJSABSDmRhdGFiYXNlU2NoZW1hiAEBEi0KEHJlc3RhcnRfZ3JhY2VfbXMYCSABKAVIAVIOcmVzdGFydEdyYWNlTXOIAQESLQoQc3RvcHNfaWZfcmVmdXNlZBgLIAEoCEgCUg5zdG9wc0lmUmVmdXNlZIgBAUISChBfZGF0YWJhc2Vfc2NoZW1hQhMKEV9yZXN0YXJ0X2dyYWNlX21zQhMKEV9zdG9wc19pZl9yZWZ1c2VkSgQIChALUhNwcm90ZWN0c19vbGRlcl93b3JrImsKEE1hbmlmZXN0V29ya2Zsb3cSEgoEbmFtZRgBIAEoCVIEbmFtZRIeCgpkZWZpbml0aW9uGAIgASgJUgpkZWZpbml0aW9uEiMKDXJlbW92ZWRfc3RlcHMYAyADKAlSDHJlbW92ZWRTdGVwcyJkCgxSZWdpc3RyYXRpb24SOAoIcmVmdXNhbHMYASADKAsyHC5iYXRvbi52MS5EZWNsYXJhdGlvblJlZnVzYWxSCHJlZnVzYWxzEhoKCHdhcm5pbmdzGAIgAygJUgh3YXJuaW5ncyLtAQoSRGVjbGFyYXRpb25SZWZ1c2FsEhIKBGtpbmQYASABKAlSBGtpbmQSEgoEbmFtZRgCIAEoCVIEbmFtZRIZCgVpbmRleBgDIAEoBUgAUgVpbmRleIgBARISCgRjb2RlGAQgASgJUgRjb2RlEhgKB21lc3NhZ2UYBSABKAlSB21lc3NhZ2USGQoFZmllbGQYBiABKAlIAVIFZmllbGSIAQESJgoMaXNfdXBncmFkaW5nGAcgASgISAJSC2lzVXBncmFkaW5niAEBQggKBl9pbmRleEIICgZfZmllbGRCDwoNX2lzX3VwZ3JhZGluZyKnAQoLVGFza1NvdXJjZXMSOgoHYnlfdGFzaxgBIAMoCzIhLmJhdG9uLnYxLlRhc2tTb3VyY2VzLkJ5VGFza0VudHJ5UgZieVRhc2sSIQoMaXNfdGVudGF0aXZlGAIgASgIUgtpc1RlbnRhdGl2ZRo5CgtCeVRhc2tFbnRyeRIQCgNrZXkYASABKAlSA2tleRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWU6AjgBIj0KEUF1dG9tYXRpY1ByZWZldGNoEigKBGxvc3QYASADKAsyFC5iYXRvbi52MS5BdHRlbXB0UmVmUgRsb3N0Is4ICg5UYXNrRGVmaW5pdGlvbhISCgRuYW1lGAEgASgJUgRuYW1lEiAKC2Rlc2NyaXB0aW9uGAIgASgJUgtkZXNjcmlwdGlvbhImCgxtYXhfYXR0ZW1wdHMYAyABKAVIAFILbWF4QXR0ZW1wdHOIAQESKwoFcmV0cnkYBCABKAsyFS5iYXRvbi52MS5SZXRyeVBvbGljeVIFcmV0cnkSMQoSYXR0ZW1wdF90aW1lb3V0X21zGAUgASgDSAFSEGF0dGVtcHRUaW1lb3V0TXOIAQESLQoQcXVldWVfdGltZW91dF9tcxgGIAEoA0gCUg5xdWV1ZVRpbWVvdXRNc4gBARIkCgtkZWFkbGluZV9tcxgHIAEoA0gDUgpkZWFkbGluZU1ziAEBEjUKFGhlYXJ0YmVhdF90aW1lb3V0X21zGAggASgDSARSEmhlYXJ0YmVhdFRpbWVvdXRNc4gBARIrCg9jYW5jZWxfZ3JhY2VfbXMYCSABKANIBVINY2FuY2VsR3JhY2VNc4gBARIhCgxpbnB1dF9zY2hlbWEYCiABKAxSC2lucHV0U2NoZW1hEjkKCnVwZGF0ZWRfYXQYCyABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgl1cGRhdGVkQXQSFAoFcXVldWUYDCABKAlSBXF1ZXVlEioKBmxpbWl0cxgOIAMoCzISLmJhdG9uLnYxLkpvYkxpbWl0UgZsaW1pdHMSFgoGbm90aWZ5GA0gAygJUgZub3RpZnkSJQoFd2FudHMYDyABKAsyDy5iYXRvbi52MS5XYW50c1IFd2FudHMSLgoFYmF0Y2gYECABKAsyEy5iYXRvbi52MS5UYXNrQmF0Y2hIBlIFYmF0Y2iIAQESIwoKaWRlbXBvdGVudBgRIAEoCEgHUgppZGVtcG90ZW50iAEBEi0KEGhhc19mYWlsdXJlX2hvb2sYEiABKAhICFIOaGFzRmFpbHVyZUhvb2uIAQESJgoMcmV0ZW50aW9uX21zGBMgASgDSAlSC3JldGVudGlvbk1ziAEBEi8KEWRlYWRfcmV0ZW50aW9uX21zGBQgASgDSApSD2RlYWRSZXRlbnRpb25Nc4gBARIoCg1jbGVhcnNfbGltaXRzGBUgASgISAtSDGNsZWFyc0xpbWl0c4gBAUIPCg1fbWF4X2F0dGVtcHRzQhUKE19hdHRlbXB0X3RpbWVvdXRfbXNCEwoRX3F1ZXVlX3RpbWVvdXRfbXNCDgoMX2RlYWRsaW5lX21zQhcKFV9oZWFydGJlYXRfdGltZW91dF9tc0ISChBfY2FuY2VsX2dyYWNlX21zQggKBl9iYXRjaEINCgtfaWRlbXBvdGVudEITChFfaGFzX2ZhaWx1cmVfaG9va0IPCg1fcmV0ZW50aW9uX21zQhQKEl9kZWFkX3JldGVudGlvbl9tc0IQCg5fY2xlYXJzX2xpbWl0cyJXCglUYXNrQmF0Y2gSEgoEc2l6ZRgBIAEoBVIEc2l6ZRIXCgd3YWl0X21zGAIgASgFUgZ3YWl0TXMSFQoDa2V5GAMgASgJSABSA2tleYgBAUIGCgRfa2V5IvwECgdXZWxjb21lEhYKBnNlcnZlchgBIAEoCVIGc2VydmVyEhkKCGxlYXNlX21zGAIgASgDUgdsZWFzZU1zEjIKFWhlYXJ0YmVhdF9pbnRlcnZhbF9tcxgDIAEoA1ITaGVhcnRiZWF0SW50ZXJ2YWxNcxIqCgVzdGFsZRgEIAMoCzIULmJhdG9uLnYxLkF0dGVtcHRSZWZSBXN0YWxlEioKEW1lc3NhZ2VfYnl0ZXNfbWF4GAUgASgDUg9tZXNzYWdlQnl0ZXNNYXgSKgoRcGF5bG9hZF9ieXRlc19tYXgYBiABKANSD3BheWxvYWRCeXRlc01heBI7ChppZGxlX2hlYXJ0YmVhdF9pbnRlcnZhbF9tcxgHIAEoA1IXaWRsZUhlYXJ0YmVhdEludGVydmFsTXMSHwoIZmVhdHVyZXMYCCABKAlIAFIIZmVhdHVyZXOIAQESKwoPdmFsdWVfYnl0ZXNfbWF4GAwgASgFSAFSDXZhbHVlQnl0ZXNNYXiIAQESLQoQZGVmYXVsdF9sZWFzZV9tcxgNIAEoBUgCUg5kZWZhdWx0TGVhc2VNc4gBARI2CgluYW1lc2FrZXMYDiABKAsyEy5iYXRvbi52MS5OYW1lc2FrZXNIA1IJbmFtZXNha2VziAEBEj8KDHJlZ2lzdHJhdGlvbhgPIAEoCzIWLmJhdG9uLnYxLlJlZ2lzdHJhdGlvbkgEUgxyZWdpc3RyYXRpb26IAQFCCwoJX2ZlYXR1cmVzQhIKEF92YWx1ZV9ieXRlc19tYXhCEwoRX2RlZmF1bHRfbGVhc2VfbXNCDAoKX25hbWVzYWtlc0IPCg1fcmVnaXN0cmF0aW9uIj0KCU5hbWVzYWtlcxIwCgluYW1lc2FrZXMYASADKAsyEi5iYXRvbi52MS5OYW1lc2FrZVIJbmFtZXNha2VzImYKCE5hbWVzYWtlEhIKBHRhc2sYASABKAlSBHRhc2sSFgoGc291cmNlGAIgASgJUgZzb3VyY2USFgoGd29ya2VyGAMgASgJUgZ3b3JrZXISFgoGcXVldWVzGAQgAygJUgZxdWV1ZXMiNQoKTGVhc2VkSm9icxInCgRqb2JzGAEgAygLMhMuYmF0b24udjEuTGVhc2VkSm9iUgRqb2JzIqcJCglMZWFzZWRKb2ISFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhIKBHRhc2sYAyABKAlSBHRhc2sSFAoFcXVldWUYBCABKAlSBXF1ZXVlEhQKBWlucHV0GAUgASgMUgVpbnB1dBIsChJpbnB1dF9jb250ZW50X3R5cGUYBiABKAlSEGlucHV0Q29udGVudFR5cGUSGgoIcHJpb3JpdHkYByABKAVSCHByaW9yaXR5EiEKDG1heF9hdHRlbXB0cxgIIAEoBVILbWF4QXR0ZW1wdHMSIwoNZmFpbHVyZV9jb3VudBgJIAEoBVIMZmFpbHVyZUNvdW50EjkKCmNyZWF0ZWRfYXQYCiABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgljcmVhdGVkQXQSEgoEdGFncxgLIAMoCVIEdGFncxIhCgx0cmFjZV9wYXJlbnQYDCABKAlSC3RyYWNlUGFyZW50Ei4KB3NlY3JldHMYDSABKAsyFC5iYXRvbi52MS5Kb2JTZWNyZXRzUgdzZWNyZXRzEhQKBXNsb3RzGA4gASgFUgVzbG90cxItChByZXN1bHRfYnl0ZXNfbWF4GA8gASgFSABSDnJlc3VsdEJ5dGVzTWF4iAEBEhoKBnJ1bl9pZBgQIAEoCUgBUgVydW5JZIgBARIsCg9pZGVtcG90ZW5jeV9rZXkYESABKAlIAlIOaWRlbXBvdGVuY3lLZXmIAQESJAoLaGFzX3N0cmVhbXMYEiABKAhIA1IKaGFzU3RyZWFtc4gBARIeCghiYXRjaF9pZBgTIAEoCUgEUgdiYXRjaElkiAEBEisKD2xhY2tzX2JhdGNoX2tleRgUIAEoCEgFUg1sYWNrc0JhdGNoS2V5iAEBEioKD2lzX2F0X21vc3Rfb25jZRgVIAEoCEgGUgxpc0F0TW9zdE9uY2WIAQESJgoMZm9sbG93c19pdGVtGBYgASgISAdSC2ZvbGxvd3NJdGVtiAEBEiIKCnRpbWVvdXRfbXMYFyABKANICFIJdGltZW91dE1ziAEBEjMKB2ZhaWx1cmUYGCABKAsyFC5iYXRvbi52MS5Kb2JGYWlsdXJlSAlSB2ZhaWx1cmWIAQESLgoQcHJlZGF0ZXNfdXBncmFkZRgZIAEoCEgKUg9wcmVkYXRlc1VwZ3JhZGWIAQESGwoGc2VyaWFsGBogASgDSAtSBnNlcmlhbIgBARIkCgtkZWFkbGluZV9tcxgbIAEoA0gMUgpkZWFkbGluZU1ziAEBQhMKEV9yZXN1bHRfYnl0ZXNfbWF4QgkKB19ydW5faWRCEgoQX2lkZW1wb3RlbmN5X2tleUIOCgxfaGFzX3N0cmVhbXNCCwoJX2JhdGNoX2lkQhIKEF9sYWNrc19iYXRjaF9rZXlCEgoQX2lzX2F0X21vc3Rfb25jZUIPCg1fZm9sbG93c19pdGVtQg0KC190aW1lb3V0X21zQgoKCF9mYWlsdXJlQhMKEV9wcmVkYXRlc191cGdyYWRlQgkKB19zZXJpYWxCDgoMX2RlYWRsaW5lX21zIpIBCgpKb2JGYWlsdXJlEhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBISCgRjb2RlGAMgASgJUgRjb2RlEhgKB21lc3NhZ2UYBCABKAlSB21lc3NhZ2USGgoGcnVuX2lkGAUgASgJSABSBXJ1bklkiAEBQgkKB19ydW5faWQiOwoKSm9iU2VjcmV0cxItCgdzZWNyZXRzGAEgAygLMhMuYmF0b24udjEuSm9iU2VjcmV0UgdzZWNyZXRzIjUKCUpvYlNlY3JldBISCgRuYW1lGAEgASgJUgRuYW1lEhQKBXZhbHVlGAIgASgJUgV2YWx1ZSJVCghPdXRjb21lcxIaCghzZXF1ZW5jZRgBIAEoA1IIc2VxdWVuY2USLQoIb3V0Y29tZXMYAiADKAsyES5iYXRvbi52MS5PdXRjb21lUghvdXRjb21lcyK6BAoHT3V0Y29tZRIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSEgoEa2luZBgDIAEoCVIEa2luZBIbCgZyZXN1bHQYBCABKAxIAFIGcmVzdWx0iAEBEigKBWVycm9yGAUgASgLMhIuYmF0b24udjEuSm9iRXJyb3JSBWVycm9yEh4KCGRlbGF5X21zGAYgASgDSAFSB2RlbGF5TXOIAQESHwoLZHVyYXRpb25fbXMYByABKANSCmR1cmF0aW9uTXMSIwoNY2xvc2VzX2xpbWl0cxgIIAEoCFIMY2xvc2VzTGltaXRzEiYKDGlzX3Vuc3RhcnRlZBgJIAEoCEgCUgtpc1Vuc3RhcnRlZIgBARIjCgtpc19pbl9kb3VidBgKIAEoCEgDUglpc0luRG91YnSIAQESIAoJaXNfc2hhcmVkGAsgASgISARSCGlzU2hhcmVkiAEBEiYKDGlzX2FiYW5kb25lZBgMIAEoCEgFUgtpc0FiYW5kb25lZIgBARI9CgxsaW1pdF9yZXBvcnQYDSABKAsyFS5iYXRvbi52MS5MaW1pdFJlcG9ydEgGUgtsaW1pdFJlcG9ydIgBAUIJCgdfcmVzdWx0QgsKCV9kZWxheV9tc0IPCg1faXNfdW5zdGFydGVkQg4KDF9pc19pbl9kb3VidEIMCgpfaXNfc2hhcmVkQg8KDV9pc19hYmFuZG9uZWRCDwoNX2xpbWl0X3JlcG9ydCKRAQoLT3V0Y29tZXNBY2sSGgoIc2VxdWVuY2UYASABKANSCHNlcXVlbmNlEioKBXN0YWxlGAIgAygLMhQuYmF0b24udjEuQXR0ZW1wdFJlZlIFc3RhbGUSKAoNZWFybGllcl9jb3VudBgDIAEoBUgAUgxlYXJsaWVyQ291bnSIAQFCEAoOX2VhcmxpZXJfY291bnQiRQoPUHJvZ3Jlc3NSZXBvcnRzEjIKB3JlcG9ydHMYASADKAsyGC5iYXRvbi52MS5Qcm9ncmVzc1JlcG9ydFIHcmVwb3J0cyLbAQoOUHJvZ3Jlc3NSZXBvcnQSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhkKBXZhbHVlGAMgASgMSABSBXZhbHVliAEBEiwKD2lzX3RyYW5zZmVycmluZxgEIAEoCEgBUg5pc1RyYW5zZmVycmluZ4gBARIiCgppc19vdmVyZHVlGAUgASgISAJSCWlzT3ZlcmR1ZYgBAUIICgZfdmFsdWVCEgoQX2lzX3RyYW5zZmVycmluZ0INCgtfaXNfb3ZlcmR1ZSI4CghMb2dCYXRjaBIsCgdlbnRyaWVzGAEgAygLMhIuYmF0b24udjEuTG9nRW50cnlSB2VudHJpZXMirwEKCExvZ0VudHJ5EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIqCgJhdBgDIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSAmF0EhQKBWxldmVsGAQgASgJUgVsZXZlbBIYCgdtZXNzYWdlGAUgASgJUgdtZXNzYWdlEhYKBmZpZWxkcxgGIAEoDFIGZmllbGRzIloKCUhlYXJ0YmVhdBIaCghzZXF1ZW5jZRgBIAEoA1IIc2VxdWVuY2USIgoKYmxvY2tlZF9tcxgCIAEoA0gAUglibG9ja2VkTXOIAQFCDQoLX2Jsb2NrZWRfbXMiRQoMSGVhcnRiZWF0QWNrEhoKCHNlcXVlbmNlGAEgASgDUghzZXF1ZW5jZRIZCghsZWFzZV9tcxgCIAEoA1IHbGVhc2VNcyK+AQoRUmVuZXdMZWFzZVJlcXVlc3QSGwoJd29ya2VyX2lkGAEgASgJUgh3b3JrZXJJZBIZCghsZWFzZV9tcxgCIAEoA1IHbGVhc2VNcxIiCgpibG9ja2VkX21zGAMgASgDSABSCWJsb2NrZWRNc4gBARIzCgZzZWFsZWQYBCABKAsyFi5iYXRvbi52MS5TZWFsZWRTdHJlYW1IAVIGc2VhbGVkiAEBQg0KC19ibG9ja2VkX21zQgkKB19zZWFsZWQiUQoMU2VhbGVkU3RyZWFtEh4KCmNvbm5lY3Rpb24YASABKAVSCmNvbm5lY3Rpb24SIQoMYmVndW5fc2VyaWFsGAIgASgDUgtiZWd1blNlcmlhbCJbChJSZW5ld0xlYXNlUmVzcG9uc2USGQoIbGVhc2VfbXMYASABKANSB2xlYXNlTXMSKgoRaGFzX290aGVyX3NlcnZlcnMYAiABKAhSD2hhc090aGVyU2VydmVycyJLChhMb2FkSm9iQ2hlY2twb2ludFJlcXVlc3QSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0IoIBChlMb2FkSm9iQ2hlY2twb2ludFJlc3BvbnNlEiMKCmNoZWNrcG9pbnQYASABKAxIAFIKY2hlY2twb2ludIgBARIiCgprZXlfc3VmZml4GAIgASgJSAFSCWtleVN1ZmZpeIgBAUINCgtfY2hlY2twb2ludEINCgtfa2V5X3N1ZmZpeCKHAQoYU2F2ZUpvYkNoZWNrcG9pbnRSZXF1ZXN0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIaCghzZXF1ZW5jZRgDIAEoBVIIc2VxdWVuY2USHgoKY2hlY2twb2ludBgEIAEoDFIKY2hlY2twb2ludCIbChlTYXZlSm9iQ2hlY2twb2ludFJlc3BvbnNlIgcKBURyYWluIkEKDFN0b3BBdHRlbXB0cxIxCghhdHRlbXB0cxgBIAMoCzIVLmJhdG9uLnYxLlN0b3BBdHRlbXB0UghhdHRlbXB0cyLHAQoLU3RvcEF0dGVtcHQSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhYKBnJlYXNvbhgDIAEoCVIGcmVhc29uEhkKCGdyYWNlX21zGAQgASgDUgdncmFjZU1zEhgKB21lc3NhZ2UYBSABKAlSB21lc3NhZ2USKAoNaG9sZHNfcGVybWl0cxgGIAEoCEgAUgxob2xkc1Blcm1pdHOIAQFCEAoOX2hvbGRzX3Blcm1pdHMiIQoHR29vZGJ5ZRIWCgZyZWFzb24YASABKAlSBnJlYXNvbjLVAgoNV29ya2VyU2VydmljZRI/CgdDb25uZWN0EhcuYmF0b24udjEuV29ya2VyTWVzc2FnZRoXLmJhdG9uLnYxLlNlcnZlck1lc3NhZ2UoATABEkcKClJlbmV3TGVhc2USGy5iYXRvbi52MS5SZW5ld0xlYXNlUmVxdWVzdBocLmJhdG9uLnYxLlJlbmV3TGVhc2VSZXNwb25zZRJcChFMb2FkSm9iQ2hlY2twb2ludBIiLmJhdG9uLnYxLkxvYWRKb2JDaGVja3BvaW50UmVxdWVzdBojLmJhdG9uLnYxLkxvYWRKb2JDaGVja3BvaW50UmVzcG9uc2USXAoRU2F2ZUpvYkNoZWNrcG9pbnQSIi5iYXRvbi52MS5TYXZlSm9iQ2hlY2twb2ludFJlcXVlc3QaIy5iYXRvbi52MS5TYXZlSm9iQ2hlY2twb2ludFJlc3BvbnNlQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwqIBgoUYmF0b24vdjEvYWRtaW4ucHJvdG8SCGJhdG9uLnYxGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIhQKEkxpc3RTZXJ2ZXJzUmVxdWVzdCJBChNMaXN0U2VydmVyc1Jlc3BvbnNlEioKB3NlcnZlcnMYASADKAsyEC5iYXRvbi52MS5TZXJ2ZXJSB3NlcnZlcnMi5wMKBlNlcnZlchIOCgJpZBgBIAEoCVICaWQSEgoEbmFtZRgCIAEoCVIEbmFtZRIYCgd2ZXJzaW9uGAMgASgJUgd2ZXJzaW9uEjkKCnN0YXJ0ZWRfYXQYBCABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUglzdGFydGVkQXQSOQoKcmVuZXdlZF9hdBgFIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSCXJlbmV3ZWRBdBIhCgx3b3JrZXJfY291bnQYBiABKAVSC3dvcmtlckNvdW50EhkKCGlzX2FsaXZlGAcgASgIUgdpc0FsaXZlEhIKBHRlcm0YCCABKANSBHRlcm0SHwoLaXNfZHJhaW5pbmcYCSABKAhSCmlzRHJhaW5pbmcSIQoMZ3JwY19hZGRyZXNzGAogASgJUgtncnBjQWRkcmVzcxIhCgxodHRwX2FkZHJlc3MYCyABKAlSC2h0dHBBZGRyZXNzEiQKDmNsb2NrX2FoZWFkX21zGAwgASgDUgxjbG9ja0FoZWFkTXMSHQoKaXNfZHJhaW5lZBgNIAEoCFIJaXNEcmFpbmVkEisKEWRlcGVuZGVudF93b3JrZXJzGA4gAygJUhBkZXBlbmRlbnRXb3JrZXJzMlQKDVNlcnZlclNlcnZpY2USQwoETGlzdBIcLmJhdG9uLnYxLkxpc3RTZXJ2ZXJzUmVxdWVzdBodLmJhdG9uLnYxLkxpc3RTZXJ2ZXJzUmVzcG9uc2VCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCqIHChliYXRvbi92MS9kZXBsb3ltZW50LnByb3RvEghiYXRvbi52MRoVYmF0b24vdjEvd29ya2VyLnByb3RvIrkBChFEZWNsYXJhdGlvbkNoYW5nZRIWCgZhY3Rpb24YASABKAlSBmFjdGlvbhISCgRraW5kGAIgASgJUgRraW5kEhIKBG5hbWUYAyABKAlSBG5hbWUSFAoFdGl0bGUYBCABKAlSBXRpdGxlEi0KBmZpZWxkcxgFIAMoCzIVLmJhdG9uLnYxLkZpZWxkQ2hhbmdlUgZmaWVsZHMSHwoLZmllbGRfY291bnQYBiABKAVSCmZpZWxkQ291bnQibgoLRmllbGRDaGFuZ2USEgoEcGF0aBgBIAEoCVIEcGF0aBIbCgZiZWZvcmUYAiABKAlIAFIGYmVmb3JliAEBEhkKBWFmdGVyGAMgASgJSAFSBWFmdGVyiAEBQgkKB19iZWZvcmVCCAoGX2FmdGVyIq4BChZDaGVja0RlcGxveW1lbnRSZXF1ZXN0EjoKC2RlZmluaXRpb25zGAEgAygLMhguYmF0b24udjEuVGFza0RlZmluaXRpb25SC2RlZmluaXRpb25zEjMKCG1hbmlmZXN0GAIgASgLMhIuYmF0b24udjEuTWFuaWZlc3RIAFIIbWFuaWZlc3SIAQESFgoGcXVldWVzGAMgAygJUgZxdWV1ZXNCCwoJX21hbmlmZXN0IrsBCg9EZXBsb3ltZW50Q2hlY2sSNQoHY2hhbmdlcxgBIAMoCzIbLmJhdG9uLnYxLkRlY2xhcmF0aW9uQ2hhbmdlUgdjaGFuZ2VzEiEKDGNoYW5nZV9jb3VudBgCIAEoBVILY2hhbmdlQ291bnQSNAoHZGFuZ2VycxgDIAMoCzIaLmJhdG9uLnYxLkRlcGxveW1lbnREYW5nZXJSB2RhbmdlcnMSGAoHbm90aWNlcxgEIAMoCVIHbm90aWNlcyJAChBEZXBsb3ltZW50RGFuZ2VyEhIKBGtpbmQYASABKAlSBGtpbmQSGAoHbWVzc2FnZRgCIAEoCVIHbWVzc2FnZTJZChFEZXBsb3ltZW50U2VydmljZRJECgVDaGVjaxIgLmJhdG9uLnYxLkNoZWNrRGVwbG95bWVudFJlcXVlc3QaGS5iYXRvbi52MS5EZXBsb3ltZW50Q2hlY2tCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCqEHChRiYXRvbi92MS92YWx1ZS5wcm90bxIIYmF0b24udjEiFwoVR2V0VmFsdWVMaW1pdHNSZXF1ZXN0InUKC1ZhbHVlTGltaXRzEioKEXBheWxvYWRfYnl0ZXNfbWF4GAEgASgFUg9wYXlsb2FkQnl0ZXNNYXgSJgoPdmFsdWVfYnl0ZXNfbWF4GAIgASgFUg12YWx1ZUJ5dGVzTWF4SgQIAxAEUgxpc19zdXBwb3J0ZWQidgoTUHV0VmFsdWVQYXJ0UmVxdWVzdBIOCgJpZBgBIAEoCVICaWQSFAoFaW5kZXgYAiABKAVSBWluZGV4EhIKBGRhdGEYAyABKAxSBGRhdGESGgoGam9iX2lkGAQgASgJSABSBWpvYklkiAEBQgkKB19qb2JfaWQiFgoUUHV0VmFsdWVQYXJ0UmVzcG9uc2UiOwoTR2V0VmFsdWVQYXJ0UmVxdWVzdBIOCgJpZBgBIAEoCVICaWQSFAoFaW5kZXgYAiABKAVSBWluZGV4Ih8KCVZhbHVlUGFydBISCgRkYXRhGAEgASgMUgRkYXRhInoKFEdldENoaWxkSW5wdXRSZXF1ZXN0EhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSFQoGam9iX2lkGAIgASgJUgVqb2JJZBISCgRuYW1lGAMgASgJUgRuYW1lEiAKC2NvbXBlbnNhdGVzGAQgASgJUgtjb21wZW5zYXRlcyIxCgpDaGlsZElucHV0EhkKBWlucHV0GAEgASgJSABSBWlucHV0iAEBQggKBl9pbnB1dDKjAgoMVmFsdWVTZXJ2aWNlEkMKCUdldExpbWl0cxIfLmJhdG9uLnYxLkdldFZhbHVlTGltaXRzUmVxdWVzdBoVLmJhdG9uLnYxLlZhbHVlTGltaXRzEkgKB1B1dFBhcnQSHS5iYXRvbi52MS5QdXRWYWx1ZVBhcnRSZXF1ZXN0Gh4uYmF0b24udjEuUHV0VmFsdWVQYXJ0UmVzcG9uc2USPQoHR2V0UGFydBIdLmJhdG9uLnYxLkdldFZhbHVlUGFydFJlcXVlc3QaEy5iYXRvbi52MS5WYWx1ZVBhcnQSRQoNR2V0Q2hpbGRJbnB1dBIeLmJhdG9uLnYxLkdldENoaWxkSW5wdXRSZXF1ZXN0GhQuYmF0b24udjEuQ2hpbGRJbnB1dEIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKvRUKF2JhdG9uL3YxL3dvcmtmbG93LnByb3RvEghiYXRvbi52MRoXYmF0b24vdjEvZnVuY3Rpb24ucHJvdG8aEmJhdG9uL3YxL2pvYi5wcm90bxofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byKyBgoPU3RhcnRSdW5SZXF1ZXN0EhoKCHdvcmtmbG93GAEgASgJUgh3b3JrZmxvdxIdCgd2ZXJzaW9uGAIgASgFSABSB3ZlcnNpb26IAQESHgoKZGVmaW5pdGlvbhgDIAEoCVIKZGVmaW5pdGlvbhIUCgVpbnB1dBgEIAEoCVIFaW5wdXQSJQoOY29ycmVsYXRpb25faWQYBSABKAlSDWNvcnJlbGF0aW9uSWQSEgoEdGFncxgGIAMoCVIEdGFncxInCg9pZGVtcG90ZW5jeV9rZXkYByABKAlSDmlkZW1wb3RlbmN5S2V5EigKBWxpbWl0GAggASgLMhIuYmF0b24udjEuUnVuTGltaXRSBWxpbWl0EhsKCXdoZW5fZnVsbBgJIAEoCVIId2hlbkZ1bGwSIQoMdHJhY2VfcGFyZW50GAogASgJUgt0cmFjZVBhcmVudBIeCghkZWxheV9tcxgLIAEoA0gBUgdkZWxheU1ziAEBEjEKBnJ1bl9hdBgMIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSBXJ1bkF0EiAKCXdhaXRlZF9tcxgNIAEoA0gCUgh3YWl0ZWRNc4gBARIuCghkZWJvdW5jZRgOIAEoCzISLmJhdG9uLnYxLkRlYm91bmNlUghkZWJvdW5jZRIiCgp1bmlxdWVfa2V5GA8gASgJSANSCXVuaXF1ZUtleYgBARIrCg9ldmVudHNfYWZ0ZXJfbXMYECABKAFIBFINZXZlbnRzQWZ0ZXJNc4gBARIkCgtvbl9jb25mbGljdBgRIAEoCUgFUgpvbkNvbmZsaWN0iAEBEiIKCnN0YXJ0ZWRfYnkYEiABKAlIBlIJc3RhcnRlZEJ5iAEBEiYKDGlzX3ZhbGlkYXRlZBgTIAEoCEgHUgtpc1ZhbGlkYXRlZIgBAUIKCghfdmVyc2lvbkILCglfZGVsYXlfbXNCDAoKX3dhaXRlZF9tc0INCgtfdW5pcXVlX2tleUISChBfZXZlbnRzX2FmdGVyX21zQg4KDF9vbl9jb25mbGljdEINCgtfc3RhcnRlZF9ieUIPCg1faXNfdmFsaWRhdGVkIjIKCFJ1bkxpbWl0EhAKA2tleRgBIAEoCVIDa2V5EhQKBWNvdW50GAIgASgFUgVjb3VudCJMChBTdGFydFJ1blJlc3BvbnNlEhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSIQoMaXNfZHVwbGljYXRlGAIgASgIUgtpc0R1cGxpY2F0ZSJBChBTdGFydFJ1bnNSZXF1ZXN0Ei0KBHJ1bnMYASADKAsyGS5iYXRvbi52MS5TdGFydFJ1blJlcXVlc3RSBHJ1bnMiQwoRU3RhcnRSdW5zUmVzcG9uc2USLgoEcnVucxgBIAMoCzIaLmJhdG9uLnYxLlN0YXJ0UnVuUmVzcG9uc2VSBHJ1bnMi2AEKEFNpZ25hbFJ1blJlcXVlc3QSFQoGcnVuX2lkGAEgASgJUgVydW5JZBISCgRuYW1lGAIgASgJUgRuYW1lEhgKB3BheWxvYWQYAyABKAlSB3BheWxvYWQSGwoJc2lnbmFsX2lkGAQgASgJUghzaWduYWxJZBIhCglleGVjdXRpb24YBSABKAVIAFIJZXhlY3V0aW9uiAEBEiIKCnN0YXJ0ZWRfYnkYBiABKAlIAVIJc3RhcnRlZEJ5iAEBQgwKCl9leGVjdXRpb25CDQoLX3N0YXJ0ZWRfYnkiEwoRU2lnbmFsUnVuUmVzcG9uc2UihwEKFkxpc3RTdGVwUmVjb3Jkc1JlcXVlc3QSFQoGcnVuX2lkGAEgASgJUgVydW5JZBIaCghyZXZpc2lvbhgCIAEoBVIIcmV2aXNpb24SMQoEY29kZRgDIAEoCzIYLmJhdG9uLnYxLklucHV0VGVtcGxhdGVzSABSBGNvZGWIAQFCBwoFX2NvZGUiRwoOSW5wdXRUZW1wbGF0ZXMSNQoJdGVtcGxhdGVzGAEgAygLMhcuYmF0b24udjEuSW5wdXRUZW1wbGF0ZVIJdGVtcGxhdGVzIlkKDUlucHV0VGVtcGxhdGUSEgoEa2luZBgBIAEoCVIEa2luZBISCgRuYW1lGAIgASgJUgRuYW1lEhcKBHRleHQYAyABKAxIAFIEdGV4dIgBAUIHCgVfdGV4dCLhAQoXTGlzdFN0ZXBSZWNvcmRzUmVzcG9uc2USLgoHcmVjb3JkcxgBIAMoCzIULmJhdG9uLnYxLlN0ZXBSZWNvcmRSB3JlY29yZHMSGgoIcmV2aXNpb24YAiABKAVSCHJldmlzaW9uEhkKCGhhc19tb3JlGAMgASgIUgdoYXNNb3JlEhkKBWlucHV0GAQgASgJSABSBWlucHV0iAEBEigKDWlucHV0X3Byb2JsZW0YBSABKAlIAVIMaW5wdXRQcm9ibGVtiAEBQggKBl9pbnB1dEIQCg5faW5wdXRfcHJvYmxlbSKCAQoKUnVuQWRkcmVzcxIVCgZydW5faWQYASABKAlSBXJ1bklkEhoKCHdvcmtmbG93GAIgASgJUgh3b3JrZmxvdxIQCgNrZXkYAyABKAlSA2tleRIvCgVzdGFydBgEIAEoCzIZLmJhdG9uLnYxLlN0YXJ0UnVuUmVxdWVzdFIFc3RhcnQi1QEKElNlbmRNZXNzYWdlUmVxdWVzdBIkCgJ0bxgBIAEoCzIULmJhdG9uLnYxLlJ1bkFkZHJlc3NSAnRvEhIKBG5hbWUYAiABKAlSBG5hbWUSGAoHcGF5bG9hZBgDIAEoDFIHcGF5bG9hZBIOCgJpZBgEIAEoCVICaWQSHAoHd2FpdF9tcxgFIAEoBUgAUgZ3YWl0TXOIAQESIgoKc3RhcnRlZF9ieRgGIAEoCUgBUglzdGFydGVkQnmIAQFCCgoIX3dhaXRfbXNCDQoLX3N0YXJ0ZWRfYnkiSwoTU2VuZE1lc3NhZ2VSZXNwb25zZRIVCgZydW5faWQYASABKAlSBXJ1bklkEh0KCmlzX3N0YXJ0ZWQYAiABKAhSCWlzU3RhcnRlZDKwAgoKUnVuU2VydmljZRJGCgtTdGFydFVuaXF1ZRIaLmJhdG9uLnYxLlN0YXJ0UnVuc1JlcXVlc3QaGy5iYXRvbi52MS5TdGFydFJ1bnNSZXNwb25zZRJBCgZTaWduYWwSGi5iYXRvbi52MS5TaWduYWxSdW5SZXF1ZXN0GhsuYmF0b24udjEuU2lnbmFsUnVuUmVzcG9uc2USQwoEU2VuZBIcLmJhdG9uLnYxLlNlbmRNZXNzYWdlUmVxdWVzdBodLmJhdG9uLnYxLlNlbmRNZXNzYWdlUmVzcG9uc2USUgoLTGlzdFJlY29yZHMSIC5iYXRvbi52MS5MaXN0U3RlcFJlY29yZHNSZXF1ZXN0GiEuYmF0b24udjEuTGlzdFN0ZXBSZWNvcmRzUmVzcG9uc2VCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8z"))
    globals().update({made.__name__: made for made in GetMessages(_FILES.file).values()})
