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
        def __init__(self, *, task: str | None = ..., input: bytes | None = ..., input_content_type: str | None = ..., queue: str | None = ..., priority: int | None = ..., delay_ms: int | None = ..., run_at: Timestamp | None = ..., max_attempts: int | None = ..., retry: RetryPolicy | None = ..., attempt_timeout_ms: int | None = ..., queue_timeout_ms: int | None = ..., deadline_ms: int | None = ..., heartbeat_timeout_ms: int | None = ..., cancel_grace_ms: int | None = ..., tags: Iterable[str] | None = ..., idempotency_key: str | None = ..., unique_key: str | None = ..., on_conflict: str | None = ..., trace_parent: str | None = ..., wants: Wants | None = ..., waited_ms: int | None = ..., debounce: Debounce | None = ..., is_in_order: bool | None = ..., idempotent: bool | None = ..., unique_scope: str | None = ..., retention_ms: int | None = ..., dead_retention_ms: int | None = ..., fill_secrets: bool | None = ..., started_by: str | None = ...) -> None: ...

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

    class ApplyAppSubscriptionsRequest(Message):
        source: str
        version: str
        subscriptions: MutableSequence[AppSubscriptionSpec]
        tasks: MutableSequence[str]
        workflows: MutableSequence[str]
        def __init__(self, *, source: str | None = ..., version: str | None = ..., subscriptions: Iterable[AppSubscriptionSpec] | None = ..., tasks: Iterable[str] | None = ..., workflows: Iterable[str] | None = ...) -> None: ...

    class ApplyAppSubscriptionsResponse(Message):
        warnings: MutableSequence[str]
        def __init__(self, *, warnings: Iterable[str] | None = ...) -> None: ...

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
        def __init__(self, *, number: int | None = ..., at_ms: int | None = ..., name: str | None = ..., kind: str | None = ..., state: str | None = ..., after: int | None = ..., target: str | None = ..., attempts: int | None = ..., duration_ms: int | None = ..., output: bytes | None = ..., error: JobError | None = ..., is_undoable: bool | None = ..., compensates: str | None = ..., round: int | None = ..., is_in_doubt: bool | None = ..., is_added: bool | None = ..., is_clean_up: bool | None = ..., arrival: int | None = ..., due_ms: int | None = ..., waits_for: str | None = ..., code_version: str | None = ..., is_keyless: bool | None = ..., rules: str | None = ..., is_idempotent: bool | None = ..., is_undone_by_key: bool | None = ..., losers: Iterable[str] | None = ..., has_short_key: bool | None = ..., fails_unhandled: bool | None = ..., predates_upgrade: bool | None = ...) -> None: ...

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
        def __init__(self, *, closes_ms: int | None = ...) -> None: ...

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
        def __init__(self, *, name: str | None = ..., queue: str | None = ..., task: str | None = ..., key: str | None = ..., count: int | None = ..., permits: str | None = ..., updated_at: Timestamp | None = ..., keys: Iterable[LimitKey] | None = ..., rate: JobRate | None = ..., weight: str | None = ..., when_full: str | None = ..., ordered: bool | None = ..., when_dead: str | None = ..., counts: str | None = ..., shared_as: str | None = ...) -> None: ...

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

    class ApplySchedulesRequest(Message):
        source: str
        version: str
        schedules: MutableSequence[ScheduleSpec]
        is_pruning: bool
        def __init__(self, *, source: str | None = ..., version: str | None = ..., schedules: Iterable[ScheduleSpec] | None = ..., is_pruning: bool | None = ...) -> None: ...

    class ApplySchedulesResponse(Message):
        schedules: MutableSequence[AppliedSchedule]
        def __init__(self, *, schedules: Iterable[AppliedSchedule] | None = ...) -> None: ...

    class AppliedSchedule(Message):
        name: str
        result: str
        def __init__(self, *, name: str | None = ..., result: str | None = ...) -> None: ...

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
        knows_rules: bool
        sources: TaskSources
        keeps_definitions: bool
        manifest: Manifest
        has_deadline: bool
        def __init__(self, *, worker_id: str | None = ..., name: str | None = ..., tasks: Iterable[TaskDefinition] | None = ..., queues: Iterable[str] | None = ..., slots: int | None = ..., prefetch: int | None = ..., labels: Mapping[str, str] | None = ..., host: str | None = ..., pid: int | None = ..., sdk: str | None = ..., lease_ms: int | None = ..., held: Iterable[HeldAttempt] | None = ..., connection: int | None = ..., automatic_prefetch: AutomaticPrefetch | None = ..., code_versions: Mapping[str, str] | None = ..., knows_rules: bool | None = ..., sources: TaskSources | None = ..., keeps_definitions: bool | None = ..., manifest: Manifest | None = ..., has_deadline: bool | None = ...) -> None: ...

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
        protects_older_work: bool
        stops_if_refused: bool
        def __init__(self, *, source: str | None = ..., version: str | None = ..., code_version: str | None = ..., workflows: Iterable[ManifestWorkflow] | None = ..., subscriptions: Iterable[AppSubscriptionSpec] | None = ..., schedules: Iterable[ScheduleSpec] | None = ..., prunes: Iterable[str] | None = ..., database_schema: str | None = ..., restart_grace_ms: int | None = ..., protects_older_work: bool | None = ..., stops_if_refused: bool | None = ...) -> None: ...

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
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., task: str | None = ..., queue: str | None = ..., input: bytes | None = ..., input_content_type: str | None = ..., priority: int | None = ..., max_attempts: int | None = ..., failure_count: int | None = ..., created_at: Timestamp | None = ..., tags: Iterable[str] | None = ..., trace_parent: str | None = ..., secrets: JobSecrets | None = ..., slots: int | None = ..., result_bytes_max: int | None = ..., run_id: str | None = ..., idempotency_key: str | None = ..., has_streams: bool | None = ..., batch_id: str | None = ..., lacks_batch_key: bool | None = ..., is_at_most_once: bool | None = ..., follows_item: bool | None = ..., timeout_ms: int | None = ..., failure: JobFailure | None = ..., predates_upgrade: bool | None = ...) -> None: ...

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
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., kind: str | None = ..., result: bytes | None = ..., error: JobError | None = ..., delay_ms: int | None = ..., duration_ms: int | None = ..., closes_limits: bool | None = ..., is_unstarted: bool | None = ..., is_in_doubt: bool | None = ..., is_shared: bool | None = ..., is_abandoned: bool | None = ...) -> None: ...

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
        def __init__(self, *, worker_id: str | None = ..., lease_ms: int | None = ..., blocked_ms: int | None = ...) -> None: ...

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
        def __init__(self, *, id: str | None = ..., name: str | None = ..., version: str | None = ..., started_at: Timestamp | None = ..., renewed_at: Timestamp | None = ..., worker_count: int | None = ..., is_alive: bool | None = ..., term: int | None = ..., is_draining: bool | None = ..., grpc_address: str | None = ..., http_address: str | None = ..., clock_ahead_ms: int | None = ...) -> None: ...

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
        is_supported: bool
        def __init__(self, *, payload_bytes_max: int | None = ..., value_bytes_max: int | None = ..., is_supported: bool | None = ...) -> None: ...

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

    class Workflow(Message):
        name: str
        version: int
        created_at: Timestamp
        definition: str
        def __init__(self, *, name: str | None = ..., version: int | None = ..., created_at: Timestamp | None = ..., definition: str | None = ...) -> None: ...

    class PutWorkflowRequest(Message):
        definition: str
        is_new_only: bool
        removed: RemovedSteps
        def __init__(self, *, definition: str | None = ..., is_new_only: bool | None = ..., removed: RemovedSteps | None = ...) -> None: ...

    class RemovedSteps(Message):
        names: MutableSequence[str]
        def __init__(self, *, names: Iterable[str] | None = ...) -> None: ...

    class PutWorkflowResponse(Message):
        workflow: Workflow
        is_new: bool
        def __init__(self, *, workflow: Workflow | None = ..., is_new: bool | None = ...) -> None: ...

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
        def __init__(self, *, workflow: str | None = ..., version: int | None = ..., definition: str | None = ..., input: str | None = ..., correlation_id: str | None = ..., tags: Iterable[str] | None = ..., idempotency_key: str | None = ..., limit: RunLimit | None = ..., when_full: str | None = ..., trace_parent: str | None = ..., delay_ms: int | None = ..., run_at: Timestamp | None = ..., waited_ms: int | None = ..., debounce: Debounce | None = ..., unique_key: str | None = ..., events_after_ms: float | None = ..., on_conflict: str | None = ..., started_by: str | None = ...) -> None: ...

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
    _FILES = FileDescriptorSet.FromString(b64decode("Cv8BCh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvEg9nb29nbGUucHJvdG9idWYiOwoJVGltZXN0YW1wEhgKB3NlY29uZHMYASABKANSB3NlY29uZHMSFAoFbmFub3MYAiABKAVSBW5hbm9zQoUBChNjb20uZ29vZ2xlLnByb3RvYnVmQg5UaW1lc3RhbXBQcm90b1ABWjJnb29nbGUuZ29sYW5nLm9yZy9wcm90b2J1Zi90eXBlcy9rbm93bi90aW1lc3RhbXBwYvgBAaICA0dQQqoCHkdvb2dsZS5Qcm90b2J1Zi5XZWxsS25vd25UeXBlc2IGcHJvdG8zCoAbChJiYXRvbi92MS9qb2IucHJvdG8SCGJhdG9uLnYxGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIvUKCgdKb2JTcGVjEhIKBHRhc2sYASABKAlSBHRhc2sSFAoFaW5wdXQYAiABKAxSBWlucHV0EiwKEmlucHV0X2NvbnRlbnRfdHlwZRgDIAEoCVIQaW5wdXRDb250ZW50VHlwZRIUCgVxdWV1ZRgEIAEoCVIFcXVldWUSHwoIcHJpb3JpdHkYBSABKAVIAFIIcHJpb3JpdHmIAQESHgoIZGVsYXlfbXMYBiABKANIAVIHZGVsYXlNc4gBARIxCgZydW5fYXQYByABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgVydW5BdBImCgxtYXhfYXR0ZW1wdHMYCCABKAVIAlILbWF4QXR0ZW1wdHOIAQESKwoFcmV0cnkYCSABKAsyFS5iYXRvbi52MS5SZXRyeVBvbGljeVIFcmV0cnkSMQoSYXR0ZW1wdF90aW1lb3V0X21zGAogASgDSANSEGF0dGVtcHRUaW1lb3V0TXOIAQESLQoQcXVldWVfdGltZW91dF9tcxgLIAEoA0gEUg5xdWV1ZVRpbWVvdXRNc4gBARIkCgtkZWFkbGluZV9tcxgMIAEoA0gFUgpkZWFkbGluZU1ziAEBEjUKFGhlYXJ0YmVhdF90aW1lb3V0X21zGA0gASgDSAZSEmhlYXJ0YmVhdFRpbWVvdXRNc4gBARIrCg9jYW5jZWxfZ3JhY2VfbXMYDiABKANIB1INY2FuY2VsR3JhY2VNc4gBARISCgR0YWdzGA8gAygJUgR0YWdzEicKD2lkZW1wb3RlbmN5X2tleRgQIAEoCVIOaWRlbXBvdGVuY3lLZXkSHQoKdW5pcXVlX2tleRgRIAEoCVIJdW5pcXVlS2V5Eh8KC29uX2NvbmZsaWN0GBIgASgJUgpvbkNvbmZsaWN0EiEKDHRyYWNlX3BhcmVudBgTIAEoCVILdHJhY2VQYXJlbnQSJQoFd2FudHMYFCABKAsyDy5iYXRvbi52MS5XYW50c1IFd2FudHMSIAoJd2FpdGVkX21zGBUgASgDSAhSCHdhaXRlZE1ziAEBEi4KCGRlYm91bmNlGBYgASgLMhIuYmF0b24udjEuRGVib3VuY2VSCGRlYm91bmNlEiMKC2lzX2luX29yZGVyGBcgASgISAlSCWlzSW5PcmRlcogBARIjCgppZGVtcG90ZW50GBggASgISApSCmlkZW1wb3RlbnSIAQESJgoMdW5pcXVlX3Njb3BlGBkgASgJSAtSC3VuaXF1ZVNjb3BliAEBEiYKDHJldGVudGlvbl9tcxgaIAEoA0gMUgtyZXRlbnRpb25Nc4gBARIvChFkZWFkX3JldGVudGlvbl9tcxgbIAEoA0gNUg9kZWFkUmV0ZW50aW9uTXOIAQESJgoMZmlsbF9zZWNyZXRzGBwgASgISA5SC2ZpbGxTZWNyZXRziAEBEiIKCnN0YXJ0ZWRfYnkYHSABKAlID1IJc3RhcnRlZEJ5iAEBQgsKCV9wcmlvcml0eUILCglfZGVsYXlfbXNCDwoNX21heF9hdHRlbXB0c0IVChNfYXR0ZW1wdF90aW1lb3V0X21zQhMKEV9xdWV1ZV90aW1lb3V0X21zQg4KDF9kZWFkbGluZV9tc0IXChVfaGVhcnRiZWF0X3RpbWVvdXRfbXNCEgoQX2NhbmNlbF9ncmFjZV9tc0IMCgpfd2FpdGVkX21zQg4KDF9pc19pbl9vcmRlckINCgtfaWRlbXBvdGVudEIPCg1fdW5pcXVlX3Njb3BlQg8KDV9yZXRlbnRpb25fbXNCFAoSX2RlYWRfcmV0ZW50aW9uX21zQg8KDV9maWxsX3NlY3JldHNCDQoLX3N0YXJ0ZWRfYnkibwoIRGVib3VuY2USEAoDa2V5GAEgASgJUgNrZXkSGQoIZGVsYXlfbXMYAiABKANSB2RlbGF5TXMSJQoMbWF4X2RlbGF5X21zGAMgASgDSABSCm1heERlbGF5TXOIAQFCDwoNX21heF9kZWxheV9tcyKJAgoFV2FudHMSOQoIcmVxdWlyZXMYASADKAsyHS5iYXRvbi52MS5XYW50cy5SZXF1aXJlc0VudHJ5UghyZXF1aXJlcxI2CgdwcmVmZXJzGAIgAygLMhwuYmF0b24udjEuV2FudHMuUHJlZmVyc0VudHJ5UgdwcmVmZXJzEhQKBXNsb3RzGAMgASgFUgVzbG90cxo7Cg1SZXF1aXJlc0VudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgJUgV2YWx1ZToCOAEaOgoMUHJlZmVyc0VudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgJUgV2YWx1ZToCOAEikgEKC1JldHJ5UG9saWN5EhoKCHN0cmF0ZWd5GAEgASgJUghzdHJhdGVneRIcCgdiYXNlX21zGAIgASgDSABSBmJhc2VNc4gBARIaCgZtYXhfbXMYAyABKANIAVIFbWF4TXOIAQESFgoGaml0dGVyGAQgASgJUgZqaXR0ZXJCCgoIX2Jhc2VfbXNCCQoHX21heF9tcyKLAQoOU3VibWl0UmVzcG9uc2USFQoGam9iX2lkGAEgASgJUgVqb2JJZBIhCgxpc19kdXBsaWNhdGUYAiABKAhSC2lzRHVwbGljYXRlEhQKBXN0YXRlGAMgASgJUgVzdGF0ZRIdCgd3YXJuaW5nGAQgASgJSABSB3dhcm5pbmeIAQFCCgoIX3dhcm5pbmcihAEKElN1Ym1pdE1hbnlSZXNwb25zZRIsCgRqb2JzGAEgAygLMhguYmF0b24udjEuU3VibWl0UmVzcG9uc2VSBGpvYnMSNAoHcmVmdXNlZBgCIAEoCzIVLmJhdG9uLnYxLlJlZnVzZWRCdWxrSABSB3JlZnVzZWSIAQFCCgoIX3JlZnVzZWQiLwoOUmVjb3ZlclJlcXVlc3QSHQoKcmVxdWVzdF9pZBgBIAEoCVIJcmVxdWVzdElkIjkKFlJlbGVhc2VSZWNlaXB0c1JlcXVlc3QSHwoLcmVxdWVzdF9pZHMYASADKAlSCnJlcXVlc3RJZHMiGQoXUmVsZWFzZVJlY2VpcHRzUmVzcG9uc2UiRwoTR2V0T3JkZXJLZXlzUmVxdWVzdBIwCgdlbnRyaWVzGAEgAygLMhYuYmF0b24udjEuRW50cnlPdXRsaW5lUgdlbnRyaWVzIsQBCgxFbnRyeU91dGxpbmUSEwoCaWQYASABKAlIAFICaWSIAQESFwoEa2luZBgCIAEoCUgBUgRraW5kiAEBEhcKBG5hbWUYAyABKAlIAlIEbmFtZYgBARIdCgdjb250ZW50GAQgASgJSANSB2NvbnRlbnSIAQESHQoHb3B0aW9ucxgFIAEoCUgEUgdvcHRpb25ziAEBQgUKA19pZEIHCgVfa2luZEIHCgVfbmFtZUIKCghfY29udGVudEIKCghfb3B0aW9ucyJfChRHZXRPcmRlcktleXNSZXNwb25zZRItCgdlbnRyaWVzGAEgAygLMhMuYmF0b24udjEuT3JkZXJLZXlzUgdlbnRyaWVzEhgKB3ZlcnNpb24YAiABKAlSB3ZlcnNpb24iWAoJT3JkZXJLZXlzEhQKBWhvbGRzGAEgAygJUgVob2xkcxIWCgZhd2FpdHMYAiADKAlSBmF3YWl0cxIdCgppc19vcmRlcmVkGAMgASgIUglpc09yZGVyZWQihAEKC1JlZnVzZWRCdWxrEhgKB21lc3NhZ2UYASABKAlSB21lc3NhZ2USKAoEam9icxgCIAMoCzIULmJhdG9uLnYxLlJlZnVzZWRKb2JSBGpvYnMSIgoKaXNfb3JkZXJlZBgDIAEoCEgAUglpc09yZGVyZWSIAQFCDQoLX2lzX29yZGVyZWQiUAoKUmVmdXNlZEpvYhIUCgVpbmRleBgBIAEoBVIFaW5kZXgSEgoEY29kZRgCIAEoCVIEY29kZRIYCgdtZXNzYWdlGAMgASgJUgdtZXNzYWdlIk4KCEpvYkVycm9yEhIKBGNvZGUYASABKAlSBGNvZGUSGAoHbWVzc2FnZRgCIAEoCVIHbWVzc2FnZRIUCgVzdGFjaxgDIAEoCVIFc3RhY2sy9gEKCkpvYlNlcnZpY2USQQoHUmVjb3ZlchIYLmJhdG9uLnYxLlJlY292ZXJSZXF1ZXN0GhwuYmF0b24udjEuU3VibWl0TWFueVJlc3BvbnNlElYKD1JlbGVhc2VSZWNlaXB0cxIgLmJhdG9uLnYxLlJlbGVhc2VSZWNlaXB0c1JlcXVlc3QaIS5iYXRvbi52MS5SZWxlYXNlUmVjZWlwdHNSZXNwb25zZRJNCgxHZXRPcmRlcktleXMSHS5iYXRvbi52MS5HZXRPcmRlcktleXNSZXF1ZXN0Gh4uYmF0b24udjEuR2V0T3JkZXJLZXlzUmVzcG9uc2VCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCoMMChhiYXRvbi92MS9hcHBfZXZlbnQucHJvdG8SCGJhdG9uLnYxIpUDCgtFbWl0UmVxdWVzdBIUCgVldmVudBgBIAEoCVIFZXZlbnQSGAoHcGF5bG9hZBgCIAEoDFIHcGF5bG9hZBIOCgJpZBgDIAEoCVICaWQSIQoMdHJhY2VfcGFyZW50GAQgASgJUgt0cmFjZVBhcmVudBI2Cgh0YWdfbGlzdBgFIAEoCzIWLmJhdG9uLnYxLkFwcEV2ZW50VGFnc0gAUgd0YWdMaXN0iAEBEicKDXdyaXR0ZW5fYXRfbXMYBiABKAFIAVILd3JpdHRlbkF0TXOIAQESJgoMaXNfb3ZlcnRha2VuGAcgASgISAJSC2lzT3ZlcnRha2VuiAEBEiIKCnN0YXJ0ZWRfYnkYCCABKAlIA1IJc3RhcnRlZEJ5iAEBEiYKDHJldGVudGlvbl9tcxgJIAEoA0gEUgtyZXRlbnRpb25Nc4gBAUILCglfdGFnX2xpc3RCEAoOX3dyaXR0ZW5fYXRfbXNCDwoNX2lzX292ZXJ0YWtlbkINCgtfc3RhcnRlZF9ieUIPCg1fcmV0ZW50aW9uX21zIiIKDEFwcEV2ZW50VGFncxISCgR0YWdzGAEgAygJUgR0YWdzIpwBCg9FbWl0dGVkQXBwRXZlbnQSDgoCaWQYASABKAlSAmlkEiEKDGlzX2R1cGxpY2F0ZRgCIAEoCFILaXNEdXBsaWNhdGUSKQoQc3Vic2NyaWJlcl9jb3VudBgDIAEoBVIPc3Vic2NyaWJlckNvdW50EisKEXF1YXJhbnRpbmVkX2NvdW50GAQgASgFUhBxdWFyYW50aW5lZENvdW50IpECChNBcHBTdWJzY3JpcHRpb25TcGVjEhQKBWV2ZW50GAEgASgJUgVldmVudBIXCgR0YXNrGAIgASgJSABSBHRhc2uIAQESHwoId29ya2Zsb3cYAyABKAlIAVIId29ya2Zsb3eIAQESGwoGZmlsdGVyGAQgASgJSAJSBmZpbHRlcogBARIZCgVpbnB1dBgFIAEoDEgDUgVpbnB1dIgBARI8CgZ0YXJnZXQYBiABKAsyHy5iYXRvbi52MS5BcHBTdWJzY3JpcHRpb25UYXJnZXRIBFIGdGFyZ2V0iAEBQgcKBV90YXNrQgsKCV93b3JrZmxvd0IJCgdfZmlsdGVyQggKBl9pbnB1dEIJCgdfdGFyZ2V0IoEBChVBcHBTdWJzY3JpcHRpb25UYXJnZXQSFwoEdGFzaxgBIAEoCUgAUgR0YXNriAEBEh8KCHdvcmtmbG93GAIgASgJSAFSCHdvcmtmbG93iAEBEhgKB29wdGlvbnMYAyABKAxSB29wdGlvbnNCBwoFX3Rhc2tCCwoJX3dvcmtmbG93IskBChxBcHBseUFwcFN1YnNjcmlwdGlvbnNSZXF1ZXN0EhYKBnNvdXJjZRgBIAEoCVIGc291cmNlEhgKB3ZlcnNpb24YAiABKAlSB3ZlcnNpb24SQwoNc3Vic2NyaXB0aW9ucxgDIAMoCzIdLmJhdG9uLnYxLkFwcFN1YnNjcmlwdGlvblNwZWNSDXN1YnNjcmlwdGlvbnMSFAoFdGFza3MYBCADKAlSBXRhc2tzEhwKCXdvcmtmbG93cxgFIAMoCVIJd29ya2Zsb3dzIjsKHUFwcGx5QXBwU3Vic2NyaXB0aW9uc1Jlc3BvbnNlEhoKCHdhcm5pbmdzGAEgAygJUgh3YXJuaW5nczKyAQoPQXBwRXZlbnRTZXJ2aWNlEjgKBEVtaXQSFS5iYXRvbi52MS5FbWl0UmVxdWVzdBoZLmJhdG9uLnYxLkVtaXR0ZWRBcHBFdmVudBJlChJBcHBseVN1YnNjcmlwdGlvbnMSJi5iYXRvbi52MS5BcHBseUFwcFN1YnNjcmlwdGlvbnNSZXF1ZXN0GicuYmF0b24udjEuQXBwbHlBcHBTdWJzY3JpcHRpb25zUmVzcG9uc2VCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCq8WChdiYXRvbi92MS9mdW5jdGlvbi5wcm90bxIIYmF0b24udjEaEmJhdG9uL3YxL2pvYi5wcm90byKQCQoKU3RlcFJlY29yZBIWCgZudW1iZXIYASABKAVSBm51bWJlchITCgVhdF9tcxgCIAEoA1IEYXRNcxISCgRuYW1lGAMgASgJUgRuYW1lEhIKBGtpbmQYBCABKAlSBGtpbmQSFAoFc3RhdGUYBSABKAlSBXN0YXRlEhQKBWFmdGVyGAYgASgFUgVhZnRlchIWCgZ0YXJnZXQYByABKAlSBnRhcmdldBIaCghhdHRlbXB0cxgIIAEoBVIIYXR0ZW1wdHMSHwoLZHVyYXRpb25fbXMYCSABKANSCmR1cmF0aW9uTXMSGwoGb3V0cHV0GAogASgMSABSBm91dHB1dIgBARIoCgVlcnJvchgLIAEoCzISLmJhdG9uLnYxLkpvYkVycm9yUgVlcnJvchIfCgtpc191bmRvYWJsZRgMIAEoCFIKaXNVbmRvYWJsZRIgCgtjb21wZW5zYXRlcxgNIAEoCVILY29tcGVuc2F0ZXMSFAoFcm91bmQYDiABKAVSBXJvdW5kEiMKC2lzX2luX2RvdWJ0GA8gASgISAFSCWlzSW5Eb3VidIgBARIeCghpc19hZGRlZBgQIAEoCEgCUgdpc0FkZGVkiAEBEiMKC2lzX2NsZWFuX3VwGBEgASgISANSCWlzQ2xlYW5VcIgBARIdCgdhcnJpdmFsGBIgASgDSARSB2Fycml2YWyIAQESGgoGZHVlX21zGBMgASgDSAVSBWR1ZU1ziAEBEiAKCXdhaXRzX2ZvchgZIAEoCUgGUgh3YWl0c0ZvcogBARImCgxjb2RlX3ZlcnNpb24YGiABKAlIB1ILY29kZVZlcnNpb26IAQESIgoKaXNfa2V5bGVzcxgbIAEoCEgIUglpc0tleWxlc3OIAQESGQoFcnVsZXMYHCABKAlICVIFcnVsZXOIAQESKAoNaXNfaWRlbXBvdGVudBgdIAEoCEgKUgxpc0lkZW1wb3RlbnSIAQESLAoQaXNfdW5kb25lX2J5X2tleRgeIAEoCEgLUg1pc1VuZG9uZUJ5S2V5iAEBEhYKBmxvc2VycxgfIAMoCVIGbG9zZXJzEicKDWhhc19zaG9ydF9rZXkYICABKAhIDFILaGFzU2hvcnRLZXmIAQESLAoPZmFpbHNfdW5oYW5kbGVkGCEgASgISA1SDmZhaWxzVW5oYW5kbGVkiAEBEi4KEHByZWRhdGVzX3VwZ3JhZGUYIiABKAhIDlIPcHJlZGF0ZXNVcGdyYWRliAEBQgkKB19vdXRwdXRCDgoMX2lzX2luX2RvdWJ0QgsKCV9pc19hZGRlZEIOCgxfaXNfY2xlYW5fdXBCCgoIX2Fycml2YWxCCQoHX2R1ZV9tc0IMCgpfd2FpdHNfZm9yQg8KDV9jb2RlX3ZlcnNpb25CDQoLX2lzX2tleWxlc3NCCAoGX3J1bGVzQhAKDl9pc19pZGVtcG90ZW50QhMKEV9pc191bmRvbmVfYnlfa2V5QhAKDl9oYXNfc2hvcnRfa2V5QhIKEF9mYWlsc191bmhhbmRsZWRCEwoRX3ByZWRhdGVzX3VwZ3JhZGUi1QMKDU5ld1N0ZXBSZWNvcmQSLAoGcmVjb3JkGAEgASgLMhQuYmF0b24udjEuU3RlcFJlY29yZFIGcmVjb3JkEh0KB3JlcXVlc3QYAiABKAxIAFIHcmVxdWVzdIgBARIjCg1maWxsc19zZWNyZXRzGAMgASgIUgxmaWxsc1NlY3JldHMSNAoIcmV0dXJuZWQYBCADKAsyGC5iYXRvbi52MS5SZXR1cm5lZFNpZ25hbFIIcmV0dXJuZWQSLAoPaWRlbXBvdGVuY3lfa2V5GAUgASgJSAFSDmlkZW1wb3RlbmN5S2V5iAEBEh0KB3dhcm5pbmcYBiABKAlIAlIHd2FybmluZ4gBARIbCgZsaW1pdHMYCyABKAlIA1IGbGltaXRziAEBEjYKB3JlbGVhc2UYDCABKAsyFy5iYXRvbi52MS5QZXJtaXRSZWxlYXNlSARSB3JlbGVhc2WIAQESJgoMc3BhcmVzX2JlZ3VuGA0gASgISAVSC3NwYXJlc0JlZ3VuiAEBQgoKCF9yZXF1ZXN0QhIKEF9pZGVtcG90ZW5jeV9rZXlCCgoIX3dhcm5pbmdCCQoHX2xpbWl0c0IKCghfcmVsZWFzZUIPCg1fc3BhcmVzX2JlZ3VuIiwKDVBlcm1pdFJlbGVhc2USGwoJY2xvc2VzX21zGAEgASgDUghjbG9zZXNNcyJpCg5SZXR1cm5lZFNpZ25hbBISCgRuYW1lGAEgASgJUgRuYW1lEhgKB3BheWxvYWQYAiABKAxSB3BheWxvYWQSHQoHYXJyaXZhbBgDIAEoA0gAUgdhcnJpdmFsiAEBQgoKCF9hcnJpdmFsIoEBCgtDaGVja3BvaW50cxI2CgtjaGVja3BvaW50cxgBIAMoCzIULmJhdG9uLnYxLkNoZWNrcG9pbnRSC2NoZWNrcG9pbnRzEi4KB3dha2VfdXAYAiABKAsyEC5iYXRvbi52MS5XYWtlVXBIAFIGd2FrZVVwiAEBQgoKCF93YWtlX3VwIlUKBldha2VVcBIVCgZydW5faWQYASABKAlSBXJ1bklkEhUKBmpvYl9pZBgCIAEoCVIFam9iSWQSHQoKYXdhaXRlZF9tcxgDIAEoBVIJYXdhaXRlZE1zIpICCgpDaGVja3BvaW50EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIaCghyZXZpc2lvbhgDIAEoBVIIcmV2aXNpb24SMQoHcmVjb3JkcxgEIAMoCzIXLmJhdG9uLnYxLk5ld1N0ZXBSZWNvcmRSB3JlY29yZHMSJAoLYXdhaXRzX2NhbGwYBSABKAhIAFIKYXdhaXRzQ2FsbIgBARI9CgxwbGFuX3JlcXVlc3QYBiABKAsyFS5iYXRvbi52MS5QbGFuUmVxdWVzdEgBUgtwbGFuUmVxdWVzdIgBAUIOCgxfYXdhaXRzX2NhbGxCDwoNX3BsYW5fcmVxdWVzdCJICgtQbGFuUmVxdWVzdBIXCgdpc19rZXB0GAEgASgIUgZpc0tlcHQSFwoEdW5kbxgCIAEoCUgAUgR1bmRviAEBQgcKBV91bmRvIkIKC1BsYW5uZWRVbmRvEhIKBHN0ZXAYASABKAlSBHN0ZXASHwoLaXNfcmVjb3ZlcnkYAiABKAhSCmlzUmVjb3ZlcnkiPQoOQ2hlY2twb2ludEFja3MSKwoEYWNrcxgBIAMoCzIXLmJhdG9uLnYxLkNoZWNrcG9pbnRBY2tSBGFja3MihgIKDUNoZWNrcG9pbnRBY2sSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhkKCGlzX3N0YWxlGAMgASgIUgdpc1N0YWxlEhoKCHJldmlzaW9uGAQgASgFUghyZXZpc2lvbhIuCgdyZWNvcmRzGAUgAygLMhQuYmF0b24udjEuU3RlcFJlY29yZFIHcmVjb3JkcxIZCghoYXNfbW9yZRgGIAEoCFIHaGFzTW9yZRIXCgdpc19oZWxkGAcgASgIUgZpc0hlbGQSKQoEcGxhbhgIIAMoCzIVLmJhdG9uLnYxLlBsYW5uZWRVbmRvUgRwbGFuQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwqJBwoUYmF0b24vdjEvbGltaXQucHJvdG8SCGJhdG9uLnYxGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIosECghKb2JMaW1pdBISCgRuYW1lGAEgASgJUgRuYW1lEhQKBXF1ZXVlGAIgASgJUgVxdWV1ZRISCgR0YXNrGAMgASgJUgR0YXNrEhAKA2tleRgEIAEoCVIDa2V5EhkKBWNvdW50GAUgASgFSABSBWNvdW50iAEBEhgKB3Blcm1pdHMYBiABKAlSB3Blcm1pdHMSOQoKdXBkYXRlZF9hdBgHIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSCXVwZGF0ZWRBdBImCgRrZXlzGAggAygLMhIuYmF0b24udjEuTGltaXRLZXlSBGtleXMSJQoEcmF0ZRgJIAEoCzIRLmJhdG9uLnYxLkpvYlJhdGVSBHJhdGUSFgoGd2VpZ2h0GAogASgJUgZ3ZWlnaHQSGwoJd2hlbl9mdWxsGAsgASgJUgh3aGVuRnVsbBIdCgdvcmRlcmVkGAwgASgISAFSB29yZGVyZWSIAQESIAoJd2hlbl9kZWFkGA0gASgJSAJSCHdoZW5EZWFkiAEBEhsKBmNvdW50cxgOIAEoCUgDUgZjb3VudHOIAQESIAoJc2hhcmVkX2FzGA8gASgJSARSCHNoYXJlZEFziAEBQggKBl9jb3VudEIKCghfb3JkZXJlZEIMCgpfd2hlbl9kZWFkQgkKB19jb3VudHNCDAoKX3NoYXJlZF9hcyJ8CgdKb2JSYXRlEhQKBWNvdW50GAEgASgFUgVjb3VudBIVCgZwZXJfbXMYAiABKANSBXBlck1zEhkKBWJ1cnN0GAMgASgFSABSBWJ1cnN0iAEBEh8KC2lzX3dpbmRvd2VkGAQgASgIUgppc1dpbmRvd2VkQggKBl9idXJzdCKLAQoITGltaXRLZXkSEAoDa2V5GAEgASgJUgNrZXkSFQoGaW5fdXNlGAIgASgFUgVpblVzZRIjCg13YWl0aW5nX2NvdW50GAMgASgFUgx3YWl0aW5nQ291bnQSIgoKYmxvY2tlZF9ieRgEIAEoCUgAUglibG9ja2VkQnmIAQFCDQoLX2Jsb2NrZWRfYnlCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCuwNChdiYXRvbi92MS9zY2hlZHVsZS5wcm90bxIIYmF0b24udjEaEmJhdG9uL3YxL2pvYi5wcm90byLfAwoMU2NoZWR1bGVSdWxlEhIKBGNyb24YASADKAlSBGNyb24SGAoHZGlhbGVjdBgCIAEoCVIHZGlhbGVjdBIwCgVldmVyeRgDIAEoCzIaLmJhdG9uLnYxLlNjaGVkdWxlSW50ZXJ2YWxSBWV2ZXJ5Eg4KAmF0GAQgAygJUgJhdBIbCgl0aW1lX3pvbmUYBSABKAlSCHRpbWVab25lEiMKDXNraXBwZWRfdGltZXMYBiABKAlSDHNraXBwZWRUaW1lcxIjCg1kb3VibGVkX3RpbWVzGAcgASgJUgxkb3VibGVkVGltZXMSNQoJY2FsZW5kYXJzGAggASgLMhcuYmF0b24udjEuUnVsZUNhbGVuZGFyc1IJY2FsZW5kYXJzEhkKCHN0YXJ0X2F0GAkgASgJUgdzdGFydEF0EhUKBmVuZF9hdBgKIAEoCVIFZW5kQXQSIgoKdGlja19jb3VudBgLIAEoBUgAUgl0aWNrQ291bnSIAQESIAoJc3ByZWFkX21zGAwgASgDSAFSCHNwcmVhZE1ziAEBEiwKBmN1c3RvbRgNIAEoCzIULmJhdG9uLnYxLkN1c3RvbVJ1bGVSBmN1c3RvbUINCgtfdGlja19jb3VudEIMCgpfc3ByZWFkX21zIjoKCkN1c3RvbVJ1bGUSEgoEa2luZBgBIAEoCVIEa2luZBIYCgdvcHRpb25zGAIgASgJUgdvcHRpb25zIlAKEFNjaGVkdWxlSW50ZXJ2YWwSHwoLaW50ZXJ2YWxfbXMYASABKANSCmludGVydmFsTXMSGwoJYW5jaG9yX2F0GAIgASgJUghhbmNob3JBdCJwCg1SdWxlQ2FsZW5kYXJzEhsKCWxlYXZlX291dBgBIAMoCVIIbGVhdmVPdXQSEgoEa2VlcBgCIAMoCVIEa2VlcBIuChRpc19tb3ZlZF90b19uZXh0X2RheRgDIAEoCFIQaXNNb3ZlZFRvTmV4dERheSL2AQoOU2NoZWR1bGVQb2xpY3kSGAoHb3ZlcmxhcBgBIAEoCVIHb3ZlcmxhcBIZCghjYXRjaF91cBgCIAEoCVIHY2F0Y2hVcBIwChJjYXRjaF91cF93aW5kb3dfbXMYAyABKANIAFIPY2F0Y2hVcFdpbmRvd01ziAEBEjUKFHBhdXNlX2FmdGVyX2ZhaWx1cmVzGAQgASgFSAFSEnBhdXNlQWZ0ZXJGYWlsdXJlc4gBARIWCgZub3RpZnkYBSADKAlSBm5vdGlmeUIVChNfY2F0Y2hfdXBfd2luZG93X21zQhcKFV9wYXVzZV9hZnRlcl9mYWlsdXJlcyKXAgoMU2NoZWR1bGVTcGVjEhIKBG5hbWUYASABKAlSBG5hbWUSIAoLZGVzY3JpcHRpb24YAiABKAlSC2Rlc2NyaXB0aW9uEioKBHJ1bGUYAyABKAsyFi5iYXRvbi52MS5TY2hlZHVsZVJ1bGVSBHJ1bGUSMAoGcG9saWN5GAQgASgLMhguYmF0b24udjEuU2NoZWR1bGVQb2xpY3lSBnBvbGljeRIjCgNqb2IYBSABKAsyES5iYXRvbi52MS5Kb2JTcGVjUgNqb2ISNQoUcmVxdWlyZXNfdmFsaWRfaW5wdXQYBiABKAhIAFIScmVxdWlyZXNWYWxpZElucHV0iAEBQhcKFV9yZXF1aXJlc192YWxpZF9pbnB1dCKeAQoVQXBwbHlTY2hlZHVsZXNSZXF1ZXN0EhYKBnNvdXJjZRgBIAEoCVIGc291cmNlEhgKB3ZlcnNpb24YAiABKAlSB3ZlcnNpb24SNAoJc2NoZWR1bGVzGAMgAygLMhYuYmF0b24udjEuU2NoZWR1bGVTcGVjUglzY2hlZHVsZXMSHQoKaXNfcHJ1bmluZxgEIAEoCFIJaXNQcnVuaW5nIlEKFkFwcGx5U2NoZWR1bGVzUmVzcG9uc2USNwoJc2NoZWR1bGVzGAEgAygLMhkuYmF0b24udjEuQXBwbGllZFNjaGVkdWxlUglzY2hlZHVsZXMiPQoPQXBwbGllZFNjaGVkdWxlEhIKBG5hbWUYASABKAlSBG5hbWUSFgoGcmVzdWx0GAIgASgJUgZyZXN1bHQyXQoPU2NoZWR1bGVTZXJ2aWNlEkoKBUFwcGx5Eh8uYmF0b24udjEuQXBwbHlTY2hlZHVsZXNSZXF1ZXN0GiAuYmF0b24udjEuQXBwbHlTY2hlZHVsZXNSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKswQKFWJhdG9uL3YxL3N0cmVhbS5wcm90bxIIYmF0b24udjEaEmJhdG9uL3YxL2pvYi5wcm90byJBCg1TdHJlYW1BcHBlbmRzEjAKB2FwcGVuZHMYASADKAsyFi5iYXRvbi52MS5TdHJlYW1BcHBlbmRSB2FwcGVuZHMi5QEKDFN0cmVhbUFwcGVuZBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSFgoGd3JpdGVyGAMgASgDUgZ3cml0ZXISGgoIc2VxdWVuY2UYBCABKAVSCHNlcXVlbmNlEhIKBHN0ZXAYBSABKAlSBHN0ZXASFgoGc3RyZWFtGAYgASgJUgZzdHJlYW0SFgoGY2h1bmtzGAcgAygMUgZjaHVua3MSHwoIcHJvZ3Jlc3MYCCABKAxIAFIIcHJvZ3Jlc3OIAQFCCwoJX3Byb2dyZXNzIjUKClN0cmVhbUFja3MSJwoEYWNrcxgBIAMoCzITLmJhdG9uLnYxLlN0cmVhbUFja1IEYWNrcyJsCglTdHJlYW1BY2sSFgoGd3JpdGVyGAEgASgDUgZ3cml0ZXISGQoIaXNfc3RhbGUYAiABKAhSB2lzU3RhbGUSLAoHcmVmdXNhbBgDIAEoCzISLmJhdG9uLnYxLkpvYkVycm9yUgdyZWZ1c2FsQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwq2TQoVYmF0b24vdjEvd29ya2VyLnByb3RvEghiYXRvbi52MRoYYmF0b24vdjEvYXBwX2V2ZW50LnByb3RvGhdiYXRvbi92MS9mdW5jdGlvbi5wcm90bxoSYmF0b24vdjEvam9iLnByb3RvGhRiYXRvbi92MS9saW1pdC5wcm90bxoXYmF0b24vdjEvc2NoZWR1bGUucHJvdG8aFWJhdG9uL3YxL3N0cmVhbS5wcm90bxofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byKYBAoNV29ya2VyTWVzc2FnZRInCgVoZWxsbxgBIAEoCzIPLmJhdG9uLnYxLkhlbGxvSABSBWhlbGxvEjAKCG91dGNvbWVzGAIgASgLMhIuYmF0b24udjEuT3V0Y29tZXNIAFIIb3V0Y29tZXMSNwoIcHJvZ3Jlc3MYAyABKAsyGS5iYXRvbi52MS5Qcm9ncmVzc1JlcG9ydHNIAFIIcHJvZ3Jlc3MSKAoEbG9ncxgEIAEoCzISLmJhdG9uLnYxLkxvZ0JhdGNoSABSBGxvZ3MSMwoJaGVhcnRiZWF0GAUgASgLMhMuYmF0b24udjEuSGVhcnRiZWF0SABSCWhlYXJ0YmVhdBInCgVkcmFpbhgGIAEoCzIPLmJhdG9uLnYxLkRyYWluSABSBWRyYWluEjkKC2NoZWNrcG9pbnRzGAcgASgLMhUuYmF0b24udjEuQ2hlY2twb2ludHNIAFILY2hlY2twb2ludHMSQAoOc3RyZWFtX2FwcGVuZHMYCSABKAsyFy5iYXRvbi52MS5TdHJlYW1BcHBlbmRzSABSDXN0cmVhbUFwcGVuZHMSMAoIZGVhZGxpbmUYCiABKAsyEi5iYXRvbi52MS5EZWFkbGluZUgAUghkZWFkbGluZRIiCgpsZW50X3Nsb3RzGAggASgFSAFSCWxlbnRTbG90c4gBAUIJCgdtZXNzYWdlQg0KC19sZW50X3Nsb3RzIvQDCg1TZXJ2ZXJNZXNzYWdlEi0KB3dlbGNvbWUYASABKAsyES5iYXRvbi52MS5XZWxjb21lSABSB3dlbGNvbWUSKgoEam9icxgCIAEoCzIULmJhdG9uLnYxLkxlYXNlZEpvYnNIAFIEam9icxI6CgxvdXRjb21lc19hY2sYAyABKAsyFS5iYXRvbi52MS5PdXRjb21lc0Fja0gAUgtvdXRjb21lc0FjaxIsCgRzdG9wGAQgASgLMhYuYmF0b24udjEuU3RvcEF0dGVtcHRzSABSBHN0b3ASPQoNaGVhcnRiZWF0X2FjaxgFIAEoCzIWLmJhdG9uLnYxLkhlYXJ0YmVhdEFja0gAUgxoZWFydGJlYXRBY2sSLQoHZ29vZGJ5ZRgGIAEoCzIRLmJhdG9uLnYxLkdvb2RieWVIAFIHZ29vZGJ5ZRInCgVkcmFpbhgHIAEoCzIPLmJhdG9uLnYxLkRyYWluSABSBWRyYWluEkMKD2NoZWNrcG9pbnRfYWNrcxgIIAEoCzIYLmJhdG9uLnYxLkNoZWNrcG9pbnRBY2tzSABSDmNoZWNrcG9pbnRBY2tzEjcKC3N0cmVhbV9hY2tzGAkgASgLMhQuYmF0b24udjEuU3RyZWFtQWNrc0gAUgpzdHJlYW1BY2tzQgkKB21lc3NhZ2UiPQoKQXR0ZW1wdFJlZhIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQicQoLSGVsZEF0dGVtcHQSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EiIKCnJ1bm5pbmdfbXMYAyABKANIAFIJcnVubmluZ01ziAEBQg0KC19ydW5uaW5nX21zIuwHCgVIZWxsbxIbCgl3b3JrZXJfaWQYASABKAlSCHdvcmtlcklkEhIKBG5hbWUYAiABKAlSBG5hbWUSLgoFdGFza3MYAyADKAsyGC5iYXRvbi52MS5UYXNrRGVmaW5pdGlvblIFdGFza3MSFgoGcXVldWVzGAQgAygJUgZxdWV1ZXMSFAoFc2xvdHMYBSABKAVSBXNsb3RzEhoKCHByZWZldGNoGAYgASgFUghwcmVmZXRjaBIzCgZsYWJlbHMYByADKAsyGy5iYXRvbi52MS5IZWxsby5MYWJlbHNFbnRyeVIGbGFiZWxzEhIKBGhvc3QYCCABKAlSBGhvc3QSEAoDcGlkGAkgASgFUgNwaWQSEAoDc2RrGAogASgJUgNzZGsSGQoIbGVhc2VfbXMYCyABKANSB2xlYXNlTXMSKQoEaGVsZBgMIAMoCzIVLmJhdG9uLnYxLkhlbGRBdHRlbXB0UgRoZWxkEh4KCmNvbm5lY3Rpb24YDSABKAVSCmNvbm5lY3Rpb24STwoSYXV0b21hdGljX3ByZWZldGNoGA4gASgLMhsuYmF0b24udjEuQXV0b21hdGljUHJlZmV0Y2hIAFIRYXV0b21hdGljUHJlZmV0Y2iIAQESRgoNY29kZV92ZXJzaW9ucxgPIAMoCzIhLmJhdG9uLnYxLkhlbGxvLkNvZGVWZXJzaW9uc0VudHJ5Ugxjb2RlVmVyc2lvbnMSJAoLa25vd3NfcnVsZXMYECABKAhIAVIKa25vd3NSdWxlc4gBARI0Cgdzb3VyY2VzGBEgASgLMhUuYmF0b24udjEuVGFza1NvdXJjZXNIAlIHc291cmNlc4gBARIwChFrZWVwc19kZWZpbml0aW9ucxgSIAEoCEgDUhBrZWVwc0RlZmluaXRpb25ziAEBEjMKCG1hbmlmZXN0GBMgASgLMhIuYmF0b24udjEuTWFuaWZlc3RIBFIIbWFuaWZlc3SIAQESJgoMaGFzX2RlYWRsaW5lGBQgASgISAVSC2hhc0RlYWRsaW5liAEBGjkKC0xhYmVsc0VudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgJUgV2YWx1ZToCOAEaPwoRQ29kZVZlcnNpb25zRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4AUIVChNfYXV0b21hdGljX3ByZWZldGNoQg4KDF9rbm93c19ydWxlc0IKCghfc291cmNlc0IUChJfa2VlcHNfZGVmaW5pdGlvbnNCCwoJX21hbmlmZXN0Qg8KDV9oYXNfZGVhZGxpbmUiQwoIRGVhZGxpbmUSJgoMcmVtYWluaW5nX21zGAEgASgDSABSC3JlbWFpbmluZ01ziAEBQg8KDV9yZW1haW5pbmdfbXMiwwQKCE1hbmlmZXN0EhYKBnNvdXJjZRgBIAEoCVIGc291cmNlEhgKB3ZlcnNpb24YAiABKAlSB3ZlcnNpb24SIQoMY29kZV92ZXJzaW9uGAMgASgJUgtjb2RlVmVyc2lvbhI4Cgl3b3JrZmxvd3MYBCADKAsyGi5iYXRvbi52MS5NYW5pZmVzdFdvcmtmbG93Ugl3b3JrZmxvd3MSQwoNc3Vic2NyaXB0aW9ucxgFIAMoCzIdLmJhdG9uLnYxLkFwcFN1YnNjcmlwdGlvblNwZWNSDXN1YnNjcmlwdGlvbnMSNAoJc2NoZWR1bGVzGAYgAygLMhYuYmF0b24udjEuU2NoZWR1bGVTcGVjUglzY2hlZHVsZXMSFgoGcHJ1bmVzGAcgAygJUgZwcnVuZXMSLAoPZGF0YWJhc2Vfc2NoZW1hGAggASgJSABSDmRhdGFiYXNlU2NoZW1hiAEBEi0KEHJlc3RhcnRfZ3JhY2VfbXMYCSABKAVIAVIOcmVzdGFydEdyYWNlTXOIAQESMwoTcHJvdGVjdHNfb2xkZXJfd29yaxgKIAEoCEgCUhFwcm90ZWN0c09sZGVyV29ya4gBARItChBzdG9wc19pZl9yZWZ1c2VkGAsgASgISANSDnN0b3BzSWZSZWZ1c2VkiAEBQhIKEF9kYXRhYmFzZV9zY2hlbWFCEwoRX3Jlc3RhcnRfZ3JhY2VfbXNCFgoUX3Byb3RlY3RzX29sZGVyX3dvcmtCEwoRX3N0b3BzX2lmX3JlZnVzZWQiawoQTWFuaWZlc3RXb3JrZmxvdxISCgRuYW1lGAEgASgJUgRuYW1lEh4KCmRlZmluaXRpb24YAiABKAlSCmRlZmluaXRpb24SIwoNcmVtb3ZlZF9zdGVwcxgDIAMoCVIMcmVtb3ZlZFN0ZXBzImQKDFJlZ2lzdHJhdGlvbhI4CghyZWZ1c2FscxgBIAMoCzIcLmJhdG9uLnYxLkRlY2xhcmF0aW9uUmVmdXNhbFIIcmVmdXNhbHMSGgoId2FybmluZ3MYAiADKAlSCHdhcm5pbmdzIu0BChJEZWNsYXJhdGlvblJlZnVzYWwSEgoEa2luZBgBIAEoCVIEa2luZBISCgRuYW1lGAIgASgJUgRuYW1lEhkKBWluZGV4GAMgASgFSABSBWluZGV4iAEBEhIKBGNvZGUYBCABKAlSBGNvZGUSGAoHbWVzc2FnZRgFIAEoCVIHbWVzc2FnZRIZCgVmaWVsZBgGIAEoCUgBUgVmaWVsZIgBARImCgxpc191cGdyYWRpbmcYByABKAhIAlILaXNVcGdyYWRpbmeIAQFCCAoGX2luZGV4QggKBl9maWVsZEIPCg1faXNfdXBncmFkaW5nIqcBCgtUYXNrU291cmNlcxI6CgdieV90YXNrGAEgAygLMiEuYmF0b24udjEuVGFza1NvdXJjZXMuQnlUYXNrRW50cnlSBmJ5VGFzaxIhCgxpc190ZW50YXRpdmUYAiABKAhSC2lzVGVudGF0aXZlGjkKC0J5VGFza0VudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgJUgV2YWx1ZToCOAEiPQoRQXV0b21hdGljUHJlZmV0Y2gSKAoEbG9zdBgBIAMoCzIULmJhdG9uLnYxLkF0dGVtcHRSZWZSBGxvc3QizggKDlRhc2tEZWZpbml0aW9uEhIKBG5hbWUYASABKAlSBG5hbWUSIAoLZGVzY3JpcHRpb24YAiABKAlSC2Rlc2NyaXB0aW9uEiYKDG1heF9hdHRlbXB0cxgDIAEoBUgAUgttYXhBdHRlbXB0c4gBARIrCgVyZXRyeRgEIAEoCzIVLmJhdG9uLnYxLlJldHJ5UG9saWN5UgVyZXRyeRIxChJhdHRlbXB0X3RpbWVvdXRfbXMYBSABKANIAVIQYXR0ZW1wdFRpbWVvdXRNc4gBARItChBxdWV1ZV90aW1lb3V0X21zGAYgASgDSAJSDnF1ZXVlVGltZW91dE1ziAEBEiQKC2RlYWRsaW5lX21zGAcgASgDSANSCmRlYWRsaW5lTXOIAQESNQoUaGVhcnRiZWF0X3RpbWVvdXRfbXMYCCABKANIBFISaGVhcnRiZWF0VGltZW91dE1ziAEBEisKD2NhbmNlbF9ncmFjZV9tcxgJIAEoA0gFUg1jYW5jZWxHcmFjZU1ziAEBEiEKDGlucHV0X3NjaGVtYRgKIAEoDFILaW5wdXRTY2hlbWESOQoKdXBkYXRlZF9hdBgLIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSCXVwZGF0ZWRBdBIUCgVxdWV1ZRgMIAEoCVIFcXVldWUSKgoGbGltaXRzGA4gAygLMhIuYmF0b24udjEuSm9iTGltaXRSBmxpbWl0cxIWCgZub3RpZnkYDSADKAlSBm5vdGlmeRIlCgV3YW50cxgPIAEoCzIPLmJhdG9uLnYxLldhbnRzUgV3YW50cxIuCgViYXRjaBgQIAEoCzITLmJhdG9uLnYxLlRhc2tCYXRjaEgGUgViYXRjaIgBARIjCgppZGVtcG90ZW50GBEgASgISAdSCmlkZW1wb3RlbnSIAQESLQoQaGFzX2ZhaWx1cmVfaG9vaxgSIAEoCEgIUg5oYXNGYWlsdXJlSG9va4gBARImCgxyZXRlbnRpb25fbXMYEyABKANICVILcmV0ZW50aW9uTXOIAQESLwoRZGVhZF9yZXRlbnRpb25fbXMYFCABKANIClIPZGVhZFJldGVudGlvbk1ziAEBEigKDWNsZWFyc19saW1pdHMYFSABKAhIC1IMY2xlYXJzTGltaXRziAEBQg8KDV9tYXhfYXR0ZW1wdHNCFQoTX2F0dGVtcHRfdGltZW91dF9tc0ITChFfcXVldWVfdGltZW91dF9tc0IOCgxfZGVhZGxpbmVfbXNCFwoVX2hlYXJ0YmVhdF90aW1lb3V0X21zQhIKEF9jYW5jZWxfZ3JhY2VfbXNCCAoGX2JhdGNoQg0KC19pZGVtcG90ZW50QhMKEV9oYXNfZmFpbHVyZV9ob29rQg8KDV9yZXRlbnRpb25fbXNCFAoSX2RlYWRfcmV0ZW50aW9uX21zQhAKDl9jbGVhcnNfbGltaXRzIlcKCVRhc2tCYXRjaBISCgRzaXplGAEgASgFUgRzaXplEhcKB3dhaXRfbXMYAiABKAVSBndhaXRNcxIVCgNrZXkYAyABKAlIAFIDa2V5iAEBQgYKBF9rZXki/AQKB1dlbGNvbWUSFgoGc2VydmVyGAEgASgJUgZzZXJ2ZXISGQoIbGVhc2VfbXMYAiABKANSB2xlYXNlTXMSMgoVaGVhcnRiZWF0X2ludGVydmFsX21zGAMgASgDUhNoZWFydGJlYXRJbnRlcnZhbE1zEioKBXN0YWxlGAQgAygLMhQuYmF0b24udjEuQXR0ZW1wdFJlZlIFc3RhbGUSKgoRbWVzc2FnZV9ieXRlc19tYXgYBSABKANSD21lc3NhZ2VCeXRlc01heBIqChFwYXlsb2FkX2J5dGVzX21heBgGIAEoA1IPcGF5bG9hZEJ5dGVzTWF4EjsKGmlkbGVfaGVhcnRiZWF0X2ludGVydmFsX21zGAcgASgDUhdpZGxlSGVhcnRiZWF0SW50ZXJ2YWxNcxIfCghmZWF0dXJlcxgIIAEoCUgAUghmZWF0dXJlc4gBARIrCg92YWx1ZV9ieXRlc19tYXgYDCABKAVIAVINdmFsdWVCeXRlc01heIgBARItChBkZWZhdWx0X2xlYXNlX21zGA0gASgFSAJSDmRlZmF1bHRMZWFzZU1ziAEBEjYKCW5hbWVzYWtlcxgOIAEoCzITLmJhdG9uLnYxLk5hbWVzYWtlc0gDUgluYW1lc2FrZXOIAQESPwoMcmVnaXN0cmF0aW9uGA8gASgLMhYuYmF0b24udjEuUmVnaXN0cmF0aW9uSARSDHJlZ2lzdHJhdGlvbogBAUILCglfZmVhdHVyZXNCEgoQX3ZhbHVlX2J5dGVzX21heEITChFfZGVmYXVsdF9sZWFzZV9tc0IMCgpfbmFtZXNha2VzQg8KDV9yZWdpc3RyYXRpb24iPQoJTmFtZXNha2VzEjAKCW5hbWVzYWtlcxgBIAMoCzISLmJhdG9uLnYxLk5hbWVzYWtlUgluYW1lc2FrZXMiZgoITmFtZXNha2USEgoEdGFzaxgBIAEoCVIEdGFzaxIWCgZzb3VyY2UYAiABKAlSBnNvdXJjZRIWCgZ3b3JrZXIYAyABKAlSBndvcmtlchIWCgZxdWV1ZXMYBCADKAlSBnF1ZXVlcyI1CgpMZWFzZWRKb2JzEicKBGpvYnMYASADKAsyEy5iYXRvbi52MS5MZWFzZWRKb2JSBGpvYnMiyQgKCUxlYXNlZEpvYhIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSEgoEdGFzaxgDIAEoCVIEdGFzaxIUCgVxdWV1ZRgEIAEoCVIFcXVldWUSFAoFaW5wdXQYBSABKAxSBWlucHV0EiwKEmlucHV0X2NvbnRlbnRfdHlwZRgGIAEoCVIQaW5wdXRDb250ZW50VHlwZRIaCghwcmlvcml0eRgHIAEoBVIIcHJpb3JpdHkSIQoMbWF4X2F0dGVtcHRzGAggASgFUgttYXhBdHRlbXB0cxIjCg1mYWlsdXJlX2NvdW50GAkgASgFUgxmYWlsdXJlQ291bnQSOQoKY3JlYXRlZF9hdBgKIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSCWNyZWF0ZWRBdBISCgR0YWdzGAsgAygJUgR0YWdzEiEKDHRyYWNlX3BhcmVudBgMIAEoCVILdHJhY2VQYXJlbnQSLgoHc2VjcmV0cxgNIAEoCzIULmJhdG9uLnYxLkpvYlNlY3JldHNSB3NlY3JldHMSFAoFc2xvdHMYDiABKAVSBXNsb3RzEi0KEHJlc3VsdF9ieXRlc19tYXgYDyABKAVIAFIOcmVzdWx0Qnl0ZXNNYXiIAQESGgoGcnVuX2lkGBAgASgJSAFSBXJ1bklkiAEBEiwKD2lkZW1wb3RlbmN5X2tleRgRIAEoCUgCUg5pZGVtcG90ZW5jeUtleYgBARIkCgtoYXNfc3RyZWFtcxgSIAEoCEgDUgpoYXNTdHJlYW1ziAEBEh4KCGJhdGNoX2lkGBMgASgJSARSB2JhdGNoSWSIAQESKwoPbGFja3NfYmF0Y2hfa2V5GBQgASgISAVSDWxhY2tzQmF0Y2hLZXmIAQESKgoPaXNfYXRfbW9zdF9vbmNlGBUgASgISAZSDGlzQXRNb3N0T25jZYgBARImCgxmb2xsb3dzX2l0ZW0YFiABKAhIB1ILZm9sbG93c0l0ZW2IAQESIgoKdGltZW91dF9tcxgXIAEoA0gIUgl0aW1lb3V0TXOIAQESMwoHZmFpbHVyZRgYIAEoCzIULmJhdG9uLnYxLkpvYkZhaWx1cmVICVIHZmFpbHVyZYgBARIuChBwcmVkYXRlc191cGdyYWRlGBkgASgISApSD3ByZWRhdGVzVXBncmFkZYgBAUITChFfcmVzdWx0X2J5dGVzX21heEIJCgdfcnVuX2lkQhIKEF9pZGVtcG90ZW5jeV9rZXlCDgoMX2hhc19zdHJlYW1zQgsKCV9iYXRjaF9pZEISChBfbGFja3NfYmF0Y2hfa2V5QhIKEF9pc19hdF9tb3N0X29uY2VCDwoNX2ZvbGxvd3NfaXRlbUINCgtfdGltZW91dF9tc0IKCghfZmFpbHVyZUITChFfcHJlZGF0ZXNfdXBncmFkZSKSAQoKSm9iRmFpbHVyZRIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSEgoEY29kZRgDIAEoCVIEY29kZRIYCgdtZXNzYWdlGAQgASgJUgdtZXNzYWdlEhoKBnJ1bl9pZBgFIAEoCUgAUgVydW5JZIgBAUIJCgdfcnVuX2lkIjsKCkpvYlNlY3JldHMSLQoHc2VjcmV0cxgBIAMoCzITLmJhdG9uLnYxLkpvYlNlY3JldFIHc2VjcmV0cyI1CglKb2JTZWNyZXQSEgoEbmFtZRgBIAEoCVIEbmFtZRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWUiVQoIT3V0Y29tZXMSGgoIc2VxdWVuY2UYASABKANSCHNlcXVlbmNlEi0KCG91dGNvbWVzGAIgAygLMhEuYmF0b24udjEuT3V0Y29tZVIIb3V0Y29tZXMi6gMKB091dGNvbWUSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhIKBGtpbmQYAyABKAlSBGtpbmQSGwoGcmVzdWx0GAQgASgMSABSBnJlc3VsdIgBARIoCgVlcnJvchgFIAEoCzISLmJhdG9uLnYxLkpvYkVycm9yUgVlcnJvchIeCghkZWxheV9tcxgGIAEoA0gBUgdkZWxheU1ziAEBEh8KC2R1cmF0aW9uX21zGAcgASgDUgpkdXJhdGlvbk1zEiMKDWNsb3Nlc19saW1pdHMYCCABKAhSDGNsb3Nlc0xpbWl0cxImCgxpc191bnN0YXJ0ZWQYCSABKAhIAlILaXNVbnN0YXJ0ZWSIAQESIwoLaXNfaW5fZG91YnQYCiABKAhIA1IJaXNJbkRvdWJ0iAEBEiAKCWlzX3NoYXJlZBgLIAEoCEgEUghpc1NoYXJlZIgBARImCgxpc19hYmFuZG9uZWQYDCABKAhIBVILaXNBYmFuZG9uZWSIAQFCCQoHX3Jlc3VsdEILCglfZGVsYXlfbXNCDwoNX2lzX3Vuc3RhcnRlZEIOCgxfaXNfaW5fZG91YnRCDAoKX2lzX3NoYXJlZEIPCg1faXNfYWJhbmRvbmVkIpEBCgtPdXRjb21lc0FjaxIaCghzZXF1ZW5jZRgBIAEoA1IIc2VxdWVuY2USKgoFc3RhbGUYAiADKAsyFC5iYXRvbi52MS5BdHRlbXB0UmVmUgVzdGFsZRIoCg1lYXJsaWVyX2NvdW50GAMgASgFSABSDGVhcmxpZXJDb3VudIgBAUIQCg5fZWFybGllcl9jb3VudCJFCg9Qcm9ncmVzc1JlcG9ydHMSMgoHcmVwb3J0cxgBIAMoCzIYLmJhdG9uLnYxLlByb2dyZXNzUmVwb3J0UgdyZXBvcnRzItsBCg5Qcm9ncmVzc1JlcG9ydBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSGQoFdmFsdWUYAyABKAxIAFIFdmFsdWWIAQESLAoPaXNfdHJhbnNmZXJyaW5nGAQgASgISAFSDmlzVHJhbnNmZXJyaW5niAEBEiIKCmlzX292ZXJkdWUYBSABKAhIAlIJaXNPdmVyZHVliAEBQggKBl92YWx1ZUISChBfaXNfdHJhbnNmZXJyaW5nQg0KC19pc19vdmVyZHVlIjgKCExvZ0JhdGNoEiwKB2VudHJpZXMYASADKAsyEi5iYXRvbi52MS5Mb2dFbnRyeVIHZW50cmllcyKvAQoITG9nRW50cnkSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EioKAmF0GAMgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFICYXQSFAoFbGV2ZWwYBCABKAlSBWxldmVsEhgKB21lc3NhZ2UYBSABKAlSB21lc3NhZ2USFgoGZmllbGRzGAYgASgMUgZmaWVsZHMiWgoJSGVhcnRiZWF0EhoKCHNlcXVlbmNlGAEgASgDUghzZXF1ZW5jZRIiCgpibG9ja2VkX21zGAIgASgDSABSCWJsb2NrZWRNc4gBAUINCgtfYmxvY2tlZF9tcyJFCgxIZWFydGJlYXRBY2sSGgoIc2VxdWVuY2UYASABKANSCHNlcXVlbmNlEhkKCGxlYXNlX21zGAIgASgDUgdsZWFzZU1zIn4KEVJlbmV3TGVhc2VSZXF1ZXN0EhsKCXdvcmtlcl9pZBgBIAEoCVIId29ya2VySWQSGQoIbGVhc2VfbXMYAiABKANSB2xlYXNlTXMSIgoKYmxvY2tlZF9tcxgDIAEoA0gAUglibG9ja2VkTXOIAQFCDQoLX2Jsb2NrZWRfbXMiWwoSUmVuZXdMZWFzZVJlc3BvbnNlEhkKCGxlYXNlX21zGAEgASgDUgdsZWFzZU1zEioKEWhhc19vdGhlcl9zZXJ2ZXJzGAIgASgIUg9oYXNPdGhlclNlcnZlcnMiSwoYTG9hZEpvYkNoZWNrcG9pbnRSZXF1ZXN0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdCKCAQoZTG9hZEpvYkNoZWNrcG9pbnRSZXNwb25zZRIjCgpjaGVja3BvaW50GAEgASgMSABSCmNoZWNrcG9pbnSIAQESIgoKa2V5X3N1ZmZpeBgCIAEoCUgBUglrZXlTdWZmaXiIAQFCDQoLX2NoZWNrcG9pbnRCDQoLX2tleV9zdWZmaXgihwEKGFNhdmVKb2JDaGVja3BvaW50UmVxdWVzdBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSGgoIc2VxdWVuY2UYAyABKAVSCHNlcXVlbmNlEh4KCmNoZWNrcG9pbnQYBCABKAxSCmNoZWNrcG9pbnQiGwoZU2F2ZUpvYkNoZWNrcG9pbnRSZXNwb25zZSIHCgVEcmFpbiJBCgxTdG9wQXR0ZW1wdHMSMQoIYXR0ZW1wdHMYASADKAsyFS5iYXRvbi52MS5TdG9wQXR0ZW1wdFIIYXR0ZW1wdHMixwEKC1N0b3BBdHRlbXB0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIWCgZyZWFzb24YAyABKAlSBnJlYXNvbhIZCghncmFjZV9tcxgEIAEoA1IHZ3JhY2VNcxIYCgdtZXNzYWdlGAUgASgJUgdtZXNzYWdlEigKDWhvbGRzX3Blcm1pdHMYBiABKAhIAFIMaG9sZHNQZXJtaXRziAEBQhAKDl9ob2xkc19wZXJtaXRzIiEKB0dvb2RieWUSFgoGcmVhc29uGAEgASgJUgZyZWFzb24y1QIKDVdvcmtlclNlcnZpY2USPwoHQ29ubmVjdBIXLmJhdG9uLnYxLldvcmtlck1lc3NhZ2UaFy5iYXRvbi52MS5TZXJ2ZXJNZXNzYWdlKAEwARJHCgpSZW5ld0xlYXNlEhsuYmF0b24udjEuUmVuZXdMZWFzZVJlcXVlc3QaHC5iYXRvbi52MS5SZW5ld0xlYXNlUmVzcG9uc2USXAoRTG9hZEpvYkNoZWNrcG9pbnQSIi5iYXRvbi52MS5Mb2FkSm9iQ2hlY2twb2ludFJlcXVlc3QaIy5iYXRvbi52MS5Mb2FkSm9iQ2hlY2twb2ludFJlc3BvbnNlElwKEVNhdmVKb2JDaGVja3BvaW50EiIuYmF0b24udjEuU2F2ZUpvYkNoZWNrcG9pbnRSZXF1ZXN0GiMuYmF0b24udjEuU2F2ZUpvYkNoZWNrcG9pbnRSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKvAUKFGJhdG9uL3YxL2FkbWluLnByb3RvEghiYXRvbi52MRofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byIUChJMaXN0U2VydmVyc1JlcXVlc3QiQQoTTGlzdFNlcnZlcnNSZXNwb25zZRIqCgdzZXJ2ZXJzGAEgAygLMhAuYmF0b24udjEuU2VydmVyUgdzZXJ2ZXJzIpsDCgZTZXJ2ZXISDgoCaWQYASABKAlSAmlkEhIKBG5hbWUYAiABKAlSBG5hbWUSGAoHdmVyc2lvbhgDIAEoCVIHdmVyc2lvbhI5CgpzdGFydGVkX2F0GAQgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJc3RhcnRlZEF0EjkKCnJlbmV3ZWRfYXQYBSABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUglyZW5ld2VkQXQSIQoMd29ya2VyX2NvdW50GAYgASgFUgt3b3JrZXJDb3VudBIZCghpc19hbGl2ZRgHIAEoCFIHaXNBbGl2ZRISCgR0ZXJtGAggASgDUgR0ZXJtEh8KC2lzX2RyYWluaW5nGAkgASgIUgppc0RyYWluaW5nEiEKDGdycGNfYWRkcmVzcxgKIAEoCVILZ3JwY0FkZHJlc3MSIQoMaHR0cF9hZGRyZXNzGAsgASgJUgtodHRwQWRkcmVzcxIkCg5jbG9ja19haGVhZF9tcxgMIAEoA1IMY2xvY2tBaGVhZE1zMlQKDVNlcnZlclNlcnZpY2USQwoETGlzdBIcLmJhdG9uLnYxLkxpc3RTZXJ2ZXJzUmVxdWVzdBodLmJhdG9uLnYxLkxpc3RTZXJ2ZXJzUmVzcG9uc2VCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCqIHChliYXRvbi92MS9kZXBsb3ltZW50LnByb3RvEghiYXRvbi52MRoVYmF0b24vdjEvd29ya2VyLnByb3RvIrkBChFEZWNsYXJhdGlvbkNoYW5nZRIWCgZhY3Rpb24YASABKAlSBmFjdGlvbhISCgRraW5kGAIgASgJUgRraW5kEhIKBG5hbWUYAyABKAlSBG5hbWUSFAoFdGl0bGUYBCABKAlSBXRpdGxlEi0KBmZpZWxkcxgFIAMoCzIVLmJhdG9uLnYxLkZpZWxkQ2hhbmdlUgZmaWVsZHMSHwoLZmllbGRfY291bnQYBiABKAVSCmZpZWxkQ291bnQibgoLRmllbGRDaGFuZ2USEgoEcGF0aBgBIAEoCVIEcGF0aBIbCgZiZWZvcmUYAiABKAlIAFIGYmVmb3JliAEBEhkKBWFmdGVyGAMgASgJSAFSBWFmdGVyiAEBQgkKB19iZWZvcmVCCAoGX2FmdGVyIq4BChZDaGVja0RlcGxveW1lbnRSZXF1ZXN0EjoKC2RlZmluaXRpb25zGAEgAygLMhguYmF0b24udjEuVGFza0RlZmluaXRpb25SC2RlZmluaXRpb25zEjMKCG1hbmlmZXN0GAIgASgLMhIuYmF0b24udjEuTWFuaWZlc3RIAFIIbWFuaWZlc3SIAQESFgoGcXVldWVzGAMgAygJUgZxdWV1ZXNCCwoJX21hbmlmZXN0IrsBCg9EZXBsb3ltZW50Q2hlY2sSNQoHY2hhbmdlcxgBIAMoCzIbLmJhdG9uLnYxLkRlY2xhcmF0aW9uQ2hhbmdlUgdjaGFuZ2VzEiEKDGNoYW5nZV9jb3VudBgCIAEoBVILY2hhbmdlQ291bnQSNAoHZGFuZ2VycxgDIAMoCzIaLmJhdG9uLnYxLkRlcGxveW1lbnREYW5nZXJSB2RhbmdlcnMSGAoHbm90aWNlcxgEIAMoCVIHbm90aWNlcyJAChBEZXBsb3ltZW50RGFuZ2VyEhIKBGtpbmQYASABKAlSBGtpbmQSGAoHbWVzc2FnZRgCIAEoCVIHbWVzc2FnZTJZChFEZXBsb3ltZW50U2VydmljZRJECgVDaGVjaxIgLmJhdG9uLnYxLkNoZWNrRGVwbG95bWVudFJlcXVlc3QaGS5iYXRvbi52MS5EZXBsb3ltZW50Q2hlY2tCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCrEHChRiYXRvbi92MS92YWx1ZS5wcm90bxIIYmF0b24udjEiFwoVR2V0VmFsdWVMaW1pdHNSZXF1ZXN0IoQBCgtWYWx1ZUxpbWl0cxIqChFwYXlsb2FkX2J5dGVzX21heBgBIAEoBVIPcGF5bG9hZEJ5dGVzTWF4EiYKD3ZhbHVlX2J5dGVzX21heBgCIAEoBVINdmFsdWVCeXRlc01heBIhCgxpc19zdXBwb3J0ZWQYAyABKAhSC2lzU3VwcG9ydGVkInYKE1B1dFZhbHVlUGFydFJlcXVlc3QSDgoCaWQYASABKAlSAmlkEhQKBWluZGV4GAIgASgFUgVpbmRleBISCgRkYXRhGAMgASgMUgRkYXRhEhoKBmpvYl9pZBgEIAEoCUgAUgVqb2JJZIgBAUIJCgdfam9iX2lkIhYKFFB1dFZhbHVlUGFydFJlc3BvbnNlIjsKE0dldFZhbHVlUGFydFJlcXVlc3QSDgoCaWQYASABKAlSAmlkEhQKBWluZGV4GAIgASgFUgVpbmRleCIfCglWYWx1ZVBhcnQSEgoEZGF0YRgBIAEoDFIEZGF0YSJ6ChRHZXRDaGlsZElucHV0UmVxdWVzdBIVCgZydW5faWQYASABKAlSBXJ1bklkEhUKBmpvYl9pZBgCIAEoCVIFam9iSWQSEgoEbmFtZRgDIAEoCVIEbmFtZRIgCgtjb21wZW5zYXRlcxgEIAEoCVILY29tcGVuc2F0ZXMiMQoKQ2hpbGRJbnB1dBIZCgVpbnB1dBgBIAEoCUgAUgVpbnB1dIgBAUIICgZfaW5wdXQyowIKDFZhbHVlU2VydmljZRJDCglHZXRMaW1pdHMSHy5iYXRvbi52MS5HZXRWYWx1ZUxpbWl0c1JlcXVlc3QaFS5iYXRvbi52MS5WYWx1ZUxpbWl0cxJICgdQdXRQYXJ0Eh0uYmF0b24udjEuUHV0VmFsdWVQYXJ0UmVxdWVzdBoeLmJhdG9uLnYxLlB1dFZhbHVlUGFydFJlc3BvbnNlEj0KB0dldFBhcnQSHS5iYXRvbi52MS5HZXRWYWx1ZVBhcnRSZXF1ZXN0GhMuYmF0b24udjEuVmFsdWVQYXJ0EkUKDUdldENoaWxkSW5wdXQSHi5iYXRvbi52MS5HZXRDaGlsZElucHV0UmVxdWVzdBoULmJhdG9uLnYxLkNoaWxkSW5wdXRCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCo8ZChdiYXRvbi92MS93b3JrZmxvdy5wcm90bxIIYmF0b24udjEaF2JhdG9uL3YxL2Z1bmN0aW9uLnByb3RvGhJiYXRvbi92MS9qb2IucHJvdG8aH2dvb2dsZS9wcm90b2J1Zi90aW1lc3RhbXAucHJvdG8ikwEKCFdvcmtmbG93EhIKBG5hbWUYASABKAlSBG5hbWUSGAoHdmVyc2lvbhgCIAEoBVIHdmVyc2lvbhI5CgpjcmVhdGVkX2F0GAMgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJY3JlYXRlZEF0Eh4KCmRlZmluaXRpb24YBCABKAlSCmRlZmluaXRpb24ilwEKElB1dFdvcmtmbG93UmVxdWVzdBIeCgpkZWZpbml0aW9uGAEgASgJUgpkZWZpbml0aW9uEh4KC2lzX25ld19vbmx5GAIgASgIUglpc05ld09ubHkSNQoHcmVtb3ZlZBgDIAEoCzIWLmJhdG9uLnYxLlJlbW92ZWRTdGVwc0gAUgdyZW1vdmVkiAEBQgoKCF9yZW1vdmVkIiQKDFJlbW92ZWRTdGVwcxIUCgVuYW1lcxgBIAMoCVIFbmFtZXMiXAoTUHV0V29ya2Zsb3dSZXNwb25zZRIuCgh3b3JrZmxvdxgBIAEoCzISLmJhdG9uLnYxLldvcmtmbG93Ugh3b3JrZmxvdxIVCgZpc19uZXcYAiABKAhSBWlzTmV3IvkFCg9TdGFydFJ1blJlcXVlc3QSGgoId29ya2Zsb3cYASABKAlSCHdvcmtmbG93Eh0KB3ZlcnNpb24YAiABKAVIAFIHdmVyc2lvbogBARIeCgpkZWZpbml0aW9uGAMgASgJUgpkZWZpbml0aW9uEhQKBWlucHV0GAQgASgJUgVpbnB1dBIlCg5jb3JyZWxhdGlvbl9pZBgFIAEoCVINY29ycmVsYXRpb25JZBISCgR0YWdzGAYgAygJUgR0YWdzEicKD2lkZW1wb3RlbmN5X2tleRgHIAEoCVIOaWRlbXBvdGVuY3lLZXkSKAoFbGltaXQYCCABKAsyEi5iYXRvbi52MS5SdW5MaW1pdFIFbGltaXQSGwoJd2hlbl9mdWxsGAkgASgJUgh3aGVuRnVsbBIhCgx0cmFjZV9wYXJlbnQYCiABKAlSC3RyYWNlUGFyZW50Eh4KCGRlbGF5X21zGAsgASgDSAFSB2RlbGF5TXOIAQESMQoGcnVuX2F0GAwgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIFcnVuQXQSIAoJd2FpdGVkX21zGA0gASgDSAJSCHdhaXRlZE1ziAEBEi4KCGRlYm91bmNlGA4gASgLMhIuYmF0b24udjEuRGVib3VuY2VSCGRlYm91bmNlEiIKCnVuaXF1ZV9rZXkYDyABKAlIA1IJdW5pcXVlS2V5iAEBEisKD2V2ZW50c19hZnRlcl9tcxgQIAEoAUgEUg1ldmVudHNBZnRlck1ziAEBEiQKC29uX2NvbmZsaWN0GBEgASgJSAVSCm9uQ29uZmxpY3SIAQESIgoKc3RhcnRlZF9ieRgSIAEoCUgGUglzdGFydGVkQnmIAQFCCgoIX3ZlcnNpb25CCwoJX2RlbGF5X21zQgwKCl93YWl0ZWRfbXNCDQoLX3VuaXF1ZV9rZXlCEgoQX2V2ZW50c19hZnRlcl9tc0IOCgxfb25fY29uZmxpY3RCDQoLX3N0YXJ0ZWRfYnkiMgoIUnVuTGltaXQSEAoDa2V5GAEgASgJUgNrZXkSFAoFY291bnQYAiABKAVSBWNvdW50IkwKEFN0YXJ0UnVuUmVzcG9uc2USFQoGcnVuX2lkGAEgASgJUgVydW5JZBIhCgxpc19kdXBsaWNhdGUYAiABKAhSC2lzRHVwbGljYXRlIkEKEFN0YXJ0UnVuc1JlcXVlc3QSLQoEcnVucxgBIAMoCzIZLmJhdG9uLnYxLlN0YXJ0UnVuUmVxdWVzdFIEcnVucyJDChFTdGFydFJ1bnNSZXNwb25zZRIuCgRydW5zGAEgAygLMhouYmF0b24udjEuU3RhcnRSdW5SZXNwb25zZVIEcnVucyLYAQoQU2lnbmFsUnVuUmVxdWVzdBIVCgZydW5faWQYASABKAlSBXJ1bklkEhIKBG5hbWUYAiABKAlSBG5hbWUSGAoHcGF5bG9hZBgDIAEoCVIHcGF5bG9hZBIbCglzaWduYWxfaWQYBCABKAlSCHNpZ25hbElkEiEKCWV4ZWN1dGlvbhgFIAEoBUgAUglleGVjdXRpb26IAQESIgoKc3RhcnRlZF9ieRgGIAEoCUgBUglzdGFydGVkQnmIAQFCDAoKX2V4ZWN1dGlvbkINCgtfc3RhcnRlZF9ieSITChFTaWduYWxSdW5SZXNwb25zZSKHAQoWTGlzdFN0ZXBSZWNvcmRzUmVxdWVzdBIVCgZydW5faWQYASABKAlSBXJ1bklkEhoKCHJldmlzaW9uGAIgASgFUghyZXZpc2lvbhIxCgRjb2RlGAMgASgLMhguYmF0b24udjEuSW5wdXRUZW1wbGF0ZXNIAFIEY29kZYgBAUIHCgVfY29kZSJHCg5JbnB1dFRlbXBsYXRlcxI1Cgl0ZW1wbGF0ZXMYASADKAsyFy5iYXRvbi52MS5JbnB1dFRlbXBsYXRlUgl0ZW1wbGF0ZXMiWQoNSW5wdXRUZW1wbGF0ZRISCgRraW5kGAEgASgJUgRraW5kEhIKBG5hbWUYAiABKAlSBG5hbWUSFwoEdGV4dBgDIAEoDEgAUgR0ZXh0iAEBQgcKBV90ZXh0IuEBChdMaXN0U3RlcFJlY29yZHNSZXNwb25zZRIuCgdyZWNvcmRzGAEgAygLMhQuYmF0b24udjEuU3RlcFJlY29yZFIHcmVjb3JkcxIaCghyZXZpc2lvbhgCIAEoBVIIcmV2aXNpb24SGQoIaGFzX21vcmUYAyABKAhSB2hhc01vcmUSGQoFaW5wdXQYBCABKAlIAFIFaW5wdXSIAQESKAoNaW5wdXRfcHJvYmxlbRgFIAEoCUgBUgxpbnB1dFByb2JsZW2IAQFCCAoGX2lucHV0QhAKDl9pbnB1dF9wcm9ibGVtIoIBCgpSdW5BZGRyZXNzEhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSGgoId29ya2Zsb3cYAiABKAlSCHdvcmtmbG93EhAKA2tleRgDIAEoCVIDa2V5Ei8KBXN0YXJ0GAQgASgLMhkuYmF0b24udjEuU3RhcnRSdW5SZXF1ZXN0UgVzdGFydCLVAQoSU2VuZE1lc3NhZ2VSZXF1ZXN0EiQKAnRvGAEgASgLMhQuYmF0b24udjEuUnVuQWRkcmVzc1ICdG8SEgoEbmFtZRgCIAEoCVIEbmFtZRIYCgdwYXlsb2FkGAMgASgMUgdwYXlsb2FkEg4KAmlkGAQgASgJUgJpZBIcCgd3YWl0X21zGAUgASgFSABSBndhaXRNc4gBARIiCgpzdGFydGVkX2J5GAYgASgJSAFSCXN0YXJ0ZWRCeYgBAUIKCghfd2FpdF9tc0INCgtfc3RhcnRlZF9ieSJLChNTZW5kTWVzc2FnZVJlc3BvbnNlEhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSHQoKaXNfc3RhcnRlZBgCIAEoCFIJaXNTdGFydGVkMlUKD1dvcmtmbG93U2VydmljZRJCCgNQdXQSHC5iYXRvbi52MS5QdXRXb3JrZmxvd1JlcXVlc3QaHS5iYXRvbi52MS5QdXRXb3JrZmxvd1Jlc3BvbnNlMrACCgpSdW5TZXJ2aWNlEkYKC1N0YXJ0VW5pcXVlEhouYmF0b24udjEuU3RhcnRSdW5zUmVxdWVzdBobLmJhdG9uLnYxLlN0YXJ0UnVuc1Jlc3BvbnNlEkEKBlNpZ25hbBIaLmJhdG9uLnYxLlNpZ25hbFJ1blJlcXVlc3QaGy5iYXRvbi52MS5TaWduYWxSdW5SZXNwb25zZRJDCgRTZW5kEhwuYmF0b24udjEuU2VuZE1lc3NhZ2VSZXF1ZXN0Gh0uYmF0b24udjEuU2VuZE1lc3NhZ2VSZXNwb25zZRJSCgtMaXN0UmVjb3JkcxIgLmJhdG9uLnYxLkxpc3RTdGVwUmVjb3Jkc1JlcXVlc3QaIS5iYXRvbi52MS5MaXN0U3RlcFJlY29yZHNSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzM="))
    globals().update({made.__name__: made for made in GetMessages(_FILES.file).values()})
