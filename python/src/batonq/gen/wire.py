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
        def __init__(self, *, task: str | None = ..., input: bytes | None = ..., input_content_type: str | None = ..., queue: str | None = ..., priority: int | None = ..., delay_ms: int | None = ..., run_at: Timestamp | None = ..., max_attempts: int | None = ..., retry: RetryPolicy | None = ..., attempt_timeout_ms: int | None = ..., queue_timeout_ms: int | None = ..., deadline_ms: int | None = ..., heartbeat_timeout_ms: int | None = ..., cancel_grace_ms: int | None = ..., tags: Iterable[str] | None = ..., idempotency_key: str | None = ..., unique_key: str | None = ..., on_conflict: str | None = ..., trace_parent: str | None = ..., wants: Wants | None = ..., waited_ms: int | None = ..., debounce: Debounce | None = ..., is_in_order: bool | None = ..., idempotent: bool | None = ...) -> None: ...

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
        def __init__(self, *, event: str | None = ..., payload: bytes | None = ..., id: str | None = ..., trace_parent: str | None = ..., tag_list: AppEventTags | None = ..., written_at_ms: float | None = ..., is_overtaken: bool | None = ...) -> None: ...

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
        def __init__(self, *, number: int | None = ..., at_ms: int | None = ..., name: str | None = ..., kind: str | None = ..., state: str | None = ..., after: int | None = ..., target: str | None = ..., attempts: int | None = ..., duration_ms: int | None = ..., output: bytes | None = ..., error: JobError | None = ..., is_undoable: bool | None = ..., compensates: str | None = ..., round: int | None = ..., is_in_doubt: bool | None = ..., is_added: bool | None = ..., is_clean_up: bool | None = ..., arrival: int | None = ..., due_ms: int | None = ..., waits_for: str | None = ..., code_version: str | None = ..., is_keyless: bool | None = ..., rules: str | None = ..., is_idempotent: bool | None = ..., is_undone_by_key: bool | None = ..., losers: Iterable[str] | None = ...) -> None: ...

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
        def __init__(self, *, name: str | None = ..., description: str | None = ..., rule: ScheduleRule | None = ..., policy: SchedulePolicy | None = ..., job: JobSpec | None = ...) -> None: ...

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
        def __init__(self, *, source: str | None = ..., version: str | None = ..., code_version: str | None = ..., workflows: Iterable[ManifestWorkflow] | None = ..., subscriptions: Iterable[AppSubscriptionSpec] | None = ..., schedules: Iterable[ScheduleSpec] | None = ..., prunes: Iterable[str] | None = ..., database_schema: str | None = ..., restart_grace_ms: int | None = ..., protects_older_work: bool | None = ...) -> None: ...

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
        def __init__(self, *, name: str | None = ..., description: str | None = ..., max_attempts: int | None = ..., retry: RetryPolicy | None = ..., attempt_timeout_ms: int | None = ..., queue_timeout_ms: int | None = ..., deadline_ms: int | None = ..., heartbeat_timeout_ms: int | None = ..., cancel_grace_ms: int | None = ..., input_schema: bytes | None = ..., updated_at: Timestamp | None = ..., queue: str | None = ..., limits: Iterable[JobLimit] | None = ..., notify: Iterable[str] | None = ..., wants: Wants | None = ..., batch: TaskBatch | None = ..., idempotent: bool | None = ...) -> None: ...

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
        def __init__(self, *, job_id: str | None = ..., attempt: int | None = ..., task: str | None = ..., queue: str | None = ..., input: bytes | None = ..., input_content_type: str | None = ..., priority: int | None = ..., max_attempts: int | None = ..., failure_count: int | None = ..., created_at: Timestamp | None = ..., tags: Iterable[str] | None = ..., trace_parent: str | None = ..., secrets: JobSecrets | None = ..., slots: int | None = ..., result_bytes_max: int | None = ..., run_id: str | None = ..., idempotency_key: str | None = ..., has_streams: bool | None = ..., batch_id: str | None = ..., lacks_batch_key: bool | None = ..., is_at_most_once: bool | None = ..., follows_item: bool | None = ..., timeout_ms: int | None = ...) -> None: ...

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
        def __init__(self, *, workflow: str | None = ..., version: int | None = ..., definition: str | None = ..., input: str | None = ..., correlation_id: str | None = ..., tags: Iterable[str] | None = ..., idempotency_key: str | None = ..., limit: RunLimit | None = ..., when_full: str | None = ..., trace_parent: str | None = ..., delay_ms: int | None = ..., run_at: Timestamp | None = ..., waited_ms: int | None = ..., debounce: Debounce | None = ..., unique_key: str | None = ..., events_after_ms: float | None = ...) -> None: ...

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
        def __init__(self, *, run_id: str | None = ..., name: str | None = ..., payload: str | None = ..., signal_id: str | None = ..., execution: int | None = ...) -> None: ...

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
        def __init__(self, *, to: RunAddress | None = ..., name: str | None = ..., payload: bytes | None = ..., id: str | None = ..., wait_ms: int | None = ...) -> None: ...

    class SendMessageResponse(Message):
        run_id: str
        is_started: bool
        def __init__(self, *, run_id: str | None = ..., is_started: bool | None = ...) -> None: ...

