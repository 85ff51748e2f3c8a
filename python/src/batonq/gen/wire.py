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
    _FILES = FileDescriptorSet.FromString(b64decode("Cv8BCh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvEg9nb29nbGUucHJvdG9idWYiOwoJVGltZXN0YW1wEhgKB3NlY29uZHMYASABKANSB3NlY29uZHMSFAoFbmFub3MYAiABKAVSBW5hbm9zQoUBChNjb20uZ29vZ2xlLnByb3RvYnVmQg5UaW1lc3RhbXBQcm90b1ABWjJnb29nbGUuZ29sYW5nLm9yZy9wcm90b2J1Zi90eXBlcy9rbm93bi90aW1lc3RhbXBwYvgBAaICA0dQQqoCHkdvb2dsZS5Qcm90b2J1Zi5XZWxsS25vd25UeXBlc2IGcHJvdG8zCsQbChJiYXRvbi92MS9qb2IucHJvdG8SCGJhdG9uLnYxGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIrkLCgdKb2JTcGVjEhIKBHRhc2sYASABKAlSBHRhc2sSFAoFaW5wdXQYAiABKAxSBWlucHV0EiwKEmlucHV0X2NvbnRlbnRfdHlwZRgDIAEoCVIQaW5wdXRDb250ZW50VHlwZRIUCgVxdWV1ZRgEIAEoCVIFcXVldWUSHwoIcHJpb3JpdHkYBSABKAVIAFIIcHJpb3JpdHmIAQESHgoIZGVsYXlfbXMYBiABKANIAVIHZGVsYXlNc4gBARIxCgZydW5fYXQYByABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgVydW5BdBImCgxtYXhfYXR0ZW1wdHMYCCABKAVIAlILbWF4QXR0ZW1wdHOIAQESKwoFcmV0cnkYCSABKAsyFS5iYXRvbi52MS5SZXRyeVBvbGljeVIFcmV0cnkSMQoSYXR0ZW1wdF90aW1lb3V0X21zGAogASgDSANSEGF0dGVtcHRUaW1lb3V0TXOIAQESLQoQcXVldWVfdGltZW91dF9tcxgLIAEoA0gEUg5xdWV1ZVRpbWVvdXRNc4gBARIkCgtkZWFkbGluZV9tcxgMIAEoA0gFUgpkZWFkbGluZU1ziAEBEjUKFGhlYXJ0YmVhdF90aW1lb3V0X21zGA0gASgDSAZSEmhlYXJ0YmVhdFRpbWVvdXRNc4gBARIrCg9jYW5jZWxfZ3JhY2VfbXMYDiABKANIB1INY2FuY2VsR3JhY2VNc4gBARISCgR0YWdzGA8gAygJUgR0YWdzEicKD2lkZW1wb3RlbmN5X2tleRgQIAEoCVIOaWRlbXBvdGVuY3lLZXkSHQoKdW5pcXVlX2tleRgRIAEoCVIJdW5pcXVlS2V5Eh8KC29uX2NvbmZsaWN0GBIgASgJUgpvbkNvbmZsaWN0EiEKDHRyYWNlX3BhcmVudBgTIAEoCVILdHJhY2VQYXJlbnQSJQoFd2FudHMYFCABKAsyDy5iYXRvbi52MS5XYW50c1IFd2FudHMSIAoJd2FpdGVkX21zGBUgASgDSAhSCHdhaXRlZE1ziAEBEi4KCGRlYm91bmNlGBYgASgLMhIuYmF0b24udjEuRGVib3VuY2VSCGRlYm91bmNlEiMKC2lzX2luX29yZGVyGBcgASgISAlSCWlzSW5PcmRlcogBARIjCgppZGVtcG90ZW50GBggASgISApSCmlkZW1wb3RlbnSIAQESJgoMdW5pcXVlX3Njb3BlGBkgASgJSAtSC3VuaXF1ZVNjb3BliAEBEiYKDHJldGVudGlvbl9tcxgaIAEoA0gMUgtyZXRlbnRpb25Nc4gBARIvChFkZWFkX3JldGVudGlvbl9tcxgbIAEoA0gNUg9kZWFkUmV0ZW50aW9uTXOIAQESJgoMZmlsbF9zZWNyZXRzGBwgASgISA5SC2ZpbGxTZWNyZXRziAEBEiIKCnN0YXJ0ZWRfYnkYHSABKAlID1IJc3RhcnRlZEJ5iAEBEi0KEGZvbGxvd3NfYWxsX2pvYnMYHiABKAhIEFIOZm9sbG93c0FsbEpvYnOIAQFCCwoJX3ByaW9yaXR5QgsKCV9kZWxheV9tc0IPCg1fbWF4X2F0dGVtcHRzQhUKE19hdHRlbXB0X3RpbWVvdXRfbXNCEwoRX3F1ZXVlX3RpbWVvdXRfbXNCDgoMX2RlYWRsaW5lX21zQhcKFV9oZWFydGJlYXRfdGltZW91dF9tc0ISChBfY2FuY2VsX2dyYWNlX21zQgwKCl93YWl0ZWRfbXNCDgoMX2lzX2luX29yZGVyQg0KC19pZGVtcG90ZW50Qg8KDV91bmlxdWVfc2NvcGVCDwoNX3JldGVudGlvbl9tc0IUChJfZGVhZF9yZXRlbnRpb25fbXNCDwoNX2ZpbGxfc2VjcmV0c0INCgtfc3RhcnRlZF9ieUITChFfZm9sbG93c19hbGxfam9icyJvCghEZWJvdW5jZRIQCgNrZXkYASABKAlSA2tleRIZCghkZWxheV9tcxgCIAEoA1IHZGVsYXlNcxIlCgxtYXhfZGVsYXlfbXMYAyABKANIAFIKbWF4RGVsYXlNc4gBAUIPCg1fbWF4X2RlbGF5X21zIokCCgVXYW50cxI5CghyZXF1aXJlcxgBIAMoCzIdLmJhdG9uLnYxLldhbnRzLlJlcXVpcmVzRW50cnlSCHJlcXVpcmVzEjYKB3ByZWZlcnMYAiADKAsyHC5iYXRvbi52MS5XYW50cy5QcmVmZXJzRW50cnlSB3ByZWZlcnMSFAoFc2xvdHMYAyABKAVSBXNsb3RzGjsKDVJlcXVpcmVzRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ARo6CgxQcmVmZXJzRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ASKSAQoLUmV0cnlQb2xpY3kSGgoIc3RyYXRlZ3kYASABKAlSCHN0cmF0ZWd5EhwKB2Jhc2VfbXMYAiABKANIAFIGYmFzZU1ziAEBEhoKBm1heF9tcxgDIAEoA0gBUgVtYXhNc4gBARIWCgZqaXR0ZXIYBCABKAlSBmppdHRlckIKCghfYmFzZV9tc0IJCgdfbWF4X21zIosBCg5TdWJtaXRSZXNwb25zZRIVCgZqb2JfaWQYASABKAlSBWpvYklkEiEKDGlzX2R1cGxpY2F0ZRgCIAEoCFILaXNEdXBsaWNhdGUSFAoFc3RhdGUYAyABKAlSBXN0YXRlEh0KB3dhcm5pbmcYBCABKAlIAFIHd2FybmluZ4gBAUIKCghfd2FybmluZyKEAQoSU3VibWl0TWFueVJlc3BvbnNlEiwKBGpvYnMYASADKAsyGC5iYXRvbi52MS5TdWJtaXRSZXNwb25zZVIEam9icxI0CgdyZWZ1c2VkGAIgASgLMhUuYmF0b24udjEuUmVmdXNlZEJ1bGtIAFIHcmVmdXNlZIgBAUIKCghfcmVmdXNlZCIvCg5SZWNvdmVyUmVxdWVzdBIdCgpyZXF1ZXN0X2lkGAEgASgJUglyZXF1ZXN0SWQiOQoWUmVsZWFzZVJlY2VpcHRzUmVxdWVzdBIfCgtyZXF1ZXN0X2lkcxgBIAMoCVIKcmVxdWVzdElkcyIZChdSZWxlYXNlUmVjZWlwdHNSZXNwb25zZSJHChNHZXRPcmRlcktleXNSZXF1ZXN0EjAKB2VudHJpZXMYASADKAsyFi5iYXRvbi52MS5FbnRyeU91dGxpbmVSB2VudHJpZXMixAEKDEVudHJ5T3V0bGluZRITCgJpZBgBIAEoCUgAUgJpZIgBARIXCgRraW5kGAIgASgJSAFSBGtpbmSIAQESFwoEbmFtZRgDIAEoCUgCUgRuYW1liAEBEh0KB2NvbnRlbnQYBCABKAlIA1IHY29udGVudIgBARIdCgdvcHRpb25zGAUgASgJSARSB29wdGlvbnOIAQFCBQoDX2lkQgcKBV9raW5kQgcKBV9uYW1lQgoKCF9jb250ZW50QgoKCF9vcHRpb25zIl8KFEdldE9yZGVyS2V5c1Jlc3BvbnNlEi0KB2VudHJpZXMYASADKAsyEy5iYXRvbi52MS5PcmRlcktleXNSB2VudHJpZXMSGAoHdmVyc2lvbhgCIAEoCVIHdmVyc2lvbiJYCglPcmRlcktleXMSFAoFaG9sZHMYASADKAlSBWhvbGRzEhYKBmF3YWl0cxgCIAMoCVIGYXdhaXRzEh0KCmlzX29yZGVyZWQYAyABKAhSCWlzT3JkZXJlZCKEAQoLUmVmdXNlZEJ1bGsSGAoHbWVzc2FnZRgBIAEoCVIHbWVzc2FnZRIoCgRqb2JzGAIgAygLMhQuYmF0b24udjEuUmVmdXNlZEpvYlIEam9icxIiCgppc19vcmRlcmVkGAMgASgISABSCWlzT3JkZXJlZIgBAUINCgtfaXNfb3JkZXJlZCJQCgpSZWZ1c2VkSm9iEhQKBWluZGV4GAEgASgFUgVpbmRleBISCgRjb2RlGAIgASgJUgRjb2RlEhgKB21lc3NhZ2UYAyABKAlSB21lc3NhZ2UiTgoISm9iRXJyb3ISEgoEY29kZRgBIAEoCVIEY29kZRIYCgdtZXNzYWdlGAIgASgJUgdtZXNzYWdlEhQKBXN0YWNrGAMgASgJUgVzdGFjazL2AQoKSm9iU2VydmljZRJBCgdSZWNvdmVyEhguYmF0b24udjEuUmVjb3ZlclJlcXVlc3QaHC5iYXRvbi52MS5TdWJtaXRNYW55UmVzcG9uc2USVgoPUmVsZWFzZVJlY2VpcHRzEiAuYmF0b24udjEuUmVsZWFzZVJlY2VpcHRzUmVxdWVzdBohLmJhdG9uLnYxLlJlbGVhc2VSZWNlaXB0c1Jlc3BvbnNlEk0KDEdldE9yZGVyS2V5cxIdLmJhdG9uLnYxLkdldE9yZGVyS2V5c1JlcXVlc3QaHi5iYXRvbi52MS5HZXRPcmRlcktleXNSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKgwwKGGJhdG9uL3YxL2FwcF9ldmVudC5wcm90bxIIYmF0b24udjEilQMKC0VtaXRSZXF1ZXN0EhQKBWV2ZW50GAEgASgJUgVldmVudBIYCgdwYXlsb2FkGAIgASgMUgdwYXlsb2FkEg4KAmlkGAMgASgJUgJpZBIhCgx0cmFjZV9wYXJlbnQYBCABKAlSC3RyYWNlUGFyZW50EjYKCHRhZ19saXN0GAUgASgLMhYuYmF0b24udjEuQXBwRXZlbnRUYWdzSABSB3RhZ0xpc3SIAQESJwoNd3JpdHRlbl9hdF9tcxgGIAEoAUgBUgt3cml0dGVuQXRNc4gBARImCgxpc19vdmVydGFrZW4YByABKAhIAlILaXNPdmVydGFrZW6IAQESIgoKc3RhcnRlZF9ieRgIIAEoCUgDUglzdGFydGVkQnmIAQESJgoMcmV0ZW50aW9uX21zGAkgASgDSARSC3JldGVudGlvbk1ziAEBQgsKCV90YWdfbGlzdEIQCg5fd3JpdHRlbl9hdF9tc0IPCg1faXNfb3ZlcnRha2VuQg0KC19zdGFydGVkX2J5Qg8KDV9yZXRlbnRpb25fbXMiIgoMQXBwRXZlbnRUYWdzEhIKBHRhZ3MYASADKAlSBHRhZ3MinAEKD0VtaXR0ZWRBcHBFdmVudBIOCgJpZBgBIAEoCVICaWQSIQoMaXNfZHVwbGljYXRlGAIgASgIUgtpc0R1cGxpY2F0ZRIpChBzdWJzY3JpYmVyX2NvdW50GAMgASgFUg9zdWJzY3JpYmVyQ291bnQSKwoRcXVhcmFudGluZWRfY291bnQYBCABKAVSEHF1YXJhbnRpbmVkQ291bnQikQIKE0FwcFN1YnNjcmlwdGlvblNwZWMSFAoFZXZlbnQYASABKAlSBWV2ZW50EhcKBHRhc2sYAiABKAlIAFIEdGFza4gBARIfCgh3b3JrZmxvdxgDIAEoCUgBUgh3b3JrZmxvd4gBARIbCgZmaWx0ZXIYBCABKAlIAlIGZmlsdGVyiAEBEhkKBWlucHV0GAUgASgMSANSBWlucHV0iAEBEjwKBnRhcmdldBgGIAEoCzIfLmJhdG9uLnYxLkFwcFN1YnNjcmlwdGlvblRhcmdldEgEUgZ0YXJnZXSIAQFCBwoFX3Rhc2tCCwoJX3dvcmtmbG93QgkKB19maWx0ZXJCCAoGX2lucHV0QgkKB190YXJnZXQigQEKFUFwcFN1YnNjcmlwdGlvblRhcmdldBIXCgR0YXNrGAEgASgJSABSBHRhc2uIAQESHwoId29ya2Zsb3cYAiABKAlIAVIId29ya2Zsb3eIAQESGAoHb3B0aW9ucxgDIAEoDFIHb3B0aW9uc0IHCgVfdGFza0ILCglfd29ya2Zsb3ciyQEKHEFwcGx5QXBwU3Vic2NyaXB0aW9uc1JlcXVlc3QSFgoGc291cmNlGAEgASgJUgZzb3VyY2USGAoHdmVyc2lvbhgCIAEoCVIHdmVyc2lvbhJDCg1zdWJzY3JpcHRpb25zGAMgAygLMh0uYmF0b24udjEuQXBwU3Vic2NyaXB0aW9uU3BlY1INc3Vic2NyaXB0aW9ucxIUCgV0YXNrcxgEIAMoCVIFdGFza3MSHAoJd29ya2Zsb3dzGAUgAygJUgl3b3JrZmxvd3MiOwodQXBwbHlBcHBTdWJzY3JpcHRpb25zUmVzcG9uc2USGgoId2FybmluZ3MYASADKAlSCHdhcm5pbmdzMrIBCg9BcHBFdmVudFNlcnZpY2USOAoERW1pdBIVLmJhdG9uLnYxLkVtaXRSZXF1ZXN0GhkuYmF0b24udjEuRW1pdHRlZEFwcEV2ZW50EmUKEkFwcGx5U3Vic2NyaXB0aW9ucxImLmJhdG9uLnYxLkFwcGx5QXBwU3Vic2NyaXB0aW9uc1JlcXVlc3QaJy5iYXRvbi52MS5BcHBseUFwcFN1YnNjcmlwdGlvbnNSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKrxYKF2JhdG9uL3YxL2Z1bmN0aW9uLnByb3RvEghiYXRvbi52MRoSYmF0b24vdjEvam9iLnByb3RvIpAJCgpTdGVwUmVjb3JkEhYKBm51bWJlchgBIAEoBVIGbnVtYmVyEhMKBWF0X21zGAIgASgDUgRhdE1zEhIKBG5hbWUYAyABKAlSBG5hbWUSEgoEa2luZBgEIAEoCVIEa2luZBIUCgVzdGF0ZRgFIAEoCVIFc3RhdGUSFAoFYWZ0ZXIYBiABKAVSBWFmdGVyEhYKBnRhcmdldBgHIAEoCVIGdGFyZ2V0EhoKCGF0dGVtcHRzGAggASgFUghhdHRlbXB0cxIfCgtkdXJhdGlvbl9tcxgJIAEoA1IKZHVyYXRpb25NcxIbCgZvdXRwdXQYCiABKAxIAFIGb3V0cHV0iAEBEigKBWVycm9yGAsgASgLMhIuYmF0b24udjEuSm9iRXJyb3JSBWVycm9yEh8KC2lzX3VuZG9hYmxlGAwgASgIUgppc1VuZG9hYmxlEiAKC2NvbXBlbnNhdGVzGA0gASgJUgtjb21wZW5zYXRlcxIUCgVyb3VuZBgOIAEoBVIFcm91bmQSIwoLaXNfaW5fZG91YnQYDyABKAhIAVIJaXNJbkRvdWJ0iAEBEh4KCGlzX2FkZGVkGBAgASgISAJSB2lzQWRkZWSIAQESIwoLaXNfY2xlYW5fdXAYESABKAhIA1IJaXNDbGVhblVwiAEBEh0KB2Fycml2YWwYEiABKANIBFIHYXJyaXZhbIgBARIaCgZkdWVfbXMYEyABKANIBVIFZHVlTXOIAQESIAoJd2FpdHNfZm9yGBkgASgJSAZSCHdhaXRzRm9yiAEBEiYKDGNvZGVfdmVyc2lvbhgaIAEoCUgHUgtjb2RlVmVyc2lvbogBARIiCgppc19rZXlsZXNzGBsgASgISAhSCWlzS2V5bGVzc4gBARIZCgVydWxlcxgcIAEoCUgJUgVydWxlc4gBARIoCg1pc19pZGVtcG90ZW50GB0gASgISApSDGlzSWRlbXBvdGVudIgBARIsChBpc191bmRvbmVfYnlfa2V5GB4gASgISAtSDWlzVW5kb25lQnlLZXmIAQESFgoGbG9zZXJzGB8gAygJUgZsb3NlcnMSJwoNaGFzX3Nob3J0X2tleRggIAEoCEgMUgtoYXNTaG9ydEtleYgBARIsCg9mYWlsc191bmhhbmRsZWQYISABKAhIDVIOZmFpbHNVbmhhbmRsZWSIAQESLgoQcHJlZGF0ZXNfdXBncmFkZRgiIAEoCEgOUg9wcmVkYXRlc1VwZ3JhZGWIAQFCCQoHX291dHB1dEIOCgxfaXNfaW5fZG91YnRCCwoJX2lzX2FkZGVkQg4KDF9pc19jbGVhbl91cEIKCghfYXJyaXZhbEIJCgdfZHVlX21zQgwKCl93YWl0c19mb3JCDwoNX2NvZGVfdmVyc2lvbkINCgtfaXNfa2V5bGVzc0IICgZfcnVsZXNCEAoOX2lzX2lkZW1wb3RlbnRCEwoRX2lzX3VuZG9uZV9ieV9rZXlCEAoOX2hhc19zaG9ydF9rZXlCEgoQX2ZhaWxzX3VuaGFuZGxlZEITChFfcHJlZGF0ZXNfdXBncmFkZSLVAwoNTmV3U3RlcFJlY29yZBIsCgZyZWNvcmQYASABKAsyFC5iYXRvbi52MS5TdGVwUmVjb3JkUgZyZWNvcmQSHQoHcmVxdWVzdBgCIAEoDEgAUgdyZXF1ZXN0iAEBEiMKDWZpbGxzX3NlY3JldHMYAyABKAhSDGZpbGxzU2VjcmV0cxI0CghyZXR1cm5lZBgEIAMoCzIYLmJhdG9uLnYxLlJldHVybmVkU2lnbmFsUghyZXR1cm5lZBIsCg9pZGVtcG90ZW5jeV9rZXkYBSABKAlIAVIOaWRlbXBvdGVuY3lLZXmIAQESHQoHd2FybmluZxgGIAEoCUgCUgd3YXJuaW5niAEBEhsKBmxpbWl0cxgLIAEoCUgDUgZsaW1pdHOIAQESNgoHcmVsZWFzZRgMIAEoCzIXLmJhdG9uLnYxLlBlcm1pdFJlbGVhc2VIBFIHcmVsZWFzZYgBARImCgxzcGFyZXNfYmVndW4YDSABKAhIBVILc3BhcmVzQmVndW6IAQFCCgoIX3JlcXVlc3RCEgoQX2lkZW1wb3RlbmN5X2tleUIKCghfd2FybmluZ0IJCgdfbGltaXRzQgoKCF9yZWxlYXNlQg8KDV9zcGFyZXNfYmVndW4iLAoNUGVybWl0UmVsZWFzZRIbCgljbG9zZXNfbXMYASABKANSCGNsb3Nlc01zImkKDlJldHVybmVkU2lnbmFsEhIKBG5hbWUYASABKAlSBG5hbWUSGAoHcGF5bG9hZBgCIAEoDFIHcGF5bG9hZBIdCgdhcnJpdmFsGAMgASgDSABSB2Fycml2YWyIAQFCCgoIX2Fycml2YWwigQEKC0NoZWNrcG9pbnRzEjYKC2NoZWNrcG9pbnRzGAEgAygLMhQuYmF0b24udjEuQ2hlY2twb2ludFILY2hlY2twb2ludHMSLgoHd2FrZV91cBgCIAEoCzIQLmJhdG9uLnYxLldha2VVcEgAUgZ3YWtlVXCIAQFCCgoIX3dha2VfdXAiVQoGV2FrZVVwEhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSFQoGam9iX2lkGAIgASgJUgVqb2JJZBIdCgphd2FpdGVkX21zGAMgASgFUglhd2FpdGVkTXMikgIKCkNoZWNrcG9pbnQSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhoKCHJldmlzaW9uGAMgASgFUghyZXZpc2lvbhIxCgdyZWNvcmRzGAQgAygLMhcuYmF0b24udjEuTmV3U3RlcFJlY29yZFIHcmVjb3JkcxIkCgthd2FpdHNfY2FsbBgFIAEoCEgAUgphd2FpdHNDYWxsiAEBEj0KDHBsYW5fcmVxdWVzdBgGIAEoCzIVLmJhdG9uLnYxLlBsYW5SZXF1ZXN0SAFSC3BsYW5SZXF1ZXN0iAEBQg4KDF9hd2FpdHNfY2FsbEIPCg1fcGxhbl9yZXF1ZXN0IkgKC1BsYW5SZXF1ZXN0EhcKB2lzX2tlcHQYASABKAhSBmlzS2VwdBIXCgR1bmRvGAIgASgJSABSBHVuZG+IAQFCBwoFX3VuZG8iQgoLUGxhbm5lZFVuZG8SEgoEc3RlcBgBIAEoCVIEc3RlcBIfCgtpc19yZWNvdmVyeRgCIAEoCFIKaXNSZWNvdmVyeSI9Cg5DaGVja3BvaW50QWNrcxIrCgRhY2tzGAEgAygLMhcuYmF0b24udjEuQ2hlY2twb2ludEFja1IEYWNrcyKGAgoNQ2hlY2twb2ludEFjaxIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSGQoIaXNfc3RhbGUYAyABKAhSB2lzU3RhbGUSGgoIcmV2aXNpb24YBCABKAVSCHJldmlzaW9uEi4KB3JlY29yZHMYBSADKAsyFC5iYXRvbi52MS5TdGVwUmVjb3JkUgdyZWNvcmRzEhkKCGhhc19tb3JlGAYgASgIUgdoYXNNb3JlEhcKB2lzX2hlbGQYByABKAhSBmlzSGVsZBIpCgRwbGFuGAggAygLMhUuYmF0b24udjEuUGxhbm5lZFVuZG9SBHBsYW5CJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCokHChRiYXRvbi92MS9saW1pdC5wcm90bxIIYmF0b24udjEaH2dvb2dsZS9wcm90b2J1Zi90aW1lc3RhbXAucHJvdG8iiwQKCEpvYkxpbWl0EhIKBG5hbWUYASABKAlSBG5hbWUSFAoFcXVldWUYAiABKAlSBXF1ZXVlEhIKBHRhc2sYAyABKAlSBHRhc2sSEAoDa2V5GAQgASgJUgNrZXkSGQoFY291bnQYBSABKAVIAFIFY291bnSIAQESGAoHcGVybWl0cxgGIAEoCVIHcGVybWl0cxI5Cgp1cGRhdGVkX2F0GAcgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJdXBkYXRlZEF0EiYKBGtleXMYCCADKAsyEi5iYXRvbi52MS5MaW1pdEtleVIEa2V5cxIlCgRyYXRlGAkgASgLMhEuYmF0b24udjEuSm9iUmF0ZVIEcmF0ZRIWCgZ3ZWlnaHQYCiABKAlSBndlaWdodBIbCgl3aGVuX2Z1bGwYCyABKAlSCHdoZW5GdWxsEh0KB29yZGVyZWQYDCABKAhIAVIHb3JkZXJlZIgBARIgCgl3aGVuX2RlYWQYDSABKAlIAlIId2hlbkRlYWSIAQESGwoGY291bnRzGA4gASgJSANSBmNvdW50c4gBARIgCglzaGFyZWRfYXMYDyABKAlIBFIIc2hhcmVkQXOIAQFCCAoGX2NvdW50QgoKCF9vcmRlcmVkQgwKCl93aGVuX2RlYWRCCQoHX2NvdW50c0IMCgpfc2hhcmVkX2FzInwKB0pvYlJhdGUSFAoFY291bnQYASABKAVSBWNvdW50EhUKBnBlcl9tcxgCIAEoA1IFcGVyTXMSGQoFYnVyc3QYAyABKAVIAFIFYnVyc3SIAQESHwoLaXNfd2luZG93ZWQYBCABKAhSCmlzV2luZG93ZWRCCAoGX2J1cnN0IosBCghMaW1pdEtleRIQCgNrZXkYASABKAlSA2tleRIVCgZpbl91c2UYAiABKAVSBWluVXNlEiMKDXdhaXRpbmdfY291bnQYAyABKAVSDHdhaXRpbmdDb3VudBIiCgpibG9ja2VkX2J5GAQgASgJSABSCWJsb2NrZWRCeYgBAUINCgtfYmxvY2tlZF9ieUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMK7A0KF2JhdG9uL3YxL3NjaGVkdWxlLnByb3RvEghiYXRvbi52MRoSYmF0b24vdjEvam9iLnByb3RvIt8DCgxTY2hlZHVsZVJ1bGUSEgoEY3JvbhgBIAMoCVIEY3JvbhIYCgdkaWFsZWN0GAIgASgJUgdkaWFsZWN0EjAKBWV2ZXJ5GAMgASgLMhouYmF0b24udjEuU2NoZWR1bGVJbnRlcnZhbFIFZXZlcnkSDgoCYXQYBCADKAlSAmF0EhsKCXRpbWVfem9uZRgFIAEoCVIIdGltZVpvbmUSIwoNc2tpcHBlZF90aW1lcxgGIAEoCVIMc2tpcHBlZFRpbWVzEiMKDWRvdWJsZWRfdGltZXMYByABKAlSDGRvdWJsZWRUaW1lcxI1CgljYWxlbmRhcnMYCCABKAsyFy5iYXRvbi52MS5SdWxlQ2FsZW5kYXJzUgljYWxlbmRhcnMSGQoIc3RhcnRfYXQYCSABKAlSB3N0YXJ0QXQSFQoGZW5kX2F0GAogASgJUgVlbmRBdBIiCgp0aWNrX2NvdW50GAsgASgFSABSCXRpY2tDb3VudIgBARIgCglzcHJlYWRfbXMYDCABKANIAVIIc3ByZWFkTXOIAQESLAoGY3VzdG9tGA0gASgLMhQuYmF0b24udjEuQ3VzdG9tUnVsZVIGY3VzdG9tQg0KC190aWNrX2NvdW50QgwKCl9zcHJlYWRfbXMiOgoKQ3VzdG9tUnVsZRISCgRraW5kGAEgASgJUgRraW5kEhgKB29wdGlvbnMYAiABKAlSB29wdGlvbnMiUAoQU2NoZWR1bGVJbnRlcnZhbBIfCgtpbnRlcnZhbF9tcxgBIAEoA1IKaW50ZXJ2YWxNcxIbCglhbmNob3JfYXQYAiABKAlSCGFuY2hvckF0InAKDVJ1bGVDYWxlbmRhcnMSGwoJbGVhdmVfb3V0GAEgAygJUghsZWF2ZU91dBISCgRrZWVwGAIgAygJUgRrZWVwEi4KFGlzX21vdmVkX3RvX25leHRfZGF5GAMgASgIUhBpc01vdmVkVG9OZXh0RGF5IvYBCg5TY2hlZHVsZVBvbGljeRIYCgdvdmVybGFwGAEgASgJUgdvdmVybGFwEhkKCGNhdGNoX3VwGAIgASgJUgdjYXRjaFVwEjAKEmNhdGNoX3VwX3dpbmRvd19tcxgDIAEoA0gAUg9jYXRjaFVwV2luZG93TXOIAQESNQoUcGF1c2VfYWZ0ZXJfZmFpbHVyZXMYBCABKAVIAVIScGF1c2VBZnRlckZhaWx1cmVziAEBEhYKBm5vdGlmeRgFIAMoCVIGbm90aWZ5QhUKE19jYXRjaF91cF93aW5kb3dfbXNCFwoVX3BhdXNlX2FmdGVyX2ZhaWx1cmVzIpcCCgxTY2hlZHVsZVNwZWMSEgoEbmFtZRgBIAEoCVIEbmFtZRIgCgtkZXNjcmlwdGlvbhgCIAEoCVILZGVzY3JpcHRpb24SKgoEcnVsZRgDIAEoCzIWLmJhdG9uLnYxLlNjaGVkdWxlUnVsZVIEcnVsZRIwCgZwb2xpY3kYBCABKAsyGC5iYXRvbi52MS5TY2hlZHVsZVBvbGljeVIGcG9saWN5EiMKA2pvYhgFIAEoCzIRLmJhdG9uLnYxLkpvYlNwZWNSA2pvYhI1ChRyZXF1aXJlc192YWxpZF9pbnB1dBgGIAEoCEgAUhJyZXF1aXJlc1ZhbGlkSW5wdXSIAQFCFwoVX3JlcXVpcmVzX3ZhbGlkX2lucHV0Ip4BChVBcHBseVNjaGVkdWxlc1JlcXVlc3QSFgoGc291cmNlGAEgASgJUgZzb3VyY2USGAoHdmVyc2lvbhgCIAEoCVIHdmVyc2lvbhI0CglzY2hlZHVsZXMYAyADKAsyFi5iYXRvbi52MS5TY2hlZHVsZVNwZWNSCXNjaGVkdWxlcxIdCgppc19wcnVuaW5nGAQgASgIUglpc1BydW5pbmciUQoWQXBwbHlTY2hlZHVsZXNSZXNwb25zZRI3CglzY2hlZHVsZXMYASADKAsyGS5iYXRvbi52MS5BcHBsaWVkU2NoZWR1bGVSCXNjaGVkdWxlcyI9Cg9BcHBsaWVkU2NoZWR1bGUSEgoEbmFtZRgBIAEoCVIEbmFtZRIWCgZyZXN1bHQYAiABKAlSBnJlc3VsdDJdCg9TY2hlZHVsZVNlcnZpY2USSgoFQXBwbHkSHy5iYXRvbi52MS5BcHBseVNjaGVkdWxlc1JlcXVlc3QaIC5iYXRvbi52MS5BcHBseVNjaGVkdWxlc1Jlc3BvbnNlQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwqzBAoVYmF0b24vdjEvc3RyZWFtLnByb3RvEghiYXRvbi52MRoSYmF0b24vdjEvam9iLnByb3RvIkEKDVN0cmVhbUFwcGVuZHMSMAoHYXBwZW5kcxgBIAMoCzIWLmJhdG9uLnYxLlN0cmVhbUFwcGVuZFIHYXBwZW5kcyLlAQoMU3RyZWFtQXBwZW5kEhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIWCgZ3cml0ZXIYAyABKANSBndyaXRlchIaCghzZXF1ZW5jZRgEIAEoBVIIc2VxdWVuY2USEgoEc3RlcBgFIAEoCVIEc3RlcBIWCgZzdHJlYW0YBiABKAlSBnN0cmVhbRIWCgZjaHVua3MYByADKAxSBmNodW5rcxIfCghwcm9ncmVzcxgIIAEoDEgAUghwcm9ncmVzc4gBAUILCglfcHJvZ3Jlc3MiNQoKU3RyZWFtQWNrcxInCgRhY2tzGAEgAygLMhMuYmF0b24udjEuU3RyZWFtQWNrUgRhY2tzImwKCVN0cmVhbUFjaxIWCgZ3cml0ZXIYASABKANSBndyaXRlchIZCghpc19zdGFsZRgCIAEoCFIHaXNTdGFsZRIsCgdyZWZ1c2FsGAMgASgLMhIuYmF0b24udjEuSm9iRXJyb3JSB3JlZnVzYWxCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCqhPChViYXRvbi92MS93b3JrZXIucHJvdG8SCGJhdG9uLnYxGhhiYXRvbi92MS9hcHBfZXZlbnQucHJvdG8aF2JhdG9uL3YxL2Z1bmN0aW9uLnByb3RvGhJiYXRvbi92MS9qb2IucHJvdG8aFGJhdG9uL3YxL2xpbWl0LnByb3RvGhdiYXRvbi92MS9zY2hlZHVsZS5wcm90bxoVYmF0b24vdjEvc3RyZWFtLnByb3RvGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIpgECg1Xb3JrZXJNZXNzYWdlEicKBWhlbGxvGAEgASgLMg8uYmF0b24udjEuSGVsbG9IAFIFaGVsbG8SMAoIb3V0Y29tZXMYAiABKAsyEi5iYXRvbi52MS5PdXRjb21lc0gAUghvdXRjb21lcxI3Cghwcm9ncmVzcxgDIAEoCzIZLmJhdG9uLnYxLlByb2dyZXNzUmVwb3J0c0gAUghwcm9ncmVzcxIoCgRsb2dzGAQgASgLMhIuYmF0b24udjEuTG9nQmF0Y2hIAFIEbG9ncxIzCgloZWFydGJlYXQYBSABKAsyEy5iYXRvbi52MS5IZWFydGJlYXRIAFIJaGVhcnRiZWF0EicKBWRyYWluGAYgASgLMg8uYmF0b24udjEuRHJhaW5IAFIFZHJhaW4SOQoLY2hlY2twb2ludHMYByABKAsyFS5iYXRvbi52MS5DaGVja3BvaW50c0gAUgtjaGVja3BvaW50cxJACg5zdHJlYW1fYXBwZW5kcxgJIAEoCzIXLmJhdG9uLnYxLlN0cmVhbUFwcGVuZHNIAFINc3RyZWFtQXBwZW5kcxIwCghkZWFkbGluZRgKIAEoCzISLmJhdG9uLnYxLkRlYWRsaW5lSABSCGRlYWRsaW5lEiIKCmxlbnRfc2xvdHMYCCABKAVIAVIJbGVudFNsb3RziAEBQgkKB21lc3NhZ2VCDQoLX2xlbnRfc2xvdHMi9AMKDVNlcnZlck1lc3NhZ2USLQoHd2VsY29tZRgBIAEoCzIRLmJhdG9uLnYxLldlbGNvbWVIAFIHd2VsY29tZRIqCgRqb2JzGAIgASgLMhQuYmF0b24udjEuTGVhc2VkSm9ic0gAUgRqb2JzEjoKDG91dGNvbWVzX2FjaxgDIAEoCzIVLmJhdG9uLnYxLk91dGNvbWVzQWNrSABSC291dGNvbWVzQWNrEiwKBHN0b3AYBCABKAsyFi5iYXRvbi52MS5TdG9wQXR0ZW1wdHNIAFIEc3RvcBI9Cg1oZWFydGJlYXRfYWNrGAUgASgLMhYuYmF0b24udjEuSGVhcnRiZWF0QWNrSABSDGhlYXJ0YmVhdEFjaxItCgdnb29kYnllGAYgASgLMhEuYmF0b24udjEuR29vZGJ5ZUgAUgdnb29kYnllEicKBWRyYWluGAcgASgLMg8uYmF0b24udjEuRHJhaW5IAFIFZHJhaW4SQwoPY2hlY2twb2ludF9hY2tzGAggASgLMhguYmF0b24udjEuQ2hlY2twb2ludEFja3NIAFIOY2hlY2twb2ludEFja3MSNwoLc3RyZWFtX2Fja3MYCSABKAsyFC5iYXRvbi52MS5TdHJlYW1BY2tzSABSCnN0cmVhbUFja3NCCQoHbWVzc2FnZSI9CgpBdHRlbXB0UmVmEhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdCJxCgtIZWxkQXR0ZW1wdBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSIgoKcnVubmluZ19tcxgDIAEoA0gAUglydW5uaW5nTXOIAQFCDQoLX3J1bm5pbmdfbXMi7AcKBUhlbGxvEhsKCXdvcmtlcl9pZBgBIAEoCVIId29ya2VySWQSEgoEbmFtZRgCIAEoCVIEbmFtZRIuCgV0YXNrcxgDIAMoCzIYLmJhdG9uLnYxLlRhc2tEZWZpbml0aW9uUgV0YXNrcxIWCgZxdWV1ZXMYBCADKAlSBnF1ZXVlcxIUCgVzbG90cxgFIAEoBVIFc2xvdHMSGgoIcHJlZmV0Y2gYBiABKAVSCHByZWZldGNoEjMKBmxhYmVscxgHIAMoCzIbLmJhdG9uLnYxLkhlbGxvLkxhYmVsc0VudHJ5UgZsYWJlbHMSEgoEaG9zdBgIIAEoCVIEaG9zdBIQCgNwaWQYCSABKAVSA3BpZBIQCgNzZGsYCiABKAlSA3NkaxIZCghsZWFzZV9tcxgLIAEoA1IHbGVhc2VNcxIpCgRoZWxkGAwgAygLMhUuYmF0b24udjEuSGVsZEF0dGVtcHRSBGhlbGQSHgoKY29ubmVjdGlvbhgNIAEoBVIKY29ubmVjdGlvbhJPChJhdXRvbWF0aWNfcHJlZmV0Y2gYDiABKAsyGy5iYXRvbi52MS5BdXRvbWF0aWNQcmVmZXRjaEgAUhFhdXRvbWF0aWNQcmVmZXRjaIgBARJGCg1jb2RlX3ZlcnNpb25zGA8gAygLMiEuYmF0b24udjEuSGVsbG8uQ29kZVZlcnNpb25zRW50cnlSDGNvZGVWZXJzaW9ucxIkCgtrbm93c19ydWxlcxgQIAEoCEgBUgprbm93c1J1bGVziAEBEjQKB3NvdXJjZXMYESABKAsyFS5iYXRvbi52MS5UYXNrU291cmNlc0gCUgdzb3VyY2VziAEBEjAKEWtlZXBzX2RlZmluaXRpb25zGBIgASgISANSEGtlZXBzRGVmaW5pdGlvbnOIAQESMwoIbWFuaWZlc3QYEyABKAsyEi5iYXRvbi52MS5NYW5pZmVzdEgEUghtYW5pZmVzdIgBARImCgxoYXNfZGVhZGxpbmUYFCABKAhIBVILaGFzRGVhZGxpbmWIAQEaOQoLTGFiZWxzRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ARo/ChFDb2RlVmVyc2lvbnNFbnRyeRIQCgNrZXkYASABKAlSA2tleRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWU6AjgBQhUKE19hdXRvbWF0aWNfcHJlZmV0Y2hCDgoMX2tub3dzX3J1bGVzQgoKCF9zb3VyY2VzQhQKEl9rZWVwc19kZWZpbml0aW9uc0ILCglfbWFuaWZlc3RCDwoNX2hhc19kZWFkbGluZSJDCghEZWFkbGluZRImCgxyZW1haW5pbmdfbXMYASABKANIAFILcmVtYWluaW5nTXOIAQFCDwoNX3JlbWFpbmluZ19tcyLDBAoITWFuaWZlc3QSFgoGc291cmNlGAEgASgJUgZzb3VyY2USGAoHdmVyc2lvbhgCIAEoCVIHdmVyc2lvbhIhCgxjb2RlX3ZlcnNpb24YAyABKAlSC2NvZGVWZXJzaW9uEjgKCXdvcmtmbG93cxgEIAMoCzIaLmJhdG9uLnYxLk1hbmlmZXN0V29ya2Zsb3dSCXdvcmtmbG93cxJDCg1zdWJzY3JpcHRpb25zGAUgAygLMh0uYmF0b24udjEuQXBwU3Vic2NyaXB0aW9uU3BlY1INc3Vic2NyaXB0aW9ucxI0CglzY2hlZHVsZXMYBiADKAsyFi5iYXRvbi52MS5TY2hlZHVsZVNwZWNSCXNjaGVkdWxlcxIWCgZwcnVuZXMYByADKAlSBnBydW5lcxIsCg9kYXRhYmFzZV9zY2hlbWEYCCABKAlIAFIOZGF0YWJhc2VTY2hlbWGIAQESLQoQcmVzdGFydF9ncmFjZV9tcxgJIAEoBUgBUg5yZXN0YXJ0R3JhY2VNc4gBARIzChNwcm90ZWN0c19vbGRlcl93b3JrGAogASgISAJSEXByb3RlY3RzT2xkZXJXb3JriAEBEi0KEHN0b3BzX2lmX3JlZnVzZWQYCyABKAhIA1IOc3RvcHNJZlJlZnVzZWSIAQFCEgoQX2RhdGFiYXNlX3NjaGVtYUITChFfcmVzdGFydF9ncmFjZV9tc0IWChRfcHJvdGVjdHNfb2xkZXJfd29ya0ITChFfc3RvcHNfaWZfcmVmdXNlZCJrChBNYW5pZmVzdFdvcmtmbG93EhIKBG5hbWUYASABKAlSBG5hbWUSHgoKZGVmaW5pdGlvbhgCIAEoCVIKZGVmaW5pdGlvbhIjCg1yZW1vdmVkX3N0ZXBzGAMgAygJUgxyZW1vdmVkU3RlcHMiZAoMUmVnaXN0cmF0aW9uEjgKCHJlZnVzYWxzGAEgAygLMhwuYmF0b24udjEuRGVjbGFyYXRpb25SZWZ1c2FsUghyZWZ1c2FscxIaCgh3YXJuaW5ncxgCIAMoCVIId2FybmluZ3Mi7QEKEkRlY2xhcmF0aW9uUmVmdXNhbBISCgRraW5kGAEgASgJUgRraW5kEhIKBG5hbWUYAiABKAlSBG5hbWUSGQoFaW5kZXgYAyABKAVIAFIFaW5kZXiIAQESEgoEY29kZRgEIAEoCVIEY29kZRIYCgdtZXNzYWdlGAUgASgJUgdtZXNzYWdlEhkKBWZpZWxkGAYgASgJSAFSBWZpZWxkiAEBEiYKDGlzX3VwZ3JhZGluZxgHIAEoCEgCUgtpc1VwZ3JhZGluZ4gBAUIICgZfaW5kZXhCCAoGX2ZpZWxkQg8KDV9pc191cGdyYWRpbmcipwEKC1Rhc2tTb3VyY2VzEjoKB2J5X3Rhc2sYASADKAsyIS5iYXRvbi52MS5UYXNrU291cmNlcy5CeVRhc2tFbnRyeVIGYnlUYXNrEiEKDGlzX3RlbnRhdGl2ZRgCIAEoCFILaXNUZW50YXRpdmUaOQoLQnlUYXNrRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ASI9ChFBdXRvbWF0aWNQcmVmZXRjaBIoCgRsb3N0GAEgAygLMhQuYmF0b24udjEuQXR0ZW1wdFJlZlIEbG9zdCLOCAoOVGFza0RlZmluaXRpb24SEgoEbmFtZRgBIAEoCVIEbmFtZRIgCgtkZXNjcmlwdGlvbhgCIAEoCVILZGVzY3JpcHRpb24SJgoMbWF4X2F0dGVtcHRzGAMgASgFSABSC21heEF0dGVtcHRziAEBEisKBXJldHJ5GAQgASgLMhUuYmF0b24udjEuUmV0cnlQb2xpY3lSBXJldHJ5EjEKEmF0dGVtcHRfdGltZW91dF9tcxgFIAEoA0gBUhBhdHRlbXB0VGltZW91dE1ziAEBEi0KEHF1ZXVlX3RpbWVvdXRfbXMYBiABKANIAlIOcXVldWVUaW1lb3V0TXOIAQESJAoLZGVhZGxpbmVfbXMYByABKANIA1IKZGVhZGxpbmVNc4gBARI1ChRoZWFydGJlYXRfdGltZW91dF9tcxgIIAEoA0gEUhJoZWFydGJlYXRUaW1lb3V0TXOIAQESKwoPY2FuY2VsX2dyYWNlX21zGAkgASgDSAVSDWNhbmNlbEdyYWNlTXOIAQESIQoMaW5wdXRfc2NoZW1hGAogASgMUgtpbnB1dFNjaGVtYRI5Cgp1cGRhdGVkX2F0GAsgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJdXBkYXRlZEF0EhQKBXF1ZXVlGAwgASgJUgVxdWV1ZRIqCgZsaW1pdHMYDiADKAsyEi5iYXRvbi52MS5Kb2JMaW1pdFIGbGltaXRzEhYKBm5vdGlmeRgNIAMoCVIGbm90aWZ5EiUKBXdhbnRzGA8gASgLMg8uYmF0b24udjEuV2FudHNSBXdhbnRzEi4KBWJhdGNoGBAgASgLMhMuYmF0b24udjEuVGFza0JhdGNoSAZSBWJhdGNoiAEBEiMKCmlkZW1wb3RlbnQYESABKAhIB1IKaWRlbXBvdGVudIgBARItChBoYXNfZmFpbHVyZV9ob29rGBIgASgISAhSDmhhc0ZhaWx1cmVIb29riAEBEiYKDHJldGVudGlvbl9tcxgTIAEoA0gJUgtyZXRlbnRpb25Nc4gBARIvChFkZWFkX3JldGVudGlvbl9tcxgUIAEoA0gKUg9kZWFkUmV0ZW50aW9uTXOIAQESKAoNY2xlYXJzX2xpbWl0cxgVIAEoCEgLUgxjbGVhcnNMaW1pdHOIAQFCDwoNX21heF9hdHRlbXB0c0IVChNfYXR0ZW1wdF90aW1lb3V0X21zQhMKEV9xdWV1ZV90aW1lb3V0X21zQg4KDF9kZWFkbGluZV9tc0IXChVfaGVhcnRiZWF0X3RpbWVvdXRfbXNCEgoQX2NhbmNlbF9ncmFjZV9tc0IICgZfYmF0Y2hCDQoLX2lkZW1wb3RlbnRCEwoRX2hhc19mYWlsdXJlX2hvb2tCDwoNX3JldGVudGlvbl9tc0IUChJfZGVhZF9yZXRlbnRpb25fbXNCEAoOX2NsZWFyc19saW1pdHMiVwoJVGFza0JhdGNoEhIKBHNpemUYASABKAVSBHNpemUSFwoHd2FpdF9tcxgCIAEoBVIGd2FpdE1zEhUKA2tleRgDIAEoCUgAUgNrZXmIAQFCBgoEX2tleSL8BAoHV2VsY29tZRIWCgZzZXJ2ZXIYASABKAlSBnNlcnZlchIZCghsZWFzZV9tcxgCIAEoA1IHbGVhc2VNcxIyChVoZWFydGJlYXRfaW50ZXJ2YWxfbXMYAyABKANSE2hlYXJ0YmVhdEludGVydmFsTXMSKgoFc3RhbGUYBCADKAsyFC5iYXRvbi52MS5BdHRlbXB0UmVmUgVzdGFsZRIqChFtZXNzYWdlX2J5dGVzX21heBgFIAEoA1IPbWVzc2FnZUJ5dGVzTWF4EioKEXBheWxvYWRfYnl0ZXNfbWF4GAYgASgDUg9wYXlsb2FkQnl0ZXNNYXgSOwoaaWRsZV9oZWFydGJlYXRfaW50ZXJ2YWxfbXMYByABKANSF2lkbGVIZWFydGJlYXRJbnRlcnZhbE1zEh8KCGZlYXR1cmVzGAggASgJSABSCGZlYXR1cmVziAEBEisKD3ZhbHVlX2J5dGVzX21heBgMIAEoBUgBUg12YWx1ZUJ5dGVzTWF4iAEBEi0KEGRlZmF1bHRfbGVhc2VfbXMYDSABKAVIAlIOZGVmYXVsdExlYXNlTXOIAQESNgoJbmFtZXNha2VzGA4gASgLMhMuYmF0b24udjEuTmFtZXNha2VzSANSCW5hbWVzYWtlc4gBARI/CgxyZWdpc3RyYXRpb24YDyABKAsyFi5iYXRvbi52MS5SZWdpc3RyYXRpb25IBFIMcmVnaXN0cmF0aW9uiAEBQgsKCV9mZWF0dXJlc0ISChBfdmFsdWVfYnl0ZXNfbWF4QhMKEV9kZWZhdWx0X2xlYXNlX21zQgwKCl9uYW1lc2FrZXNCDwoNX3JlZ2lzdHJhdGlvbiI9CglOYW1lc2FrZXMSMAoJbmFtZXNha2VzGAEgAygLMhIuYmF0b24udjEuTmFtZXNha2VSCW5hbWVzYWtlcyJmCghOYW1lc2FrZRISCgR0YXNrGAEgASgJUgR0YXNrEhYKBnNvdXJjZRgCIAEoCVIGc291cmNlEhYKBndvcmtlchgDIAEoCVIGd29ya2VyEhYKBnF1ZXVlcxgEIAMoCVIGcXVldWVzIjUKCkxlYXNlZEpvYnMSJwoEam9icxgBIAMoCzITLmJhdG9uLnYxLkxlYXNlZEpvYlIEam9icyKnCQoJTGVhc2VkSm9iEhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBISCgR0YXNrGAMgASgJUgR0YXNrEhQKBXF1ZXVlGAQgASgJUgVxdWV1ZRIUCgVpbnB1dBgFIAEoDFIFaW5wdXQSLAoSaW5wdXRfY29udGVudF90eXBlGAYgASgJUhBpbnB1dENvbnRlbnRUeXBlEhoKCHByaW9yaXR5GAcgASgFUghwcmlvcml0eRIhCgxtYXhfYXR0ZW1wdHMYCCABKAVSC21heEF0dGVtcHRzEiMKDWZhaWx1cmVfY291bnQYCSABKAVSDGZhaWx1cmVDb3VudBI5CgpjcmVhdGVkX2F0GAogASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJY3JlYXRlZEF0EhIKBHRhZ3MYCyADKAlSBHRhZ3MSIQoMdHJhY2VfcGFyZW50GAwgASgJUgt0cmFjZVBhcmVudBIuCgdzZWNyZXRzGA0gASgLMhQuYmF0b24udjEuSm9iU2VjcmV0c1IHc2VjcmV0cxIUCgVzbG90cxgOIAEoBVIFc2xvdHMSLQoQcmVzdWx0X2J5dGVzX21heBgPIAEoBUgAUg5yZXN1bHRCeXRlc01heIgBARIaCgZydW5faWQYECABKAlIAVIFcnVuSWSIAQESLAoPaWRlbXBvdGVuY3lfa2V5GBEgASgJSAJSDmlkZW1wb3RlbmN5S2V5iAEBEiQKC2hhc19zdHJlYW1zGBIgASgISANSCmhhc1N0cmVhbXOIAQESHgoIYmF0Y2hfaWQYEyABKAlIBFIHYmF0Y2hJZIgBARIrCg9sYWNrc19iYXRjaF9rZXkYFCABKAhIBVINbGFja3NCYXRjaEtleYgBARIqCg9pc19hdF9tb3N0X29uY2UYFSABKAhIBlIMaXNBdE1vc3RPbmNliAEBEiYKDGZvbGxvd3NfaXRlbRgWIAEoCEgHUgtmb2xsb3dzSXRlbYgBARIiCgp0aW1lb3V0X21zGBcgASgDSAhSCXRpbWVvdXRNc4gBARIzCgdmYWlsdXJlGBggASgLMhQuYmF0b24udjEuSm9iRmFpbHVyZUgJUgdmYWlsdXJliAEBEi4KEHByZWRhdGVzX3VwZ3JhZGUYGSABKAhIClIPcHJlZGF0ZXNVcGdyYWRliAEBEhsKBnNlcmlhbBgaIAEoA0gLUgZzZXJpYWyIAQESJAoLZGVhZGxpbmVfbXMYGyABKANIDFIKZGVhZGxpbmVNc4gBAUITChFfcmVzdWx0X2J5dGVzX21heEIJCgdfcnVuX2lkQhIKEF9pZGVtcG90ZW5jeV9rZXlCDgoMX2hhc19zdHJlYW1zQgsKCV9iYXRjaF9pZEISChBfbGFja3NfYmF0Y2hfa2V5QhIKEF9pc19hdF9tb3N0X29uY2VCDwoNX2ZvbGxvd3NfaXRlbUINCgtfdGltZW91dF9tc0IKCghfZmFpbHVyZUITChFfcHJlZGF0ZXNfdXBncmFkZUIJCgdfc2VyaWFsQg4KDF9kZWFkbGluZV9tcyKSAQoKSm9iRmFpbHVyZRIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSEgoEY29kZRgDIAEoCVIEY29kZRIYCgdtZXNzYWdlGAQgASgJUgdtZXNzYWdlEhoKBnJ1bl9pZBgFIAEoCUgAUgVydW5JZIgBAUIJCgdfcnVuX2lkIjsKCkpvYlNlY3JldHMSLQoHc2VjcmV0cxgBIAMoCzITLmJhdG9uLnYxLkpvYlNlY3JldFIHc2VjcmV0cyI1CglKb2JTZWNyZXQSEgoEbmFtZRgBIAEoCVIEbmFtZRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWUiVQoIT3V0Y29tZXMSGgoIc2VxdWVuY2UYASABKANSCHNlcXVlbmNlEi0KCG91dGNvbWVzGAIgAygLMhEuYmF0b24udjEuT3V0Y29tZVIIb3V0Y29tZXMi6gMKB091dGNvbWUSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhIKBGtpbmQYAyABKAlSBGtpbmQSGwoGcmVzdWx0GAQgASgMSABSBnJlc3VsdIgBARIoCgVlcnJvchgFIAEoCzISLmJhdG9uLnYxLkpvYkVycm9yUgVlcnJvchIeCghkZWxheV9tcxgGIAEoA0gBUgdkZWxheU1ziAEBEh8KC2R1cmF0aW9uX21zGAcgASgDUgpkdXJhdGlvbk1zEiMKDWNsb3Nlc19saW1pdHMYCCABKAhSDGNsb3Nlc0xpbWl0cxImCgxpc191bnN0YXJ0ZWQYCSABKAhIAlILaXNVbnN0YXJ0ZWSIAQESIwoLaXNfaW5fZG91YnQYCiABKAhIA1IJaXNJbkRvdWJ0iAEBEiAKCWlzX3NoYXJlZBgLIAEoCEgEUghpc1NoYXJlZIgBARImCgxpc19hYmFuZG9uZWQYDCABKAhIBVILaXNBYmFuZG9uZWSIAQFCCQoHX3Jlc3VsdEILCglfZGVsYXlfbXNCDwoNX2lzX3Vuc3RhcnRlZEIOCgxfaXNfaW5fZG91YnRCDAoKX2lzX3NoYXJlZEIPCg1faXNfYWJhbmRvbmVkIpEBCgtPdXRjb21lc0FjaxIaCghzZXF1ZW5jZRgBIAEoA1IIc2VxdWVuY2USKgoFc3RhbGUYAiADKAsyFC5iYXRvbi52MS5BdHRlbXB0UmVmUgVzdGFsZRIoCg1lYXJsaWVyX2NvdW50GAMgASgFSABSDGVhcmxpZXJDb3VudIgBAUIQCg5fZWFybGllcl9jb3VudCJFCg9Qcm9ncmVzc1JlcG9ydHMSMgoHcmVwb3J0cxgBIAMoCzIYLmJhdG9uLnYxLlByb2dyZXNzUmVwb3J0UgdyZXBvcnRzItsBCg5Qcm9ncmVzc1JlcG9ydBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSGQoFdmFsdWUYAyABKAxIAFIFdmFsdWWIAQESLAoPaXNfdHJhbnNmZXJyaW5nGAQgASgISAFSDmlzVHJhbnNmZXJyaW5niAEBEiIKCmlzX292ZXJkdWUYBSABKAhIAlIJaXNPdmVyZHVliAEBQggKBl92YWx1ZUISChBfaXNfdHJhbnNmZXJyaW5nQg0KC19pc19vdmVyZHVlIjgKCExvZ0JhdGNoEiwKB2VudHJpZXMYASADKAsyEi5iYXRvbi52MS5Mb2dFbnRyeVIHZW50cmllcyKvAQoITG9nRW50cnkSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EioKAmF0GAMgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFICYXQSFAoFbGV2ZWwYBCABKAlSBWxldmVsEhgKB21lc3NhZ2UYBSABKAlSB21lc3NhZ2USFgoGZmllbGRzGAYgASgMUgZmaWVsZHMiWgoJSGVhcnRiZWF0EhoKCHNlcXVlbmNlGAEgASgDUghzZXF1ZW5jZRIiCgpibG9ja2VkX21zGAIgASgDSABSCWJsb2NrZWRNc4gBAUINCgtfYmxvY2tlZF9tcyJFCgxIZWFydGJlYXRBY2sSGgoIc2VxdWVuY2UYASABKANSCHNlcXVlbmNlEhkKCGxlYXNlX21zGAIgASgDUgdsZWFzZU1zIr4BChFSZW5ld0xlYXNlUmVxdWVzdBIbCgl3b3JrZXJfaWQYASABKAlSCHdvcmtlcklkEhkKCGxlYXNlX21zGAIgASgDUgdsZWFzZU1zEiIKCmJsb2NrZWRfbXMYAyABKANIAFIJYmxvY2tlZE1ziAEBEjMKBnNlYWxlZBgEIAEoCzIWLmJhdG9uLnYxLlNlYWxlZFN0cmVhbUgBUgZzZWFsZWSIAQFCDQoLX2Jsb2NrZWRfbXNCCQoHX3NlYWxlZCJRCgxTZWFsZWRTdHJlYW0SHgoKY29ubmVjdGlvbhgBIAEoBVIKY29ubmVjdGlvbhIhCgxiZWd1bl9zZXJpYWwYAiABKANSC2JlZ3VuU2VyaWFsIlsKElJlbmV3TGVhc2VSZXNwb25zZRIZCghsZWFzZV9tcxgBIAEoA1IHbGVhc2VNcxIqChFoYXNfb3RoZXJfc2VydmVycxgCIAEoCFIPaGFzT3RoZXJTZXJ2ZXJzIksKGExvYWRKb2JDaGVja3BvaW50UmVxdWVzdBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQiggEKGUxvYWRKb2JDaGVja3BvaW50UmVzcG9uc2USIwoKY2hlY2twb2ludBgBIAEoDEgAUgpjaGVja3BvaW50iAEBEiIKCmtleV9zdWZmaXgYAiABKAlIAVIJa2V5U3VmZml4iAEBQg0KC19jaGVja3BvaW50Qg0KC19rZXlfc3VmZml4IocBChhTYXZlSm9iQ2hlY2twb2ludFJlcXVlc3QSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhoKCHNlcXVlbmNlGAMgASgFUghzZXF1ZW5jZRIeCgpjaGVja3BvaW50GAQgASgMUgpjaGVja3BvaW50IhsKGVNhdmVKb2JDaGVja3BvaW50UmVzcG9uc2UiBwoFRHJhaW4iQQoMU3RvcEF0dGVtcHRzEjEKCGF0dGVtcHRzGAEgAygLMhUuYmF0b24udjEuU3RvcEF0dGVtcHRSCGF0dGVtcHRzIscBCgtTdG9wQXR0ZW1wdBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSFgoGcmVhc29uGAMgASgJUgZyZWFzb24SGQoIZ3JhY2VfbXMYBCABKANSB2dyYWNlTXMSGAoHbWVzc2FnZRgFIAEoCVIHbWVzc2FnZRIoCg1ob2xkc19wZXJtaXRzGAYgASgISABSDGhvbGRzUGVybWl0c4gBAUIQCg5faG9sZHNfcGVybWl0cyIhCgdHb29kYnllEhYKBnJlYXNvbhgBIAEoCVIGcmVhc29uMtUCCg1Xb3JrZXJTZXJ2aWNlEj8KB0Nvbm5lY3QSFy5iYXRvbi52MS5Xb3JrZXJNZXNzYWdlGhcuYmF0b24udjEuU2VydmVyTWVzc2FnZSgBMAESRwoKUmVuZXdMZWFzZRIbLmJhdG9uLnYxLlJlbmV3TGVhc2VSZXF1ZXN0GhwuYmF0b24udjEuUmVuZXdMZWFzZVJlc3BvbnNlElwKEUxvYWRKb2JDaGVja3BvaW50EiIuYmF0b24udjEuTG9hZEpvYkNoZWNrcG9pbnRSZXF1ZXN0GiMuYmF0b24udjEuTG9hZEpvYkNoZWNrcG9pbnRSZXNwb25zZRJcChFTYXZlSm9iQ2hlY2twb2ludBIiLmJhdG9uLnYxLlNhdmVKb2JDaGVja3BvaW50UmVxdWVzdBojLmJhdG9uLnYxLlNhdmVKb2JDaGVja3BvaW50UmVzcG9uc2VCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCogGChRiYXRvbi92MS9hZG1pbi5wcm90bxIIYmF0b24udjEaH2dvb2dsZS9wcm90b2J1Zi90aW1lc3RhbXAucHJvdG8iFAoSTGlzdFNlcnZlcnNSZXF1ZXN0IkEKE0xpc3RTZXJ2ZXJzUmVzcG9uc2USKgoHc2VydmVycxgBIAMoCzIQLmJhdG9uLnYxLlNlcnZlclIHc2VydmVycyLnAwoGU2VydmVyEg4KAmlkGAEgASgJUgJpZBISCgRuYW1lGAIgASgJUgRuYW1lEhgKB3ZlcnNpb24YAyABKAlSB3ZlcnNpb24SOQoKc3RhcnRlZF9hdBgEIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSCXN0YXJ0ZWRBdBI5CgpyZW5ld2VkX2F0GAUgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJcmVuZXdlZEF0EiEKDHdvcmtlcl9jb3VudBgGIAEoBVILd29ya2VyQ291bnQSGQoIaXNfYWxpdmUYByABKAhSB2lzQWxpdmUSEgoEdGVybRgIIAEoA1IEdGVybRIfCgtpc19kcmFpbmluZxgJIAEoCFIKaXNEcmFpbmluZxIhCgxncnBjX2FkZHJlc3MYCiABKAlSC2dycGNBZGRyZXNzEiEKDGh0dHBfYWRkcmVzcxgLIAEoCVILaHR0cEFkZHJlc3MSJAoOY2xvY2tfYWhlYWRfbXMYDCABKANSDGNsb2NrQWhlYWRNcxIdCgppc19kcmFpbmVkGA0gASgIUglpc0RyYWluZWQSKwoRZGVwZW5kZW50X3dvcmtlcnMYDiADKAlSEGRlcGVuZGVudFdvcmtlcnMyVAoNU2VydmVyU2VydmljZRJDCgRMaXN0EhwuYmF0b24udjEuTGlzdFNlcnZlcnNSZXF1ZXN0Gh0uYmF0b24udjEuTGlzdFNlcnZlcnNSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKogcKGWJhdG9uL3YxL2RlcGxveW1lbnQucHJvdG8SCGJhdG9uLnYxGhViYXRvbi92MS93b3JrZXIucHJvdG8iuQEKEURlY2xhcmF0aW9uQ2hhbmdlEhYKBmFjdGlvbhgBIAEoCVIGYWN0aW9uEhIKBGtpbmQYAiABKAlSBGtpbmQSEgoEbmFtZRgDIAEoCVIEbmFtZRIUCgV0aXRsZRgEIAEoCVIFdGl0bGUSLQoGZmllbGRzGAUgAygLMhUuYmF0b24udjEuRmllbGRDaGFuZ2VSBmZpZWxkcxIfCgtmaWVsZF9jb3VudBgGIAEoBVIKZmllbGRDb3VudCJuCgtGaWVsZENoYW5nZRISCgRwYXRoGAEgASgJUgRwYXRoEhsKBmJlZm9yZRgCIAEoCUgAUgZiZWZvcmWIAQESGQoFYWZ0ZXIYAyABKAlIAVIFYWZ0ZXKIAQFCCQoHX2JlZm9yZUIICgZfYWZ0ZXIirgEKFkNoZWNrRGVwbG95bWVudFJlcXVlc3QSOgoLZGVmaW5pdGlvbnMYASADKAsyGC5iYXRvbi52MS5UYXNrRGVmaW5pdGlvblILZGVmaW5pdGlvbnMSMwoIbWFuaWZlc3QYAiABKAsyEi5iYXRvbi52MS5NYW5pZmVzdEgAUghtYW5pZmVzdIgBARIWCgZxdWV1ZXMYAyADKAlSBnF1ZXVlc0ILCglfbWFuaWZlc3QiuwEKD0RlcGxveW1lbnRDaGVjaxI1CgdjaGFuZ2VzGAEgAygLMhsuYmF0b24udjEuRGVjbGFyYXRpb25DaGFuZ2VSB2NoYW5nZXMSIQoMY2hhbmdlX2NvdW50GAIgASgFUgtjaGFuZ2VDb3VudBI0CgdkYW5nZXJzGAMgAygLMhouYmF0b24udjEuRGVwbG95bWVudERhbmdlclIHZGFuZ2VycxIYCgdub3RpY2VzGAQgAygJUgdub3RpY2VzIkAKEERlcGxveW1lbnREYW5nZXISEgoEa2luZBgBIAEoCVIEa2luZBIYCgdtZXNzYWdlGAIgASgJUgdtZXNzYWdlMlkKEURlcGxveW1lbnRTZXJ2aWNlEkQKBUNoZWNrEiAuYmF0b24udjEuQ2hlY2tEZXBsb3ltZW50UmVxdWVzdBoZLmJhdG9uLnYxLkRlcGxveW1lbnRDaGVja0IkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKsQcKFGJhdG9uL3YxL3ZhbHVlLnByb3RvEghiYXRvbi52MSIXChVHZXRWYWx1ZUxpbWl0c1JlcXVlc3QihAEKC1ZhbHVlTGltaXRzEioKEXBheWxvYWRfYnl0ZXNfbWF4GAEgASgFUg9wYXlsb2FkQnl0ZXNNYXgSJgoPdmFsdWVfYnl0ZXNfbWF4GAIgASgFUg12YWx1ZUJ5dGVzTWF4EiEKDGlzX3N1cHBvcnRlZBgDIAEoCFILaXNTdXBwb3J0ZWQidgoTUHV0VmFsdWVQYXJ0UmVxdWVzdBIOCgJpZBgBIAEoCVICaWQSFAoFaW5kZXgYAiABKAVSBWluZGV4EhIKBGRhdGEYAyABKAxSBGRhdGESGgoGam9iX2lkGAQgASgJSABSBWpvYklkiAEBQgkKB19qb2JfaWQiFgoUUHV0VmFsdWVQYXJ0UmVzcG9uc2UiOwoTR2V0VmFsdWVQYXJ0UmVxdWVzdBIOCgJpZBgBIAEoCVICaWQSFAoFaW5kZXgYAiABKAVSBWluZGV4Ih8KCVZhbHVlUGFydBISCgRkYXRhGAEgASgMUgRkYXRhInoKFEdldENoaWxkSW5wdXRSZXF1ZXN0EhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSFQoGam9iX2lkGAIgASgJUgVqb2JJZBISCgRuYW1lGAMgASgJUgRuYW1lEiAKC2NvbXBlbnNhdGVzGAQgASgJUgtjb21wZW5zYXRlcyIxCgpDaGlsZElucHV0EhkKBWlucHV0GAEgASgJSABSBWlucHV0iAEBQggKBl9pbnB1dDKjAgoMVmFsdWVTZXJ2aWNlEkMKCUdldExpbWl0cxIfLmJhdG9uLnYxLkdldFZhbHVlTGltaXRzUmVxdWVzdBoVLmJhdG9uLnYxLlZhbHVlTGltaXRzEkgKB1B1dFBhcnQSHS5iYXRvbi52MS5QdXRWYWx1ZVBhcnRSZXF1ZXN0Gh4uYmF0b24udjEuUHV0VmFsdWVQYXJ0UmVzcG9uc2USPQoHR2V0UGFydBIdLmJhdG9uLnYxLkdldFZhbHVlUGFydFJlcXVlc3QaEy5iYXRvbi52MS5WYWx1ZVBhcnQSRQoNR2V0Q2hpbGRJbnB1dBIeLmJhdG9uLnYxLkdldENoaWxkSW5wdXRSZXF1ZXN0GhQuYmF0b24udjEuQ2hpbGRJbnB1dEIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKyBkKF2JhdG9uL3YxL3dvcmtmbG93LnByb3RvEghiYXRvbi52MRoXYmF0b24vdjEvZnVuY3Rpb24ucHJvdG8aEmJhdG9uL3YxL2pvYi5wcm90bxofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byKTAQoIV29ya2Zsb3cSEgoEbmFtZRgBIAEoCVIEbmFtZRIYCgd2ZXJzaW9uGAIgASgFUgd2ZXJzaW9uEjkKCmNyZWF0ZWRfYXQYAyABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgljcmVhdGVkQXQSHgoKZGVmaW5pdGlvbhgEIAEoCVIKZGVmaW5pdGlvbiKXAQoSUHV0V29ya2Zsb3dSZXF1ZXN0Eh4KCmRlZmluaXRpb24YASABKAlSCmRlZmluaXRpb24SHgoLaXNfbmV3X29ubHkYAiABKAhSCWlzTmV3T25seRI1CgdyZW1vdmVkGAMgASgLMhYuYmF0b24udjEuUmVtb3ZlZFN0ZXBzSABSB3JlbW92ZWSIAQFCCgoIX3JlbW92ZWQiJAoMUmVtb3ZlZFN0ZXBzEhQKBW5hbWVzGAEgAygJUgVuYW1lcyJcChNQdXRXb3JrZmxvd1Jlc3BvbnNlEi4KCHdvcmtmbG93GAEgASgLMhIuYmF0b24udjEuV29ya2Zsb3dSCHdvcmtmbG93EhUKBmlzX25ldxgCIAEoCFIFaXNOZXcisgYKD1N0YXJ0UnVuUmVxdWVzdBIaCgh3b3JrZmxvdxgBIAEoCVIId29ya2Zsb3cSHQoHdmVyc2lvbhgCIAEoBUgAUgd2ZXJzaW9uiAEBEh4KCmRlZmluaXRpb24YAyABKAlSCmRlZmluaXRpb24SFAoFaW5wdXQYBCABKAlSBWlucHV0EiUKDmNvcnJlbGF0aW9uX2lkGAUgASgJUg1jb3JyZWxhdGlvbklkEhIKBHRhZ3MYBiADKAlSBHRhZ3MSJwoPaWRlbXBvdGVuY3lfa2V5GAcgASgJUg5pZGVtcG90ZW5jeUtleRIoCgVsaW1pdBgIIAEoCzISLmJhdG9uLnYxLlJ1bkxpbWl0UgVsaW1pdBIbCgl3aGVuX2Z1bGwYCSABKAlSCHdoZW5GdWxsEiEKDHRyYWNlX3BhcmVudBgKIAEoCVILdHJhY2VQYXJlbnQSHgoIZGVsYXlfbXMYCyABKANIAVIHZGVsYXlNc4gBARIxCgZydW5fYXQYDCABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgVydW5BdBIgCgl3YWl0ZWRfbXMYDSABKANIAlIId2FpdGVkTXOIAQESLgoIZGVib3VuY2UYDiABKAsyEi5iYXRvbi52MS5EZWJvdW5jZVIIZGVib3VuY2USIgoKdW5pcXVlX2tleRgPIAEoCUgDUgl1bmlxdWVLZXmIAQESKwoPZXZlbnRzX2FmdGVyX21zGBAgASgBSARSDWV2ZW50c0FmdGVyTXOIAQESJAoLb25fY29uZmxpY3QYESABKAlIBVIKb25Db25mbGljdIgBARIiCgpzdGFydGVkX2J5GBIgASgJSAZSCXN0YXJ0ZWRCeYgBARImCgxpc192YWxpZGF0ZWQYEyABKAhIB1ILaXNWYWxpZGF0ZWSIAQFCCgoIX3ZlcnNpb25CCwoJX2RlbGF5X21zQgwKCl93YWl0ZWRfbXNCDQoLX3VuaXF1ZV9rZXlCEgoQX2V2ZW50c19hZnRlcl9tc0IOCgxfb25fY29uZmxpY3RCDQoLX3N0YXJ0ZWRfYnlCDwoNX2lzX3ZhbGlkYXRlZCIyCghSdW5MaW1pdBIQCgNrZXkYASABKAlSA2tleRIUCgVjb3VudBgCIAEoBVIFY291bnQiTAoQU3RhcnRSdW5SZXNwb25zZRIVCgZydW5faWQYASABKAlSBXJ1bklkEiEKDGlzX2R1cGxpY2F0ZRgCIAEoCFILaXNEdXBsaWNhdGUiQQoQU3RhcnRSdW5zUmVxdWVzdBItCgRydW5zGAEgAygLMhkuYmF0b24udjEuU3RhcnRSdW5SZXF1ZXN0UgRydW5zIkMKEVN0YXJ0UnVuc1Jlc3BvbnNlEi4KBHJ1bnMYASADKAsyGi5iYXRvbi52MS5TdGFydFJ1blJlc3BvbnNlUgRydW5zItgBChBTaWduYWxSdW5SZXF1ZXN0EhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSEgoEbmFtZRgCIAEoCVIEbmFtZRIYCgdwYXlsb2FkGAMgASgJUgdwYXlsb2FkEhsKCXNpZ25hbF9pZBgEIAEoCVIIc2lnbmFsSWQSIQoJZXhlY3V0aW9uGAUgASgFSABSCWV4ZWN1dGlvbogBARIiCgpzdGFydGVkX2J5GAYgASgJSAFSCXN0YXJ0ZWRCeYgBAUIMCgpfZXhlY3V0aW9uQg0KC19zdGFydGVkX2J5IhMKEVNpZ25hbFJ1blJlc3BvbnNlIocBChZMaXN0U3RlcFJlY29yZHNSZXF1ZXN0EhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSGgoIcmV2aXNpb24YAiABKAVSCHJldmlzaW9uEjEKBGNvZGUYAyABKAsyGC5iYXRvbi52MS5JbnB1dFRlbXBsYXRlc0gAUgRjb2RliAEBQgcKBV9jb2RlIkcKDklucHV0VGVtcGxhdGVzEjUKCXRlbXBsYXRlcxgBIAMoCzIXLmJhdG9uLnYxLklucHV0VGVtcGxhdGVSCXRlbXBsYXRlcyJZCg1JbnB1dFRlbXBsYXRlEhIKBGtpbmQYASABKAlSBGtpbmQSEgoEbmFtZRgCIAEoCVIEbmFtZRIXCgR0ZXh0GAMgASgMSABSBHRleHSIAQFCBwoFX3RleHQi4QEKF0xpc3RTdGVwUmVjb3Jkc1Jlc3BvbnNlEi4KB3JlY29yZHMYASADKAsyFC5iYXRvbi52MS5TdGVwUmVjb3JkUgdyZWNvcmRzEhoKCHJldmlzaW9uGAIgASgFUghyZXZpc2lvbhIZCghoYXNfbW9yZRgDIAEoCFIHaGFzTW9yZRIZCgVpbnB1dBgEIAEoCUgAUgVpbnB1dIgBARIoCg1pbnB1dF9wcm9ibGVtGAUgASgJSAFSDGlucHV0UHJvYmxlbYgBAUIICgZfaW5wdXRCEAoOX2lucHV0X3Byb2JsZW0iggEKClJ1bkFkZHJlc3MSFQoGcnVuX2lkGAEgASgJUgVydW5JZBIaCgh3b3JrZmxvdxgCIAEoCVIId29ya2Zsb3cSEAoDa2V5GAMgASgJUgNrZXkSLwoFc3RhcnQYBCABKAsyGS5iYXRvbi52MS5TdGFydFJ1blJlcXVlc3RSBXN0YXJ0ItUBChJTZW5kTWVzc2FnZVJlcXVlc3QSJAoCdG8YASABKAsyFC5iYXRvbi52MS5SdW5BZGRyZXNzUgJ0bxISCgRuYW1lGAIgASgJUgRuYW1lEhgKB3BheWxvYWQYAyABKAxSB3BheWxvYWQSDgoCaWQYBCABKAlSAmlkEhwKB3dhaXRfbXMYBSABKAVIAFIGd2FpdE1ziAEBEiIKCnN0YXJ0ZWRfYnkYBiABKAlIAVIJc3RhcnRlZEJ5iAEBQgoKCF93YWl0X21zQg0KC19zdGFydGVkX2J5IksKE1NlbmRNZXNzYWdlUmVzcG9uc2USFQoGcnVuX2lkGAEgASgJUgVydW5JZBIdCgppc19zdGFydGVkGAIgASgIUglpc1N0YXJ0ZWQyVQoPV29ya2Zsb3dTZXJ2aWNlEkIKA1B1dBIcLmJhdG9uLnYxLlB1dFdvcmtmbG93UmVxdWVzdBodLmJhdG9uLnYxLlB1dFdvcmtmbG93UmVzcG9uc2UysAIKClJ1blNlcnZpY2USRgoLU3RhcnRVbmlxdWUSGi5iYXRvbi52MS5TdGFydFJ1bnNSZXF1ZXN0GhsuYmF0b24udjEuU3RhcnRSdW5zUmVzcG9uc2USQQoGU2lnbmFsEhouYmF0b24udjEuU2lnbmFsUnVuUmVxdWVzdBobLmJhdG9uLnYxLlNpZ25hbFJ1blJlc3BvbnNlEkMKBFNlbmQSHC5iYXRvbi52MS5TZW5kTWVzc2FnZVJlcXVlc3QaHS5iYXRvbi52MS5TZW5kTWVzc2FnZVJlc3BvbnNlElIKC0xpc3RSZWNvcmRzEiAuYmF0b24udjEuTGlzdFN0ZXBSZWNvcmRzUmVxdWVzdBohLmJhdG9uLnYxLkxpc3RTdGVwUmVjb3Jkc1Jlc3BvbnNlQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMw=="))
    globals().update({made.__name__: made for made in GetMessages(_FILES.file).values()})