else:
    _FILES = FileDescriptorSet.FromString(b64decode("Cv8BCh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvEg9nb29nbGUucHJvdG9idWYiOwoJVGltZXN0YW1wEhgKB3NlY29uZHMYASABKANSB3NlY29uZHMSFAoFbmFub3MYAiABKAVSBW5hbm9zQoUBChNjb20uZ29vZ2xlLnByb3RvYnVmQg5UaW1lc3RhbXBQcm90b1ABWjJnb29nbGUuZ29sYW5nLm9yZy9wcm90b2J1Zi90eXBlcy9rbm93bi90aW1lc3RhbXBwYvgBAaICA0dQQqoCHkdvb2dsZS5Qcm90b2J1Zi5XZWxsS25vd25UeXBlc2IGcHJvdG8zCrUYChJiYXRvbi92MS9qb2IucHJvdG8SCGJhdG9uLnYxGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvItAICgdKb2JTcGVjEhIKBHRhc2sYASABKAlSBHRhc2sSFAoFaW5wdXQYAiABKAxSBWlucHV0EiwKEmlucHV0X2NvbnRlbnRfdHlwZRgDIAEoCVIQaW5wdXRDb250ZW50VHlwZRIUCgVxdWV1ZRgEIAEoCVIFcXVldWUSHwoIcHJpb3JpdHkYBSABKAVIAFIIcHJpb3JpdHmIAQESHgoIZGVsYXlfbXMYBiABKANIAVIHZGVsYXlNc4gBARIxCgZydW5fYXQYByABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgVydW5BdBImCgxtYXhfYXR0ZW1wdHMYCCABKAVIAlILbWF4QXR0ZW1wdHOIAQESKwoFcmV0cnkYCSABKAsyFS5iYXRvbi52MS5SZXRyeVBvbGljeVIFcmV0cnkSMQoSYXR0ZW1wdF90aW1lb3V0X21zGAogASgDSANSEGF0dGVtcHRUaW1lb3V0TXOIAQESLQoQcXVldWVfdGltZW91dF9tcxgLIAEoA0gEUg5xdWV1ZVRpbWVvdXRNc4gBARIkCgtkZWFkbGluZV9tcxgMIAEoA0gFUgpkZWFkbGluZU1ziAEBEjUKFGhlYXJ0YmVhdF90aW1lb3V0X21zGA0gASgDSAZSEmhlYXJ0YmVhdFRpbWVvdXRNc4gBARIrCg9jYW5jZWxfZ3JhY2VfbXMYDiABKANIB1INY2FuY2VsR3JhY2VNc4gBARISCgR0YWdzGA8gAygJUgR0YWdzEicKD2lkZW1wb3RlbmN5X2tleRgQIAEoCVIOaWRlbXBvdGVuY3lLZXkSHQoKdW5pcXVlX2tleRgRIAEoCVIJdW5pcXVlS2V5Eh8KC29uX2NvbmZsaWN0GBIgASgJUgpvbkNvbmZsaWN0EiEKDHRyYWNlX3BhcmVudBgTIAEoCVILdHJhY2VQYXJlbnQSJQoFd2FudHMYFCABKAsyDy5iYXRvbi52MS5XYW50c1IFd2FudHMSIAoJd2FpdGVkX21zGBUgASgDSAhSCHdhaXRlZE1ziAEBEi4KCGRlYm91bmNlGBYgASgLMhIuYmF0b24udjEuRGVib3VuY2VSCGRlYm91bmNlEiMKC2lzX2luX29yZGVyGBcgASgISAlSCWlzSW5PcmRlcogBARIjCgppZGVtcG90ZW50GBggASgISApSCmlkZW1wb3RlbnSIAQFCCwoJX3ByaW9yaXR5QgsKCV9kZWxheV9tc0IPCg1fbWF4X2F0dGVtcHRzQhUKE19hdHRlbXB0X3RpbWVvdXRfbXNCEwoRX3F1ZXVlX3RpbWVvdXRfbXNCDgoMX2RlYWRsaW5lX21zQhcKFV9oZWFydGJlYXRfdGltZW91dF9tc0ISChBfY2FuY2VsX2dyYWNlX21zQgwKCl93YWl0ZWRfbXNCDgoMX2lzX2luX29yZGVyQg0KC19pZGVtcG90ZW50Im8KCERlYm91bmNlEhAKA2tleRgBIAEoCVIDa2V5EhkKCGRlbGF5X21zGAIgASgDUgdkZWxheU1zEiUKDG1heF9kZWxheV9tcxgDIAEoA0gAUgptYXhEZWxheU1ziAEBQg8KDV9tYXhfZGVsYXlfbXMiiQIKBVdhbnRzEjkKCHJlcXVpcmVzGAEgAygLMh0uYmF0b24udjEuV2FudHMuUmVxdWlyZXNFbnRyeVIIcmVxdWlyZXMSNgoHcHJlZmVycxgCIAMoCzIcLmJhdG9uLnYxLldhbnRzLlByZWZlcnNFbnRyeVIHcHJlZmVycxIUCgVzbG90cxgDIAEoBVIFc2xvdHMaOwoNUmVxdWlyZXNFbnRyeRIQCgNrZXkYASABKAlSA2tleRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWU6AjgBGjoKDFByZWZlcnNFbnRyeRIQCgNrZXkYASABKAlSA2tleRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWU6AjgBIpIBCgtSZXRyeVBvbGljeRIaCghzdHJhdGVneRgBIAEoCVIIc3RyYXRlZ3kSHAoHYmFzZV9tcxgCIAEoA0gAUgZiYXNlTXOIAQESGgoGbWF4X21zGAMgASgDSAFSBW1heE1ziAEBEhYKBmppdHRlchgEIAEoCVIGaml0dGVyQgoKCF9iYXNlX21zQgkKB19tYXhfbXMiiwEKDlN1Ym1pdFJlc3BvbnNlEhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSIQoMaXNfZHVwbGljYXRlGAIgASgIUgtpc0R1cGxpY2F0ZRIUCgVzdGF0ZRgDIAEoCVIFc3RhdGUSHQoHd2FybmluZxgEIAEoCUgAUgd3YXJuaW5niAEBQgoKCF93YXJuaW5nIoQBChJTdWJtaXRNYW55UmVzcG9uc2USLAoEam9icxgBIAMoCzIYLmJhdG9uLnYxLlN1Ym1pdFJlc3BvbnNlUgRqb2JzEjQKB3JlZnVzZWQYAiABKAsyFS5iYXRvbi52MS5SZWZ1c2VkQnVsa0gAUgdyZWZ1c2VkiAEBQgoKCF9yZWZ1c2VkIi8KDlJlY292ZXJSZXF1ZXN0Eh0KCnJlcXVlc3RfaWQYASABKAlSCXJlcXVlc3RJZCI5ChZSZWxlYXNlUmVjZWlwdHNSZXF1ZXN0Eh8KC3JlcXVlc3RfaWRzGAEgAygJUgpyZXF1ZXN0SWRzIhkKF1JlbGVhc2VSZWNlaXB0c1Jlc3BvbnNlIkcKE0dldE9yZGVyS2V5c1JlcXVlc3QSMAoHZW50cmllcxgBIAMoCzIWLmJhdG9uLnYxLkVudHJ5T3V0bGluZVIHZW50cmllcyLEAQoMRW50cnlPdXRsaW5lEhMKAmlkGAEgASgJSABSAmlkiAEBEhcKBGtpbmQYAiABKAlIAVIEa2luZIgBARIXCgRuYW1lGAMgASgJSAJSBG5hbWWIAQESHQoHY29udGVudBgEIAEoCUgDUgdjb250ZW50iAEBEh0KB29wdGlvbnMYBSABKAlIBFIHb3B0aW9uc4gBAUIFCgNfaWRCBwoFX2tpbmRCBwoFX25hbWVCCgoIX2NvbnRlbnRCCgoIX29wdGlvbnMiXwoUR2V0T3JkZXJLZXlzUmVzcG9uc2USLQoHZW50cmllcxgBIAMoCzITLmJhdG9uLnYxLk9yZGVyS2V5c1IHZW50cmllcxIYCgd2ZXJzaW9uGAIgASgJUgd2ZXJzaW9uIlgKCU9yZGVyS2V5cxIUCgVob2xkcxgBIAMoCVIFaG9sZHMSFgoGYXdhaXRzGAIgAygJUgZhd2FpdHMSHQoKaXNfb3JkZXJlZBgDIAEoCFIJaXNPcmRlcmVkIoQBCgtSZWZ1c2VkQnVsaxIYCgdtZXNzYWdlGAEgASgJUgdtZXNzYWdlEigKBGpvYnMYAiADKAsyFC5iYXRvbi52MS5SZWZ1c2VkSm9iUgRqb2JzEiIKCmlzX29yZGVyZWQYAyABKAhIAFIJaXNPcmRlcmVkiAEBQg0KC19pc19vcmRlcmVkIlAKClJlZnVzZWRKb2ISFAoFaW5kZXgYASABKAVSBWluZGV4EhIKBGNvZGUYAiABKAlSBGNvZGUSGAoHbWVzc2FnZRgDIAEoCVIHbWVzc2FnZSJOCghKb2JFcnJvchISCgRjb2RlGAEgASgJUgRjb2RlEhgKB21lc3NhZ2UYAiABKAlSB21lc3NhZ2USFAoFc3RhY2sYAyABKAlSBXN0YWNrMvYBCgpKb2JTZXJ2aWNlEkEKB1JlY292ZXISGC5iYXRvbi52MS5SZWNvdmVyUmVxdWVzdBocLmJhdG9uLnYxLlN1Ym1pdE1hbnlSZXNwb25zZRJWCg9SZWxlYXNlUmVjZWlwdHMSIC5iYXRvbi52MS5SZWxlYXNlUmVjZWlwdHNSZXF1ZXN0GiEuYmF0b24udjEuUmVsZWFzZVJlY2VpcHRzUmVzcG9uc2USTQoMR2V0T3JkZXJLZXlzEh0uYmF0b24udjEuR2V0T3JkZXJLZXlzUmVxdWVzdBoeLmJhdG9uLnYxLkdldE9yZGVyS2V5c1Jlc3BvbnNlYgZwcm90bzMK8QoKGGJhdG9uL3YxL2FwcF9ldmVudC5wcm90bxIIYmF0b24udjEiqQIKC0VtaXRSZXF1ZXN0EhQKBWV2ZW50GAEgASgJUgVldmVudBIYCgdwYXlsb2FkGAIgASgMUgdwYXlsb2FkEg4KAmlkGAMgASgJUgJpZBIhCgx0cmFjZV9wYXJlbnQYBCABKAlSC3RyYWNlUGFyZW50EjYKCHRhZ19saXN0GAUgASgLMhYuYmF0b24udjEuQXBwRXZlbnRUYWdzSABSB3RhZ0xpc3SIAQESJwoNd3JpdHRlbl9hdF9tcxgGIAEoAUgBUgt3cml0dGVuQXRNc4gBARImCgxpc19vdmVydGFrZW4YByABKAhIAlILaXNPdmVydGFrZW6IAQFCCwoJX3RhZ19saXN0QhAKDl93cml0dGVuX2F0X21zQg8KDV9pc19vdmVydGFrZW4iIgoMQXBwRXZlbnRUYWdzEhIKBHRhZ3MYASADKAlSBHRhZ3MinAEKD0VtaXR0ZWRBcHBFdmVudBIOCgJpZBgBIAEoCVICaWQSIQoMaXNfZHVwbGljYXRlGAIgASgIUgtpc0R1cGxpY2F0ZRIpChBzdWJzY3JpYmVyX2NvdW50GAMgASgFUg9zdWJzY3JpYmVyQ291bnQSKwoRcXVhcmFudGluZWRfY291bnQYBCABKAVSEHF1YXJhbnRpbmVkQ291bnQikQIKE0FwcFN1YnNjcmlwdGlvblNwZWMSFAoFZXZlbnQYASABKAlSBWV2ZW50EhcKBHRhc2sYAiABKAlIAFIEdGFza4gBARIfCgh3b3JrZmxvdxgDIAEoCUgBUgh3b3JrZmxvd4gBARIbCgZmaWx0ZXIYBCABKAlIAlIGZmlsdGVyiAEBEhkKBWlucHV0GAUgASgMSANSBWlucHV0iAEBEjwKBnRhcmdldBgGIAEoCzIfLmJhdG9uLnYxLkFwcFN1YnNjcmlwdGlvblRhcmdldEgEUgZ0YXJnZXSIAQFCBwoFX3Rhc2tCCwoJX3dvcmtmbG93QgkKB19maWx0ZXJCCAoGX2lucHV0QgkKB190YXJnZXQigQEKFUFwcFN1YnNjcmlwdGlvblRhcmdldBIXCgR0YXNrGAEgASgJSABSBHRhc2uIAQESHwoId29ya2Zsb3cYAiABKAlIAVIId29ya2Zsb3eIAQESGAoHb3B0aW9ucxgDIAEoDFIHb3B0aW9uc0IHCgVfdGFza0ILCglfd29ya2Zsb3ciyQEKHEFwcGx5QXBwU3Vic2NyaXB0aW9uc1JlcXVlc3QSFgoGc291cmNlGAEgASgJUgZzb3VyY2USGAoHdmVyc2lvbhgCIAEoCVIHdmVyc2lvbhJDCg1zdWJzY3JpcHRpb25zGAMgAygLMh0uYmF0b24udjEuQXBwU3Vic2NyaXB0aW9uU3BlY1INc3Vic2NyaXB0aW9ucxIUCgV0YXNrcxgEIAMoCVIFdGFza3MSHAoJd29ya2Zsb3dzGAUgAygJUgl3b3JrZmxvd3MiOwodQXBwbHlBcHBTdWJzY3JpcHRpb25zUmVzcG9uc2USGgoId2FybmluZ3MYASADKAlSCHdhcm5pbmdzMrIBCg9BcHBFdmVudFNlcnZpY2USOAoERW1pdBIVLmJhdG9uLnYxLkVtaXRSZXF1ZXN0GhkuYmF0b24udjEuRW1pdHRlZEFwcEV2ZW50EmUKEkFwcGx5U3Vic2NyaXB0aW9ucxImLmJhdG9uLnYxLkFwcGx5QXBwU3Vic2NyaXB0aW9uc1JlcXVlc3QaJy5iYXRvbi52MS5BcHBseUFwcFN1YnNjcmlwdGlvbnNSZXNwb25zZWIGcHJvdG8zCscUChdiYXRvbi92MS9mdW5jdGlvbi5wcm90bxIIYmF0b24udjEaEmJhdG9uL3YxL2pvYi5wcm90byLOBwoKU3RlcFJlY29yZBIWCgZudW1iZXIYASABKAVSBm51bWJlchITCgVhdF9tcxgCIAEoA1IEYXRNcxISCgRuYW1lGAMgASgJUgRuYW1lEhIKBGtpbmQYBCABKAlSBGtpbmQSFAoFc3RhdGUYBSABKAlSBXN0YXRlEhQKBWFmdGVyGAYgASgFUgVhZnRlchIWCgZ0YXJnZXQYByABKAlSBnRhcmdldBIaCghhdHRlbXB0cxgIIAEoBVIIYXR0ZW1wdHMSHwoLZHVyYXRpb25fbXMYCSABKANSCmR1cmF0aW9uTXMSGwoGb3V0cHV0GAogASgMSABSBm91dHB1dIgBARIoCgVlcnJvchgLIAEoCzISLmJhdG9uLnYxLkpvYkVycm9yUgVlcnJvchIfCgtpc191bmRvYWJsZRgMIAEoCFIKaXNVbmRvYWJsZRIgCgtjb21wZW5zYXRlcxgNIAEoCVILY29tcGVuc2F0ZXMSFAoFcm91bmQYDiABKAVSBXJvdW5kEiMKC2lzX2luX2RvdWJ0GA8gASgISAFSCWlzSW5Eb3VidIgBARIeCghpc19hZGRlZBgQIAEoCEgCUgdpc0FkZGVkiAEBEiMKC2lzX2NsZWFuX3VwGBEgASgISANSCWlzQ2xlYW5VcIgBARIdCgdhcnJpdmFsGBIgASgDSARSB2Fycml2YWyIAQESGgoGZHVlX21zGBMgASgDSAVSBWR1ZU1ziAEBEiAKCXdhaXRzX2ZvchgZIAEoCUgGUgh3YWl0c0ZvcogBARImCgxjb2RlX3ZlcnNpb24YGiABKAlIB1ILY29kZVZlcnNpb26IAQESIgoKaXNfa2V5bGVzcxgbIAEoCEgIUglpc0tleWxlc3OIAQESGQoFcnVsZXMYHCABKAlICVIFcnVsZXOIAQESKAoNaXNfaWRlbXBvdGVudBgdIAEoCEgKUgxpc0lkZW1wb3RlbnSIAQESLAoQaXNfdW5kb25lX2J5X2tleRgeIAEoCEgLUg1pc1VuZG9uZUJ5S2V5iAEBEhYKBmxvc2VycxgfIAMoCVIGbG9zZXJzQgkKB19vdXRwdXRCDgoMX2lzX2luX2RvdWJ0QgsKCV9pc19hZGRlZEIOCgxfaXNfY2xlYW5fdXBCCgoIX2Fycml2YWxCCQoHX2R1ZV9tc0IMCgpfd2FpdHNfZm9yQg8KDV9jb2RlX3ZlcnNpb25CDQoLX2lzX2tleWxlc3NCCAoGX3J1bGVzQhAKDl9pc19pZGVtcG90ZW50QhMKEV9pc191bmRvbmVfYnlfa2V5ItUDCg1OZXdTdGVwUmVjb3JkEiwKBnJlY29yZBgBIAEoCzIULmJhdG9uLnYxLlN0ZXBSZWNvcmRSBnJlY29yZBIdCgdyZXF1ZXN0GAIgASgMSABSB3JlcXVlc3SIAQESIwoNZmlsbHNfc2VjcmV0cxgDIAEoCFIMZmlsbHNTZWNyZXRzEjQKCHJldHVybmVkGAQgAygLMhguYmF0b24udjEuUmV0dXJuZWRTaWduYWxSCHJldHVybmVkEiwKD2lkZW1wb3RlbmN5X2tleRgFIAEoCUgBUg5pZGVtcG90ZW5jeUtleYgBARIdCgd3YXJuaW5nGAYgASgJSAJSB3dhcm5pbmeIAQESGwoGbGltaXRzGAsgASgJSANSBmxpbWl0c4gBARI2CgdyZWxlYXNlGAwgASgLMhcuYmF0b24udjEuUGVybWl0UmVsZWFzZUgEUgdyZWxlYXNliAEBEiYKDHNwYXJlc19iZWd1bhgNIAEoCEgFUgtzcGFyZXNCZWd1bogBAUIKCghfcmVxdWVzdEISChBfaWRlbXBvdGVuY3lfa2V5QgoKCF93YXJuaW5nQgkKB19saW1pdHNCCgoIX3JlbGVhc2VCDwoNX3NwYXJlc19iZWd1biIsCg1QZXJtaXRSZWxlYXNlEhsKCWNsb3Nlc19tcxgBIAEoA1IIY2xvc2VzTXMiaQoOUmV0dXJuZWRTaWduYWwSEgoEbmFtZRgBIAEoCVIEbmFtZRIYCgdwYXlsb2FkGAIgASgMUgdwYXlsb2FkEh0KB2Fycml2YWwYAyABKANIAFIHYXJyaXZhbIgBAUIKCghfYXJyaXZhbCKBAQoLQ2hlY2twb2ludHMSNgoLY2hlY2twb2ludHMYASADKAsyFC5iYXRvbi52MS5DaGVja3BvaW50UgtjaGVja3BvaW50cxIuCgd3YWtlX3VwGAIgASgLMhAuYmF0b24udjEuV2FrZVVwSABSBndha2VVcIgBAUIKCghfd2FrZV91cCJVCgZXYWtlVXASFQoGcnVuX2lkGAEgASgJUgVydW5JZBIVCgZqb2JfaWQYAiABKAlSBWpvYklkEh0KCmF3YWl0ZWRfbXMYAyABKAVSCWF3YWl0ZWRNcyKSAgoKQ2hlY2twb2ludBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSGgoIcmV2aXNpb24YAyABKAVSCHJldmlzaW9uEjEKB3JlY29yZHMYBCADKAsyFy5iYXRvbi52MS5OZXdTdGVwUmVjb3JkUgdyZWNvcmRzEiQKC2F3YWl0c19jYWxsGAUgASgISABSCmF3YWl0c0NhbGyIAQESPQoMcGxhbl9yZXF1ZXN0GAYgASgLMhUuYmF0b24udjEuUGxhblJlcXVlc3RIAVILcGxhblJlcXVlc3SIAQFCDgoMX2F3YWl0c19jYWxsQg8KDV9wbGFuX3JlcXVlc3QiSAoLUGxhblJlcXVlc3QSFwoHaXNfa2VwdBgBIAEoCFIGaXNLZXB0EhcKBHVuZG8YAiABKAlIAFIEdW5kb4gBAUIHCgVfdW5kbyJCCgtQbGFubmVkVW5kbxISCgRzdGVwGAEgASgJUgRzdGVwEh8KC2lzX3JlY292ZXJ5GAIgASgIUgppc1JlY292ZXJ5Ij0KDkNoZWNrcG9pbnRBY2tzEisKBGFja3MYASADKAsyFy5iYXRvbi52MS5DaGVja3BvaW50QWNrUgRhY2tzIoYCCg1DaGVja3BvaW50QWNrEhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIZCghpc19zdGFsZRgDIAEoCFIHaXNTdGFsZRIaCghyZXZpc2lvbhgEIAEoBVIIcmV2aXNpb24SLgoHcmVjb3JkcxgFIAMoCzIULmJhdG9uLnYxLlN0ZXBSZWNvcmRSB3JlY29yZHMSGQoIaGFzX21vcmUYBiABKAhSB2hhc01vcmUSFwoHaXNfaGVsZBgHIAEoCFIGaXNIZWxkEikKBHBsYW4YCCADKAsyFS5iYXRvbi52MS5QbGFubmVkVW5kb1IEcGxhbmIGcHJvdG8zCuMGChRiYXRvbi92MS9saW1pdC5wcm90bxIIYmF0b24udjEaH2dvb2dsZS9wcm90b2J1Zi90aW1lc3RhbXAucHJvdG8iiwQKCEpvYkxpbWl0EhIKBG5hbWUYASABKAlSBG5hbWUSFAoFcXVldWUYAiABKAlSBXF1ZXVlEhIKBHRhc2sYAyABKAlSBHRhc2sSEAoDa2V5GAQgASgJUgNrZXkSGQoFY291bnQYBSABKAVIAFIFY291bnSIAQESGAoHcGVybWl0cxgGIAEoCVIHcGVybWl0cxI5Cgp1cGRhdGVkX2F0GAcgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJdXBkYXRlZEF0EiYKBGtleXMYCCADKAsyEi5iYXRvbi52MS5MaW1pdEtleVIEa2V5cxIlCgRyYXRlGAkgASgLMhEuYmF0b24udjEuSm9iUmF0ZVIEcmF0ZRIWCgZ3ZWlnaHQYCiABKAlSBndlaWdodBIbCgl3aGVuX2Z1bGwYCyABKAlSCHdoZW5GdWxsEh0KB29yZGVyZWQYDCABKAhIAVIHb3JkZXJlZIgBARIgCgl3aGVuX2RlYWQYDSABKAlIAlIId2hlbkRlYWSIAQESGwoGY291bnRzGA4gASgJSANSBmNvdW50c4gBARIgCglzaGFyZWRfYXMYDyABKAlIBFIIc2hhcmVkQXOIAQFCCAoGX2NvdW50QgoKCF9vcmRlcmVkQgwKCl93aGVuX2RlYWRCCQoHX2NvdW50c0IMCgpfc2hhcmVkX2FzInwKB0pvYlJhdGUSFAoFY291bnQYASABKAVSBWNvdW50EhUKBnBlcl9tcxgCIAEoA1IFcGVyTXMSGQoFYnVyc3QYAyABKAVIAFIFYnVyc3SIAQESHwoLaXNfd2luZG93ZWQYBCABKAhSCmlzV2luZG93ZWRCCAoGX2J1cnN0IosBCghMaW1pdEtleRIQCgNrZXkYASABKAlSA2tleRIVCgZpbl91c2UYAiABKAVSBWluVXNlEiMKDXdhaXRpbmdfY291bnQYAyABKAVSDHdhaXRpbmdDb3VudBIiCgpibG9ja2VkX2J5GAQgASgJSABSCWJsb2NrZWRCeYgBAUINCgtfYmxvY2tlZF9ieWIGcHJvdG8zCvYMChdiYXRvbi92MS9zY2hlZHVsZS5wcm90bxIIYmF0b24udjEaEmJhdG9uL3YxL2pvYi5wcm90byLfAwoMU2NoZWR1bGVSdWxlEhIKBGNyb24YASADKAlSBGNyb24SGAoHZGlhbGVjdBgCIAEoCVIHZGlhbGVjdBIwCgVldmVyeRgDIAEoCzIaLmJhdG9uLnYxLlNjaGVkdWxlSW50ZXJ2YWxSBWV2ZXJ5Eg4KAmF0GAQgAygJUgJhdBIbCgl0aW1lX3pvbmUYBSABKAlSCHRpbWVab25lEiMKDXNraXBwZWRfdGltZXMYBiABKAlSDHNraXBwZWRUaW1lcxIjCg1kb3VibGVkX3RpbWVzGAcgASgJUgxkb3VibGVkVGltZXMSNQoJY2FsZW5kYXJzGAggASgLMhcuYmF0b24udjEuUnVsZUNhbGVuZGFyc1IJY2FsZW5kYXJzEhkKCHN0YXJ0X2F0GAkgASgJUgdzdGFydEF0EhUKBmVuZF9hdBgKIAEoCVIFZW5kQXQSIgoKdGlja19jb3VudBgLIAEoBUgAUgl0aWNrQ291bnSIAQESIAoJc3ByZWFkX21zGAwgASgDSAFSCHNwcmVhZE1ziAEBEiwKBmN1c3RvbRgNIAEoCzIULmJhdG9uLnYxLkN1c3RvbVJ1bGVSBmN1c3RvbUINCgtfdGlja19jb3VudEIMCgpfc3ByZWFkX21zIjoKCkN1c3RvbVJ1bGUSEgoEa2luZBgBIAEoCVIEa2luZBIYCgdvcHRpb25zGAIgASgJUgdvcHRpb25zIlAKEFNjaGVkdWxlSW50ZXJ2YWwSHwoLaW50ZXJ2YWxfbXMYASABKANSCmludGVydmFsTXMSGwoJYW5jaG9yX2F0GAIgASgJUghhbmNob3JBdCJwCg1SdWxlQ2FsZW5kYXJzEhsKCWxlYXZlX291dBgBIAMoCVIIbGVhdmVPdXQSEgoEa2VlcBgCIAMoCVIEa2VlcBIuChRpc19tb3ZlZF90b19uZXh0X2RheRgDIAEoCFIQaXNNb3ZlZFRvTmV4dERheSL2AQoOU2NoZWR1bGVQb2xpY3kSGAoHb3ZlcmxhcBgBIAEoCVIHb3ZlcmxhcBIZCghjYXRjaF91cBgCIAEoCVIHY2F0Y2hVcBIwChJjYXRjaF91cF93aW5kb3dfbXMYAyABKANIAFIPY2F0Y2hVcFdpbmRvd01ziAEBEjUKFHBhdXNlX2FmdGVyX2ZhaWx1cmVzGAQgASgFSAFSEnBhdXNlQWZ0ZXJGYWlsdXJlc4gBARIWCgZub3RpZnkYBSADKAlSBm5vdGlmeUIVChNfY2F0Y2hfdXBfd2luZG93X21zQhcKFV9wYXVzZV9hZnRlcl9mYWlsdXJlcyLHAQoMU2NoZWR1bGVTcGVjEhIKBG5hbWUYASABKAlSBG5hbWUSIAoLZGVzY3JpcHRpb24YAiABKAlSC2Rlc2NyaXB0aW9uEioKBHJ1bGUYAyABKAsyFi5iYXRvbi52MS5TY2hlZHVsZVJ1bGVSBHJ1bGUSMAoGcG9saWN5GAQgASgLMhguYmF0b24udjEuU2NoZWR1bGVQb2xpY3lSBnBvbGljeRIjCgNqb2IYBSABKAsyES5iYXRvbi52MS5Kb2JTcGVjUgNqb2IingEKFUFwcGx5U2NoZWR1bGVzUmVxdWVzdBIWCgZzb3VyY2UYASABKAlSBnNvdXJjZRIYCgd2ZXJzaW9uGAIgASgJUgd2ZXJzaW9uEjQKCXNjaGVkdWxlcxgDIAMoCzIWLmJhdG9uLnYxLlNjaGVkdWxlU3BlY1IJc2NoZWR1bGVzEh0KCmlzX3BydW5pbmcYBCABKAhSCWlzUHJ1bmluZyJRChZBcHBseVNjaGVkdWxlc1Jlc3BvbnNlEjcKCXNjaGVkdWxlcxgBIAMoCzIZLmJhdG9uLnYxLkFwcGxpZWRTY2hlZHVsZVIJc2NoZWR1bGVzIj0KD0FwcGxpZWRTY2hlZHVsZRISCgRuYW1lGAEgASgJUgRuYW1lEhYKBnJlc3VsdBgCIAEoCVIGcmVzdWx0Ml0KD1NjaGVkdWxlU2VydmljZRJKCgVBcHBseRIfLmJhdG9uLnYxLkFwcGx5U2NoZWR1bGVzUmVxdWVzdBogLmJhdG9uLnYxLkFwcGx5U2NoZWR1bGVzUmVzcG9uc2ViBnByb3RvMwqNBAoVYmF0b24vdjEvc3RyZWFtLnByb3RvEghiYXRvbi52MRoSYmF0b24vdjEvam9iLnByb3RvIkEKDVN0cmVhbUFwcGVuZHMSMAoHYXBwZW5kcxgBIAMoCzIWLmJhdG9uLnYxLlN0cmVhbUFwcGVuZFIHYXBwZW5kcyLlAQoMU3RyZWFtQXBwZW5kEhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIWCgZ3cml0ZXIYAyABKANSBndyaXRlchIaCghzZXF1ZW5jZRgEIAEoBVIIc2VxdWVuY2USEgoEc3RlcBgFIAEoCVIEc3RlcBIWCgZzdHJlYW0YBiABKAlSBnN0cmVhbRIWCgZjaHVua3MYByADKAxSBmNodW5rcxIfCghwcm9ncmVzcxgIIAEoDEgAUghwcm9ncmVzc4gBAUILCglfcHJvZ3Jlc3MiNQoKU3RyZWFtQWNrcxInCgRhY2tzGAEgAygLMhMuYmF0b24udjEuU3RyZWFtQWNrUgRhY2tzImwKCVN0cmVhbUFjaxIWCgZ3cml0ZXIYASABKANSBndyaXRlchIZCghpc19zdGFsZRgCIAEoCFIHaXNTdGFsZRIsCgdyZWZ1c2FsGAMgASgLMhIuYmF0b24udjEuSm9iRXJyb3JSB3JlZnVzYWxiBnByb3RvMwr8QwoVYmF0b24vdjEvd29ya2VyLnByb3RvEghiYXRvbi52MRoYYmF0b24vdjEvYXBwX2V2ZW50LnByb3RvGhdiYXRvbi92MS9mdW5jdGlvbi5wcm90bxoSYmF0b24vdjEvam9iLnByb3RvGhRiYXRvbi92MS9saW1pdC5wcm90bxoXYmF0b24vdjEvc2NoZWR1bGUucHJvdG8aFWJhdG9uL3YxL3N0cmVhbS5wcm90bxofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byKYBAoNV29ya2VyTWVzc2FnZRInCgVoZWxsbxgBIAEoCzIPLmJhdG9uLnYxLkhlbGxvSABSBWhlbGxvEjAKCG91dGNvbWVzGAIgASgLMhIuYmF0b24udjEuT3V0Y29tZXNIAFIIb3V0Y29tZXMSNwoIcHJvZ3Jlc3MYAyABKAsyGS5iYXRvbi52MS5Qcm9ncmVzc1JlcG9ydHNIAFIIcHJvZ3Jlc3MSKAoEbG9ncxgEIAEoCzISLmJhdG9uLnYxLkxvZ0JhdGNoSABSBGxvZ3MSMwoJaGVhcnRiZWF0GAUgASgLMhMuYmF0b24udjEuSGVhcnRiZWF0SABSCWhlYXJ0YmVhdBInCgVkcmFpbhgGIAEoCzIPLmJhdG9uLnYxLkRyYWluSABSBWRyYWluEjkKC2NoZWNrcG9pbnRzGAcgASgLMhUuYmF0b24udjEuQ2hlY2twb2ludHNIAFILY2hlY2twb2ludHMSQAoOc3RyZWFtX2FwcGVuZHMYCSABKAsyFy5iYXRvbi52MS5TdHJlYW1BcHBlbmRzSABSDXN0cmVhbUFwcGVuZHMSMAoIZGVhZGxpbmUYCiABKAsyEi5iYXRvbi52MS5EZWFkbGluZUgAUghkZWFkbGluZRIiCgpsZW50X3Nsb3RzGAggASgFSAFSCWxlbnRTbG90c4gBAUIJCgdtZXNzYWdlQg0KC19sZW50X3Nsb3RzIvQDCg1TZXJ2ZXJNZXNzYWdlEi0KB3dlbGNvbWUYASABKAsyES5iYXRvbi52MS5XZWxjb21lSABSB3dlbGNvbWUSKgoEam9icxgCIAEoCzIULmJhdG9uLnYxLkxlYXNlZEpvYnNIAFIEam9icxI6CgxvdXRjb21lc19hY2sYAyABKAsyFS5iYXRvbi52MS5PdXRjb21lc0Fja0gAUgtvdXRjb21lc0FjaxIsCgRzdG9wGAQgASgLMhYuYmF0b24udjEuU3RvcEF0dGVtcHRzSABSBHN0b3ASPQoNaGVhcnRiZWF0X2FjaxgFIAEoCzIWLmJhdG9uLnYxLkhlYXJ0YmVhdEFja0gAUgxoZWFydGJlYXRBY2sSLQoHZ29vZGJ5ZRgGIAEoCzIRLmJhdG9uLnYxLkdvb2RieWVIAFIHZ29vZGJ5ZRInCgVkcmFpbhgHIAEoCzIPLmJhdG9uLnYxLkRyYWluSABSBWRyYWluEkMKD2NoZWNrcG9pbnRfYWNrcxgIIAEoCzIYLmJhdG9uLnYxLkNoZWNrcG9pbnRBY2tzSABSDmNoZWNrcG9pbnRBY2tzEjcKC3N0cmVhbV9hY2tzGAkgASgLMhQuYmF0b24udjEuU3RyZWFtQWNrc0gAUgpzdHJlYW1BY2tzQgkKB21lc3NhZ2UiPQoKQXR0ZW1wdFJlZhIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQicQoLSGVsZEF0dGVtcHQSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EiIKCnJ1bm5pbmdfbXMYAyABKANIAFIJcnVubmluZ01ziAEBQg0KC19ydW5uaW5nX21zIuwHCgVIZWxsbxIbCgl3b3JrZXJfaWQYASABKAlSCHdvcmtlcklkEhIKBG5hbWUYAiABKAlSBG5hbWUSLgoFdGFza3MYAyADKAsyGC5iYXRvbi52MS5UYXNrRGVmaW5pdGlvblIFdGFza3MSFgoGcXVldWVzGAQgAygJUgZxdWV1ZXMSFAoFc2xvdHMYBSABKAVSBXNsb3RzEhoKCHByZWZldGNoGAYgASgFUghwcmVmZXRjaBIzCgZsYWJlbHMYByADKAsyGy5iYXRvbi52MS5IZWxsby5MYWJlbHNFbnRyeVIGbGFiZWxzEhIKBGhvc3QYCCABKAlSBGhvc3QSEAoDcGlkGAkgASgFUgNwaWQSEAoDc2RrGAogASgJUgNzZGsSGQoIbGVhc2VfbXMYCyABKANSB2xlYXNlTXMSKQoEaGVsZBgMIAMoCzIVLmJhdG9uLnYxLkhlbGRBdHRlbXB0UgRoZWxkEh4KCmNvbm5lY3Rpb24YDSABKAVSCmNvbm5lY3Rpb24STwoSYXV0b21hdGljX3ByZWZldGNoGA4gASgLMhsuYmF0b24udjEuQXV0b21hdGljUHJlZmV0Y2hIAFIRYXV0b21hdGljUHJlZmV0Y2iIAQESRgoNY29kZV92ZXJzaW9ucxgPIAMoCzIhLmJhdG9uLnYxLkhlbGxvLkNvZGVWZXJzaW9uc0VudHJ5Ugxjb2RlVmVyc2lvbnMSJAoLa25vd3NfcnVsZXMYECABKAhIAVIKa25vd3NSdWxlc4gBARI0Cgdzb3VyY2VzGBEgASgLMhUuYmF0b24udjEuVGFza1NvdXJjZXNIAlIHc291cmNlc4gBARIwChFrZWVwc19kZWZpbml0aW9ucxgSIAEoCEgDUhBrZWVwc0RlZmluaXRpb25ziAEBEjMKCG1hbmlmZXN0GBMgASgLMhIuYmF0b24udjEuTWFuaWZlc3RIBFIIbWFuaWZlc3SIAQESJgoMaGFzX2RlYWRsaW5lGBQgASgISAVSC2hhc0RlYWRsaW5liAEBGjkKC0xhYmVsc0VudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgJUgV2YWx1ZToCOAEaPwoRQ29kZVZlcnNpb25zRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4AUIVChNfYXV0b21hdGljX3ByZWZldGNoQg4KDF9rbm93c19ydWxlc0IKCghfc291cmNlc0IUChJfa2VlcHNfZGVmaW5pdGlvbnNCCwoJX21hbmlmZXN0Qg8KDV9oYXNfZGVhZGxpbmUiQwoIRGVhZGxpbmUSJgoMcmVtYWluaW5nX21zGAEgASgDSABSC3JlbWFpbmluZ01ziAEBQg8KDV9yZW1haW5pbmdfbXMi/wMKCE1hbmlmZXN0EhYKBnNvdXJjZRgBIAEoCVIGc291cmNlEhgKB3ZlcnNpb24YAiABKAlSB3ZlcnNpb24SIQoMY29kZV92ZXJzaW9uGAMgASgJUgtjb2RlVmVyc2lvbhI4Cgl3b3JrZmxvd3MYBCADKAsyGi5iYXRvbi52MS5NYW5pZmVzdFdvcmtmbG93Ugl3b3JrZmxvd3MSQwoNc3Vic2NyaXB0aW9ucxgFIAMoCzIdLmJhdG9uLnYxLkFwcFN1YnNjcmlwdGlvblNwZWNSDXN1YnNjcmlwdGlvbnMSNAoJc2NoZWR1bGVzGAYgAygLMhYuYmF0b24udjEuU2NoZWR1bGVTcGVjUglzY2hlZHVsZXMSFgoGcHJ1bmVzGAcgAygJUgZwcnVuZXMSLAoPZGF0YWJhc2Vfc2NoZW1hGAggASgJSABSDmRhdGFiYXNlU2NoZW1hiAEBEi0KEHJlc3RhcnRfZ3JhY2VfbXMYCSABKAVIAVIOcmVzdGFydEdyYWNlTXOIAQESMwoTcHJvdGVjdHNfb2xkZXJfd29yaxgKIAEoCEgCUhFwcm90ZWN0c09sZGVyV29ya4gBAUISChBfZGF0YWJhc2Vfc2NoZW1hQhMKEV9yZXN0YXJ0X2dyYWNlX21zQhYKFF9wcm90ZWN0c19vbGRlcl93b3JrImsKEE1hbmlmZXN0V29ya2Zsb3cSEgoEbmFtZRgBIAEoCVIEbmFtZRIeCgpkZWZpbml0aW9uGAIgASgJUgpkZWZpbml0aW9uEiMKDXJlbW92ZWRfc3RlcHMYAyADKAlSDHJlbW92ZWRTdGVwcyJkCgxSZWdpc3RyYXRpb24SOAoIcmVmdXNhbHMYASADKAsyHC5iYXRvbi52MS5EZWNsYXJhdGlvblJlZnVzYWxSCHJlZnVzYWxzEhoKCHdhcm5pbmdzGAIgAygJUgh3YXJuaW5ncyLtAQoSRGVjbGFyYXRpb25SZWZ1c2FsEhIKBGtpbmQYASABKAlSBGtpbmQSEgoEbmFtZRgCIAEoCVIEbmFtZRIZCgVpbmRleBgDIAEoBUgAUgVpbmRleIgBARISCgRjb2RlGAQgASgJUgRjb2RlEhgKB21lc3NhZ2UYBSABKAlSB21lc3NhZ2USGQoFZmllbGQYBiABKAlIAVIFZmllbGSIAQESJgoMaXNfdXBncmFkaW5nGAcgASgISAJSC2lzVXBncmFkaW5niAEBQggKBl9pbmRleEIICgZfZmllbGRCDwoNX2lzX3VwZ3JhZGluZyKnAQoLVGFza1NvdXJjZXMSOgoHYnlfdGFzaxgBIAMoCzIhLmJhdG9uLnYxLlRhc2tTb3VyY2VzLkJ5VGFza0VudHJ5UgZieVRhc2sSIQoMaXNfdGVudGF0aXZlGAIgASgIUgtpc1RlbnRhdGl2ZRo5CgtCeVRhc2tFbnRyeRIQCgNrZXkYASABKAlSA2tleRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWU6AjgBIj0KEUF1dG9tYXRpY1ByZWZldGNoEigKBGxvc3QYASADKAsyFC5iYXRvbi52MS5BdHRlbXB0UmVmUgRsb3N0Is4GCg5UYXNrRGVmaW5pdGlvbhISCgRuYW1lGAEgASgJUgRuYW1lEiAKC2Rlc2NyaXB0aW9uGAIgASgJUgtkZXNjcmlwdGlvbhImCgxtYXhfYXR0ZW1wdHMYAyABKAVIAFILbWF4QXR0ZW1wdHOIAQESKwoFcmV0cnkYBCABKAsyFS5iYXRvbi52MS5SZXRyeVBvbGljeVIFcmV0cnkSMQoSYXR0ZW1wdF90aW1lb3V0X21zGAUgASgDSAFSEGF0dGVtcHRUaW1lb3V0TXOIAQESLQoQcXVldWVfdGltZW91dF9tcxgGIAEoA0gCUg5xdWV1ZVRpbWVvdXRNc4gBARIkCgtkZWFkbGluZV9tcxgHIAEoA0gDUgpkZWFkbGluZU1ziAEBEjUKFGhlYXJ0YmVhdF90aW1lb3V0X21zGAggASgDSARSEmhlYXJ0YmVhdFRpbWVvdXRNc4gBARIrCg9jYW5jZWxfZ3JhY2VfbXMYCSABKANIBVINY2FuY2VsR3JhY2VNc4gBARIhCgxpbnB1dF9zY2hlbWEYCiABKAxSC2lucHV0U2NoZW1hEjkKCnVwZGF0ZWRfYXQYCyABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgl1cGRhdGVkQXQSFAoFcXVldWUYDCABKAlSBXF1ZXVlEioKBmxpbWl0cxgOIAMoCzISLmJhdG9uLnYxLkpvYkxpbWl0UgZsaW1pdHMSFgoGbm90aWZ5GA0gAygJUgZub3RpZnkSJQoFd2FudHMYDyABKAsyDy5iYXRvbi52MS5XYW50c1IFd2FudHMSLgoFYmF0Y2gYECABKAsyEy5iYXRvbi52MS5UYXNrQmF0Y2hIBlIFYmF0Y2iIAQESIwoKaWRlbXBvdGVudBgRIAEoCEgHUgppZGVtcG90ZW50iAEBQg8KDV9tYXhfYXR0ZW1wdHNCFQoTX2F0dGVtcHRfdGltZW91dF9tc0ITChFfcXVldWVfdGltZW91dF9tc0IOCgxfZGVhZGxpbmVfbXNCFwoVX2hlYXJ0YmVhdF90aW1lb3V0X21zQhIKEF9jYW5jZWxfZ3JhY2VfbXNCCAoGX2JhdGNoQg0KC19pZGVtcG90ZW50IlcKCVRhc2tCYXRjaBISCgRzaXplGAEgASgFUgRzaXplEhcKB3dhaXRfbXMYAiABKAVSBndhaXRNcxIVCgNrZXkYAyABKAlIAFIDa2V5iAEBQgYKBF9rZXki/AQKB1dlbGNvbWUSFgoGc2VydmVyGAEgASgJUgZzZXJ2ZXISGQoIbGVhc2VfbXMYAiABKANSB2xlYXNlTXMSMgoVaGVhcnRiZWF0X2ludGVydmFsX21zGAMgASgDUhNoZWFydGJlYXRJbnRlcnZhbE1zEioKBXN0YWxlGAQgAygLMhQuYmF0b24udjEuQXR0ZW1wdFJlZlIFc3RhbGUSKgoRbWVzc2FnZV9ieXRlc19tYXgYBSABKANSD21lc3NhZ2VCeXRlc01heBIqChFwYXlsb2FkX2J5dGVzX21heBgGIAEoA1IPcGF5bG9hZEJ5dGVzTWF4EjsKGmlkbGVfaGVhcnRiZWF0X2ludGVydmFsX21zGAcgASgDUhdpZGxlSGVhcnRiZWF0SW50ZXJ2YWxNcxIfCghmZWF0dXJlcxgIIAEoCUgAUghmZWF0dXJlc4gBARIrCg92YWx1ZV9ieXRlc19tYXgYDCABKAVIAVINdmFsdWVCeXRlc01heIgBARItChBkZWZhdWx0X2xlYXNlX21zGA0gASgFSAJSDmRlZmF1bHRMZWFzZU1ziAEBEjYKCW5hbWVzYWtlcxgOIAEoCzITLmJhdG9uLnYxLk5hbWVzYWtlc0gDUgluYW1lc2FrZXOIAQESPwoMcmVnaXN0cmF0aW9uGA8gASgLMhYuYmF0b24udjEuUmVnaXN0cmF0aW9uSARSDHJlZ2lzdHJhdGlvbogBAUILCglfZmVhdHVyZXNCEgoQX3ZhbHVlX2J5dGVzX21heEITChFfZGVmYXVsdF9sZWFzZV9tc0IMCgpfbmFtZXNha2VzQg8KDV9yZWdpc3RyYXRpb24iPQoJTmFtZXNha2VzEjAKCW5hbWVzYWtlcxgBIAMoCzISLmJhdG9uLnYxLk5hbWVzYWtlUgluYW1lc2FrZXMiZgoITmFtZXNha2USEgoEdGFzaxgBIAEoCVIEdGFzaxIWCgZzb3VyY2UYAiABKAlSBnNvdXJjZRIWCgZ3b3JrZXIYAyABKAlSBndvcmtlchIWCgZxdWV1ZXMYBCADKAlSBnF1ZXVlcyI1CgpMZWFzZWRKb2JzEicKBGpvYnMYASADKAsyEy5iYXRvbi52MS5MZWFzZWRKb2JSBGpvYnMiwwcKCUxlYXNlZEpvYhIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSEgoEdGFzaxgDIAEoCVIEdGFzaxIUCgVxdWV1ZRgEIAEoCVIFcXVldWUSFAoFaW5wdXQYBSABKAxSBWlucHV0EiwKEmlucHV0X2NvbnRlbnRfdHlwZRgGIAEoCVIQaW5wdXRDb250ZW50VHlwZRIaCghwcmlvcml0eRgHIAEoBVIIcHJpb3JpdHkSIQoMbWF4X2F0dGVtcHRzGAggASgFUgttYXhBdHRlbXB0cxIjCg1mYWlsdXJlX2NvdW50GAkgASgFUgxmYWlsdXJlQ291bnQSOQoKY3JlYXRlZF9hdBgKIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSCWNyZWF0ZWRBdBISCgR0YWdzGAsgAygJUgR0YWdzEiEKDHRyYWNlX3BhcmVudBgMIAEoCVILdHJhY2VQYXJlbnQSLgoHc2VjcmV0cxgNIAEoCzIULmJhdG9uLnYxLkpvYlNlY3JldHNSB3NlY3JldHMSFAoFc2xvdHMYDiABKAVSBXNsb3RzEi0KEHJlc3VsdF9ieXRlc19tYXgYDyABKAVIAFIOcmVzdWx0Qnl0ZXNNYXiIAQESGgoGcnVuX2lkGBAgASgJSAFSBXJ1bklkiAEBEiwKD2lkZW1wb3RlbmN5X2tleRgRIAEoCUgCUg5pZGVtcG90ZW5jeUtleYgBARIkCgtoYXNfc3RyZWFtcxgSIAEoCEgDUgpoYXNTdHJlYW1ziAEBEh4KCGJhdGNoX2lkGBMgASgJSARSB2JhdGNoSWSIAQESKwoPbGFja3NfYmF0Y2hfa2V5GBQgASgISAVSDWxhY2tzQmF0Y2hLZXmIAQESKgoPaXNfYXRfbW9zdF9vbmNlGBUgASgISAZSDGlzQXRNb3N0T25jZYgBARImCgxmb2xsb3dzX2l0ZW0YFiABKAhIB1ILZm9sbG93c0l0ZW2IAQESIgoKdGltZW91dF9tcxgXIAEoA0gIUgl0aW1lb3V0TXOIAQFCEwoRX3Jlc3VsdF9ieXRlc19tYXhCCQoHX3J1bl9pZEISChBfaWRlbXBvdGVuY3lfa2V5Qg4KDF9oYXNfc3RyZWFtc0ILCglfYmF0Y2hfaWRCEgoQX2xhY2tzX2JhdGNoX2tleUISChBfaXNfYXRfbW9zdF9vbmNlQg8KDV9mb2xsb3dzX2l0ZW1CDQoLX3RpbWVvdXRfbXMiOwoKSm9iU2VjcmV0cxItCgdzZWNyZXRzGAEgAygLMhMuYmF0b24udjEuSm9iU2VjcmV0UgdzZWNyZXRzIjUKCUpvYlNlY3JldBISCgRuYW1lGAEgASgJUgRuYW1lEhQKBXZhbHVlGAIgASgJUgV2YWx1ZSJVCghPdXRjb21lcxIaCghzZXF1ZW5jZRgBIAEoA1IIc2VxdWVuY2USLQoIb3V0Y29tZXMYAiADKAsyES5iYXRvbi52MS5PdXRjb21lUghvdXRjb21lcyLqAwoHT3V0Y29tZRIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSEgoEa2luZBgDIAEoCVIEa2luZBIbCgZyZXN1bHQYBCABKAxIAFIGcmVzdWx0iAEBEigKBWVycm9yGAUgASgLMhIuYmF0b24udjEuSm9iRXJyb3JSBWVycm9yEh4KCGRlbGF5X21zGAYgASgDSAFSB2RlbGF5TXOIAQESHwoLZHVyYXRpb25fbXMYByABKANSCmR1cmF0aW9uTXMSIwoNY2xvc2VzX2xpbWl0cxgIIAEoCFIMY2xvc2VzTGltaXRzEiYKDGlzX3Vuc3RhcnRlZBgJIAEoCEgCUgtpc1Vuc3RhcnRlZIgBARIjCgtpc19pbl9kb3VidBgKIAEoCEgDUglpc0luRG91YnSIAQESIAoJaXNfc2hhcmVkGAsgASgISARSCGlzU2hhcmVkiAEBEiYKDGlzX2FiYW5kb25lZBgMIAEoCEgFUgtpc0FiYW5kb25lZIgBAUIJCgdfcmVzdWx0QgsKCV9kZWxheV9tc0IPCg1faXNfdW5zdGFydGVkQg4KDF9pc19pbl9kb3VidEIMCgpfaXNfc2hhcmVkQg8KDV9pc19hYmFuZG9uZWQikQEKC091dGNvbWVzQWNrEhoKCHNlcXVlbmNlGAEgASgDUghzZXF1ZW5jZRIqCgVzdGFsZRgCIAMoCzIULmJhdG9uLnYxLkF0dGVtcHRSZWZSBXN0YWxlEigKDWVhcmxpZXJfY291bnQYAyABKAVIAFIMZWFybGllckNvdW50iAEBQhAKDl9lYXJsaWVyX2NvdW50IkUKD1Byb2dyZXNzUmVwb3J0cxIyCgdyZXBvcnRzGAEgAygLMhguYmF0b24udjEuUHJvZ3Jlc3NSZXBvcnRSB3JlcG9ydHMi2wEKDlByb2dyZXNzUmVwb3J0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIZCgV2YWx1ZRgDIAEoDEgAUgV2YWx1ZYgBARIsCg9pc190cmFuc2ZlcnJpbmcYBCABKAhIAVIOaXNUcmFuc2ZlcnJpbmeIAQESIgoKaXNfb3ZlcmR1ZRgFIAEoCEgCUglpc092ZXJkdWWIAQFCCAoGX3ZhbHVlQhIKEF9pc190cmFuc2ZlcnJpbmdCDQoLX2lzX292ZXJkdWUiOAoITG9nQmF0Y2gSLAoHZW50cmllcxgBIAMoCzISLmJhdG9uLnYxLkxvZ0VudHJ5UgdlbnRyaWVzIq8BCghMb2dFbnRyeRIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSKgoCYXQYAyABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgJhdBIUCgVsZXZlbBgEIAEoCVIFbGV2ZWwSGAoHbWVzc2FnZRgFIAEoCVIHbWVzc2FnZRIWCgZmaWVsZHMYBiABKAxSBmZpZWxkcyJaCglIZWFydGJlYXQSGgoIc2VxdWVuY2UYASABKANSCHNlcXVlbmNlEiIKCmJsb2NrZWRfbXMYAiABKANIAFIJYmxvY2tlZE1ziAEBQg0KC19ibG9ja2VkX21zIkUKDEhlYXJ0YmVhdEFjaxIaCghzZXF1ZW5jZRgBIAEoA1IIc2VxdWVuY2USGQoIbGVhc2VfbXMYAiABKANSB2xlYXNlTXMifgoRUmVuZXdMZWFzZVJlcXVlc3QSGwoJd29ya2VyX2lkGAEgASgJUgh3b3JrZXJJZBIZCghsZWFzZV9tcxgCIAEoA1IHbGVhc2VNcxIiCgpibG9ja2VkX21zGAMgASgDSABSCWJsb2NrZWRNc4gBAUINCgtfYmxvY2tlZF9tcyJbChJSZW5ld0xlYXNlUmVzcG9uc2USGQoIbGVhc2VfbXMYASABKANSB2xlYXNlTXMSKgoRaGFzX290aGVyX3NlcnZlcnMYAiABKAhSD2hhc090aGVyU2VydmVycyIHCgVEcmFpbiJBCgxTdG9wQXR0ZW1wdHMSMQoIYXR0ZW1wdHMYASADKAsyFS5iYXRvbi52MS5TdG9wQXR0ZW1wdFIIYXR0ZW1wdHMixwEKC1N0b3BBdHRlbXB0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIWCgZyZWFzb24YAyABKAlSBnJlYXNvbhIZCghncmFjZV9tcxgEIAEoA1IHZ3JhY2VNcxIYCgdtZXNzYWdlGAUgASgJUgdtZXNzYWdlEigKDWhvbGRzX3Blcm1pdHMYBiABKAhIAFIMaG9sZHNQZXJtaXRziAEBQhAKDl9ob2xkc19wZXJtaXRzIiEKB0dvb2RieWUSFgoGcmVhc29uGAEgASgJUgZyZWFzb24ymQEKDVdvcmtlclNlcnZpY2USPwoHQ29ubmVjdBIXLmJhdG9uLnYxLldvcmtlck1lc3NhZ2UaFy5iYXRvbi52MS5TZXJ2ZXJNZXNzYWdlKAEwARJHCgpSZW5ld0xlYXNlEhsuYmF0b24udjEuUmVuZXdMZWFzZVJlcXVlc3QaHC5iYXRvbi52MS5SZW5ld0xlYXNlUmVzcG9uc2ViBnByb3RvMwqWBQoUYmF0b24vdjEvYWRtaW4ucHJvdG8SCGJhdG9uLnYxGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIhQKEkxpc3RTZXJ2ZXJzUmVxdWVzdCJBChNMaXN0U2VydmVyc1Jlc3BvbnNlEioKB3NlcnZlcnMYASADKAsyEC5iYXRvbi52MS5TZXJ2ZXJSB3NlcnZlcnMimwMKBlNlcnZlchIOCgJpZBgBIAEoCVICaWQSEgoEbmFtZRgCIAEoCVIEbmFtZRIYCgd2ZXJzaW9uGAMgASgJUgd2ZXJzaW9uEjkKCnN0YXJ0ZWRfYXQYBCABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUglzdGFydGVkQXQSOQoKcmVuZXdlZF9hdBgFIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBSCXJlbmV3ZWRBdBIhCgx3b3JrZXJfY291bnQYBiABKAVSC3dvcmtlckNvdW50EhkKCGlzX2FsaXZlGAcgASgIUgdpc0FsaXZlEhIKBHRlcm0YCCABKANSBHRlcm0SHwoLaXNfZHJhaW5pbmcYCSABKAhSCmlzRHJhaW5pbmcSIQoMZ3JwY19hZGRyZXNzGAogASgJUgtncnBjQWRkcmVzcxIhCgxodHRwX2FkZHJlc3MYCyABKAlSC2h0dHBBZGRyZXNzEiQKDmNsb2NrX2FoZWFkX21zGAwgASgDUgxjbG9ja0FoZWFkTXMyVAoNU2VydmVyU2VydmljZRJDCgRMaXN0EhwuYmF0b24udjEuTGlzdFNlcnZlcnNSZXF1ZXN0Gh0uYmF0b24udjEuTGlzdFNlcnZlcnNSZXNwb25zZWIGcHJvdG8zCvwGChliYXRvbi92MS9kZXBsb3ltZW50LnByb3RvEghiYXRvbi52MRoVYmF0b24vdjEvd29ya2VyLnByb3RvIrkBChFEZWNsYXJhdGlvbkNoYW5nZRIWCgZhY3Rpb24YASABKAlSBmFjdGlvbhISCgRraW5kGAIgASgJUgRraW5kEhIKBG5hbWUYAyABKAlSBG5hbWUSFAoFdGl0bGUYBCABKAlSBXRpdGxlEi0KBmZpZWxkcxgFIAMoCzIVLmJhdG9uLnYxLkZpZWxkQ2hhbmdlUgZmaWVsZHMSHwoLZmllbGRfY291bnQYBiABKAVSCmZpZWxkQ291bnQibgoLRmllbGRDaGFuZ2USEgoEcGF0aBgBIAEoCVIEcGF0aBIbCgZiZWZvcmUYAiABKAlIAFIGYmVmb3JliAEBEhkKBWFmdGVyGAMgASgJSAFSBWFmdGVyiAEBQgkKB19iZWZvcmVCCAoGX2FmdGVyIq4BChZDaGVja0RlcGxveW1lbnRSZXF1ZXN0EjoKC2RlZmluaXRpb25zGAEgAygLMhguYmF0b24udjEuVGFza0RlZmluaXRpb25SC2RlZmluaXRpb25zEjMKCG1hbmlmZXN0GAIgASgLMhIuYmF0b24udjEuTWFuaWZlc3RIAFIIbWFuaWZlc3SIAQESFgoGcXVldWVzGAMgAygJUgZxdWV1ZXNCCwoJX21hbmlmZXN0IrsBCg9EZXBsb3ltZW50Q2hlY2sSNQoHY2hhbmdlcxgBIAMoCzIbLmJhdG9uLnYxLkRlY2xhcmF0aW9uQ2hhbmdlUgdjaGFuZ2VzEiEKDGNoYW5nZV9jb3VudBgCIAEoBVILY2hhbmdlQ291bnQSNAoHZGFuZ2VycxgDIAMoCzIaLmJhdG9uLnYxLkRlcGxveW1lbnREYW5nZXJSB2RhbmdlcnMSGAoHbm90aWNlcxgEIAMoCVIHbm90aWNlcyJAChBEZXBsb3ltZW50RGFuZ2VyEhIKBGtpbmQYASABKAlSBGtpbmQSGAoHbWVzc2FnZRgCIAEoCVIHbWVzc2FnZTJZChFEZXBsb3ltZW50U2VydmljZRJECgVDaGVjaxIgLmJhdG9uLnYxLkNoZWNrRGVwbG95bWVudFJlcXVlc3QaGS5iYXRvbi52MS5EZXBsb3ltZW50Q2hlY2tiBnByb3RvMwqLBwoUYmF0b24vdjEvdmFsdWUucHJvdG8SCGJhdG9uLnYxIhcKFUdldFZhbHVlTGltaXRzUmVxdWVzdCKEAQoLVmFsdWVMaW1pdHMSKgoRcGF5bG9hZF9ieXRlc19tYXgYASABKAVSD3BheWxvYWRCeXRlc01heBImCg92YWx1ZV9ieXRlc19tYXgYAiABKAVSDXZhbHVlQnl0ZXNNYXgSIQoMaXNfc3VwcG9ydGVkGAMgASgIUgtpc1N1cHBvcnRlZCJ2ChNQdXRWYWx1ZVBhcnRSZXF1ZXN0Eg4KAmlkGAEgASgJUgJpZBIUCgVpbmRleBgCIAEoBVIFaW5kZXgSEgoEZGF0YRgDIAEoDFIEZGF0YRIaCgZqb2JfaWQYBCABKAlIAFIFam9iSWSIAQFCCQoHX2pvYl9pZCIWChRQdXRWYWx1ZVBhcnRSZXNwb25zZSI7ChNHZXRWYWx1ZVBhcnRSZXF1ZXN0Eg4KAmlkGAEgASgJUgJpZBIUCgVpbmRleBgCIAEoBVIFaW5kZXgiHwoJVmFsdWVQYXJ0EhIKBGRhdGEYASABKAxSBGRhdGEiegoUR2V0Q2hpbGRJbnB1dFJlcXVlc3QSFQoGcnVuX2lkGAEgASgJUgVydW5JZBIVCgZqb2JfaWQYAiABKAlSBWpvYklkEhIKBG5hbWUYAyABKAlSBG5hbWUSIAoLY29tcGVuc2F0ZXMYBCABKAlSC2NvbXBlbnNhdGVzIjEKCkNoaWxkSW5wdXQSGQoFaW5wdXQYASABKAlIAFIFaW5wdXSIAQFCCAoGX2lucHV0MqMCCgxWYWx1ZVNlcnZpY2USQwoJR2V0TGltaXRzEh8uYmF0b24udjEuR2V0VmFsdWVMaW1pdHNSZXF1ZXN0GhUuYmF0b24udjEuVmFsdWVMaW1pdHMSSAoHUHV0UGFydBIdLmJhdG9uLnYxLlB1dFZhbHVlUGFydFJlcXVlc3QaHi5iYXRvbi52MS5QdXRWYWx1ZVBhcnRSZXNwb25zZRI9CgdHZXRQYXJ0Eh0uYmF0b24udjEuR2V0VmFsdWVQYXJ0UmVxdWVzdBoTLmJhdG9uLnYxLlZhbHVlUGFydBJFCg1HZXRDaGlsZElucHV0Eh4uYmF0b24udjEuR2V0Q2hpbGRJbnB1dFJlcXVlc3QaFC5iYXRvbi52MS5DaGlsZElucHV0YgZwcm90bzMKmhcKF2JhdG9uL3YxL3dvcmtmbG93LnByb3RvEghiYXRvbi52MRoXYmF0b24vdjEvZnVuY3Rpb24ucHJvdG8aEmJhdG9uL3YxL2pvYi5wcm90bxofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byKTAQoIV29ya2Zsb3cSEgoEbmFtZRgBIAEoCVIEbmFtZRIYCgd2ZXJzaW9uGAIgASgFUgd2ZXJzaW9uEjkKCmNyZWF0ZWRfYXQYAyABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgljcmVhdGVkQXQSHgoKZGVmaW5pdGlvbhgEIAEoCVIKZGVmaW5pdGlvbiKXAQoSUHV0V29ya2Zsb3dSZXF1ZXN0Eh4KCmRlZmluaXRpb24YASABKAlSCmRlZmluaXRpb24SHgoLaXNfbmV3X29ubHkYAiABKAhSCWlzTmV3T25seRI1CgdyZW1vdmVkGAMgASgLMhYuYmF0b24udjEuUmVtb3ZlZFN0ZXBzSABSB3JlbW92ZWSIAQFCCgoIX3JlbW92ZWQiJAoMUmVtb3ZlZFN0ZXBzEhQKBW5hbWVzGAEgAygJUgVuYW1lcyJcChNQdXRXb3JrZmxvd1Jlc3BvbnNlEi4KCHdvcmtmbG93GAEgASgLMhIuYmF0b24udjEuV29ya2Zsb3dSCHdvcmtmbG93EhUKBmlzX25ldxgCIAEoCFIFaXNOZXcikAUKD1N0YXJ0UnVuUmVxdWVzdBIaCgh3b3JrZmxvdxgBIAEoCVIId29ya2Zsb3cSHQoHdmVyc2lvbhgCIAEoBUgAUgd2ZXJzaW9uiAEBEh4KCmRlZmluaXRpb24YAyABKAlSCmRlZmluaXRpb24SFAoFaW5wdXQYBCABKAlSBWlucHV0EiUKDmNvcnJlbGF0aW9uX2lkGAUgASgJUg1jb3JyZWxhdGlvbklkEhIKBHRhZ3MYBiADKAlSBHRhZ3MSJwoPaWRlbXBvdGVuY3lfa2V5GAcgASgJUg5pZGVtcG90ZW5jeUtleRIoCgVsaW1pdBgIIAEoCzISLmJhdG9uLnYxLlJ1bkxpbWl0UgVsaW1pdBIbCgl3aGVuX2Z1bGwYCSABKAlSCHdoZW5GdWxsEiEKDHRyYWNlX3BhcmVudBgKIAEoCVILdHJhY2VQYXJlbnQSHgoIZGVsYXlfbXMYCyABKANIAVIHZGVsYXlNc4gBARIxCgZydW5fYXQYDCABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgVydW5BdBIgCgl3YWl0ZWRfbXMYDSABKANIAlIId2FpdGVkTXOIAQESLgoIZGVib3VuY2UYDiABKAsyEi5iYXRvbi52MS5EZWJvdW5jZVIIZGVib3VuY2USIgoKdW5pcXVlX2tleRgPIAEoCUgDUgl1bmlxdWVLZXmIAQESKwoPZXZlbnRzX2FmdGVyX21zGBAgASgBSARSDWV2ZW50c0FmdGVyTXOIAQFCCgoIX3ZlcnNpb25CCwoJX2RlbGF5X21zQgwKCl93YWl0ZWRfbXNCDQoLX3VuaXF1ZV9rZXlCEgoQX2V2ZW50c19hZnRlcl9tcyIyCghSdW5MaW1pdBIQCgNrZXkYASABKAlSA2tleRIUCgVjb3VudBgCIAEoBVIFY291bnQiTAoQU3RhcnRSdW5SZXNwb25zZRIVCgZydW5faWQYASABKAlSBXJ1bklkEiEKDGlzX2R1cGxpY2F0ZRgCIAEoCFILaXNEdXBsaWNhdGUiQQoQU3RhcnRSdW5zUmVxdWVzdBItCgRydW5zGAEgAygLMhkuYmF0b24udjEuU3RhcnRSdW5SZXF1ZXN0UgRydW5zIkMKEVN0YXJ0UnVuc1Jlc3BvbnNlEi4KBHJ1bnMYASADKAsyGi5iYXRvbi52MS5TdGFydFJ1blJlc3BvbnNlUgRydW5zIqUBChBTaWduYWxSdW5SZXF1ZXN0EhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSEgoEbmFtZRgCIAEoCVIEbmFtZRIYCgdwYXlsb2FkGAMgASgJUgdwYXlsb2FkEhsKCXNpZ25hbF9pZBgEIAEoCVIIc2lnbmFsSWQSIQoJZXhlY3V0aW9uGAUgASgFSABSCWV4ZWN1dGlvbogBAUIMCgpfZXhlY3V0aW9uIhMKEVNpZ25hbFJ1blJlc3BvbnNlIocBChZMaXN0U3RlcFJlY29yZHNSZXF1ZXN0EhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSGgoIcmV2aXNpb24YAiABKAVSCHJldmlzaW9uEjEKBGNvZGUYAyABKAsyGC5iYXRvbi52MS5JbnB1dFRlbXBsYXRlc0gAUgRjb2RliAEBQgcKBV9jb2RlIkcKDklucHV0VGVtcGxhdGVzEjUKCXRlbXBsYXRlcxgBIAMoCzIXLmJhdG9uLnYxLklucHV0VGVtcGxhdGVSCXRlbXBsYXRlcyJZCg1JbnB1dFRlbXBsYXRlEhIKBGtpbmQYASABKAlSBGtpbmQSEgoEbmFtZRgCIAEoCVIEbmFtZRIXCgR0ZXh0GAMgASgMSABSBHRleHSIAQFCBwoFX3RleHQi4QEKF0xpc3RTdGVwUmVjb3Jkc1Jlc3BvbnNlEi4KB3JlY29yZHMYASADKAsyFC5iYXRvbi52MS5TdGVwUmVjb3JkUgdyZWNvcmRzEhoKCHJldmlzaW9uGAIgASgFUghyZXZpc2lvbhIZCghoYXNfbW9yZRgDIAEoCFIHaGFzTW9yZRIZCgVpbnB1dBgEIAEoCUgAUgVpbnB1dIgBARIoCg1pbnB1dF9wcm9ibGVtGAUgASgJSAFSDGlucHV0UHJvYmxlbYgBAUIICgZfaW5wdXRCEAoOX2lucHV0X3Byb2JsZW0iggEKClJ1bkFkZHJlc3MSFQoGcnVuX2lkGAEgASgJUgVydW5JZBIaCgh3b3JrZmxvdxgCIAEoCVIId29ya2Zsb3cSEAoDa2V5GAMgASgJUgNrZXkSLwoFc3RhcnQYBCABKAsyGS5iYXRvbi52MS5TdGFydFJ1blJlcXVlc3RSBXN0YXJ0IqIBChJTZW5kTWVzc2FnZVJlcXVlc3QSJAoCdG8YASABKAsyFC5iYXRvbi52MS5SdW5BZGRyZXNzUgJ0bxISCgRuYW1lGAIgASgJUgRuYW1lEhgKB3BheWxvYWQYAyABKAxSB3BheWxvYWQSDgoCaWQYBCABKAlSAmlkEhwKB3dhaXRfbXMYBSABKAVIAFIGd2FpdE1ziAEBQgoKCF93YWl0X21zIksKE1NlbmRNZXNzYWdlUmVzcG9uc2USFQoGcnVuX2lkGAEgASgJUgVydW5JZBIdCgppc19zdGFydGVkGAIgASgIUglpc1N0YXJ0ZWQyVQoPV29ya2Zsb3dTZXJ2aWNlEkIKA1B1dBIcLmJhdG9uLnYxLlB1dFdvcmtmbG93UmVxdWVzdBodLmJhdG9uLnYxLlB1dFdvcmtmbG93UmVzcG9uc2UysAIKClJ1blNlcnZpY2USRgoLU3RhcnRVbmlxdWUSGi5iYXRvbi52MS5TdGFydFJ1bnNSZXF1ZXN0GhsuYmF0b24udjEuU3RhcnRSdW5zUmVzcG9uc2USQQoGU2lnbmFsEhouYmF0b24udjEuU2lnbmFsUnVuUmVxdWVzdBobLmJhdG9uLnYxLlNpZ25hbFJ1blJlc3BvbnNlEkMKBFNlbmQSHC5iYXRvbi52MS5TZW5kTWVzc2FnZVJlcXVlc3QaHS5iYXRvbi52MS5TZW5kTWVzc2FnZVJlc3BvbnNlElIKC0xpc3RSZWNvcmRzEiAuYmF0b24udjEuTGlzdFN0ZXBSZWNvcmRzUmVxdWVzdBohLmJhdG9uLnYxLkxpc3RTdGVwUmVjb3Jkc1Jlc3BvbnNlYgZwcm90bzM="))
    globals().update({made.__name__: made for made in GetMessages(_FILES.file).values()})
