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
        knows_rules: bool
        sources: TaskSources
        keeps_definitions: bool
        manifest: Manifest
        has_deadline: bool
        held_secrets: JobSecrets
        def __init__(self, *, worker_id: str | None = ..., name: str | None = ..., tasks: Iterable[TaskDefinition] | None = ..., queues: Iterable[str] | None = ..., slots: int | None = ..., prefetch: int | None = ..., labels: Mapping[str, str] | None = ..., host: str | None = ..., pid: int | None = ..., sdk: str | None = ..., lease_ms: int | None = ..., held: Iterable[HeldAttempt] | None = ..., connection: int | None = ..., automatic_prefetch: AutomaticPrefetch | None = ..., code_versions: Mapping[str, str] | None = ..., knows_rules: bool | None = ..., sources: TaskSources | None = ..., keeps_definitions: bool | None = ..., manifest: Manifest | None = ..., has_deadline: bool | None = ..., held_secrets: JobSecrets | None = ...) -> None: ...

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
    _FILES = FileDescriptorSet.FromString(b64decode("Cv8BCh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvEg9nb29nbGUucHJvdG9idWYiOwoJVGltZXN0YW1wEhgKB3NlY29uZHMYASABKANSB3NlY29uZHMSFAoFbmFub3MYAiABKAVSBW5hbm9zQoUBChNjb20uZ29vZ2xlLnByb3RvYnVmQg5UaW1lc3RhbXBQcm90b1ABWjJnb29nbGUuZ29sYW5nLm9yZy9wcm90b2J1Zi90eXBlcy9rbm93bi90aW1lc3RhbXBwYvgBAaICA0dQQqoCHkdvb2dsZS5Qcm90b2J1Zi5XZWxsS25vd25UeXBlc2IGcHJvdG8zCsQbChJiYXRvbi92MS9qb2IucHJvdG8SCGJhdG9uLnYxGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIrkLCgdKb2JTcGVjEhIKBHRhc2sYASABKAlSBHRhc2sSFAoFaW5wdXQYAiABKAxSBWlucHV0EiwKEmlucHV0X2NvbnRlbnRfdHlwZRgDIAEoCVIQaW5wdXRDb250ZW50VHlwZRIUCgVxdWV1ZRgEIAEoCVIFcXVldWUSHwoIcHJpb3JpdHkYBSABKAVIAFIIcHJpb3JpdHmIAQESHgoIZGVsYXlfbXMYBiABKANIAVIHZGVsYXlNc4gBARIxCgZydW5fYXQYByABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgVydW5BdBImCgxtYXhfYXR0ZW1wdHMYCCABKAVIAlILbWF4QXR0ZW1wdHOIAQESKwoFcmV0cnkYCSABKAsyFS5iYXRvbi52MS5SZXRyeVBvbGljeVIFcmV0cnkSMQoSYXR0ZW1wdF90aW1lb3V0X21zGAogASgDSANSEGF0dGVtcHRUaW1lb3V0TXOIAQESLQoQcXVldWVfdGltZW91dF9tcxgLIAEoA0gEUg5xdWV1ZVRpbWVvdXRNc4gBARIkCgtkZWFkbGluZV9tcxgMIAEoA0gFUgpkZWFkbGluZU1ziAEBEjUKFGhlYXJ0YmVhdF90aW1lb3V0X21zGA0gASgDSAZSEmhlYXJ0YmVhdFRpbWVvdXRNc4gBARIrCg9jYW5jZWxfZ3JhY2VfbXMYDiABKANIB1INY2FuY2VsR3JhY2VNc4gBARISCgR0YWdzGA8gAygJUgR0YWdzEicKD2lkZW1wb3RlbmN5X2tleRgQIAEoCVIOaWRlbXBvdGVuY3lLZXkSHQoKdW5pcXVlX2tleRgRIAEoCVIJdW5pcXVlS2V5Eh8KC29uX2NvbmZsaWN0GBIgASgJUgpvbkNvbmZsaWN0EiEKDHRyYWNlX3BhcmVudBgTIAEoCVILdHJhY2VQYXJlbnQSJQoFd2FudHMYFCABKAsyDy5iYXRvbi52MS5XYW50c1IFd2FudHMSIAoJd2FpdGVkX21zGBUgASgDSAhSCHdhaXRlZE1ziAEBEi4KCGRlYm91bmNlGBYgASgLMhIuYmF0b24udjEuRGVib3VuY2VSCGRlYm91bmNlEiMKC2lzX2luX29yZGVyGBcgASgISAlSCWlzSW5PcmRlcogBARIjCgppZGVtcG90ZW50GBggASgISApSCmlkZW1wb3RlbnSIAQESJgoMdW5pcXVlX3Njb3BlGBkgASgJSAtSC3VuaXF1ZVNjb3BliAEBEiYKDHJldGVudGlvbl9tcxgaIAEoA0gMUgtyZXRlbnRpb25Nc4gBARIvChFkZWFkX3JldGVudGlvbl9tcxgbIAEoA0gNUg9kZWFkUmV0ZW50aW9uTXOIAQESJgoMZmlsbF9zZWNyZXRzGBwgASgISA5SC2ZpbGxTZWNyZXRziAEBEiIKCnN0YXJ0ZWRfYnkYHSABKAlID1IJc3RhcnRlZEJ5iAEBEi0KEGZvbGxvd3NfYWxsX2pvYnMYHiABKAhIEFIOZm9sbG93c0FsbEpvYnOIAQFCCwoJX3ByaW9yaXR5QgsKCV9kZWxheV9tc0IPCg1fbWF4X2F0dGVtcHRzQhUKE19hdHRlbXB0X3RpbWVvdXRfbXNCEwoRX3F1ZXVlX3RpbWVvdXRfbXNCDgoMX2RlYWRsaW5lX21zQhcKFV9oZWFydGJlYXRfdGltZW91dF9tc0ISChBfY2FuY2VsX2dyYWNlX21zQgwKCl93YWl0ZWRfbXNCDgoMX2lzX2luX29yZGVyQg0KC19pZGVtcG90ZW50Qg8KDV91bmlxdWVfc2NvcGVCDwoNX3JldGVudGlvbl9tc0IUChJfZGVhZF9yZXRlbnRpb25fbXNCDwoNX2ZpbGxfc2VjcmV0c0INCgtfc3RhcnRlZF9ieUITChFfZm9sbG93c19hbGxfam9icyJvCghEZWJvdW5jZRIQCgNrZXkYASABKAlSA2tleRIZCghkZWxheV9tcxgCIAEoA1IHZGVsYXlNcxIlCgxtYXhfZGVsYXlfbXMYAyABKANIAFIKbWF4RGVsYXlNc4gBAUIPCg1fbWF4X2RlbGF5X21zIokCCgVXYW50cxI5CghyZXF1aXJlcxgBIAMoCzIdLmJhdG9uLnYxLldhbnRzLlJlcXVpcmVzRW50cnlSCHJlcXVpcmVzEjYKB3ByZWZlcnMYAiADKAsyHC5iYXRvbi52MS5XYW50cy5QcmVmZXJzRW50cnlSB3ByZWZlcnMSFAoFc2xvdHMYAyABKAVSBXNsb3RzGjsKDVJlcXVpcmVzRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ARo6CgxQcmVmZXJzRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ASKSAQoLUmV0cnlQb2xpY3kSGgoIc3RyYXRlZ3kYASABKAlSCHN0cmF0ZWd5EhwKB2Jhc2VfbXMYAiABKANIAFIGYmFzZU1ziAEBEhoKBm1heF9tcxgDIAEoA0gBUgVtYXhNc4gBARIWCgZqaXR0ZXIYBCABKAlSBmppdHRlckIKCghfYmFzZV9tc0IJCgdfbWF4X21zIosBCg5TdWJtaXRSZXNwb25zZRIVCgZqb2JfaWQYASABKAlSBWpvYklkEiEKDGlzX2R1cGxpY2F0ZRgCIAEoCFILaXNEdXBsaWNhdGUSFAoFc3RhdGUYAyABKAlSBXN0YXRlEh0KB3dhcm5pbmcYBCABKAlIAFIHd2FybmluZ4gBAUIKCghfd2FybmluZyKEAQoSU3VibWl0TWFueVJlc3BvbnNlEiwKBGpvYnMYASADKAsyGC5iYXRvbi52MS5TdWJtaXRSZXNwb25zZVIEam9icxI0CgdyZWZ1c2VkGAIgASgLMhUuYmF0b24udjEuUmVmdXNlZEJ1bGtIAFIHcmVmdXNlZIgBAUIKCghfcmVmdXNlZCIvCg5SZWNvdmVyUmVxdWVzdBIdCgpyZXF1ZXN0X2lkGAEgASgJUglyZXF1ZXN0SWQiOQoWUmVsZWFzZVJlY2VpcHRzUmVxdWVzdBIfCgtyZXF1ZXN0X2lkcxgBIAMoCVIKcmVxdWVzdElkcyIZChdSZWxlYXNlUmVjZWlwdHNSZXNwb25zZSJHChNHZXRPcmRlcktleXNSZXF1ZXN0EjAKB2VudHJpZXMYASADKAsyFi5iYXRvbi52MS5FbnRyeU91dGxpbmVSB2VudHJpZXMixAEKDEVudHJ5T3V0bGluZRITCgJpZBgBIAEoCUgAUgJpZIgBARIXCgRraW5kGAIgASgJSAFSBGtpbmSIAQESFwoEbmFtZRgDIAEoCUgCUgRuYW1liAEBEh0KB2NvbnRlbnQYBCABKAlIA1IHY29udGVudIgBARIdCgdvcHRpb25zGAUgASgJSARSB29wdGlvbnOIAQFCBQoDX2lkQgcKBV9raW5kQgcKBV9uYW1lQgoKCF9jb250ZW50QgoKCF9vcHRpb25zIl8KFEdldE9yZGVyS2V5c1Jlc3BvbnNlEi0KB2VudHJpZXMYASADKAsyEy5iYXRvbi52MS5PcmRlcktleXNSB2VudHJpZXMSGAoHdmVyc2lvbhgCIAEoCVIHdmVyc2lvbiJYCglPcmRlcktleXMSFAoFaG9sZHMYASADKAlSBWhvbGRzEhYKBmF3YWl0cxgCIAMoCVIGYXdhaXRzEh0KCmlzX29yZGVyZWQYAyABKAhSCWlzT3JkZXJlZCKEAQoLUmVmdXNlZEJ1bGsSGAoHbWVzc2FnZRgBIAEoCVIHbWVzc2FnZRIoCgRqb2JzGAIgAygLMhQuYmF0b24udjEuUmVmdXNlZEpvYlIEam9icxIiCgppc19vcmRlcmVkGAMgASgISABSCWlzT3JkZXJlZIgBAUINCgtfaXNfb3JkZXJlZCJQCgpSZWZ1c2VkSm9iEhQKBWluZGV4GAEgASgFUgVpbmRleBISCgRjb2RlGAIgASgJUgRjb2RlEhgKB21lc3NhZ2UYAyABKAlSB21lc3NhZ2UiTgoISm9iRXJyb3ISEgoEY29kZRgBIAEoCVIEY29kZRIYCgdtZXNzYWdlGAIgASgJUgdtZXNzYWdlEhQKBXN0YWNrGAMgASgJUgVzdGFjazL2AQoKSm9iU2VydmljZRJBCgdSZWNvdmVyEhguYmF0b24udjEuUmVjb3ZlclJlcXVlc3QaHC5iYXRvbi52MS5TdWJtaXRNYW55UmVzcG9uc2USVgoPUmVsZWFzZVJlY2VpcHRzEiAuYmF0b24udjEuUmVsZWFzZVJlY2VpcHRzUmVxdWVzdBohLmJhdG9uLnYxLlJlbGVhc2VSZWNlaXB0c1Jlc3BvbnNlEk0KDEdldE9yZGVyS2V5cxIdLmJhdG9uLnYxLkdldE9yZGVyS2V5c1JlcXVlc3QaHi5iYXRvbi52MS5HZXRPcmRlcktleXNSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKkgkKGGJhdG9uL3YxL2FwcF9ldmVudC5wcm90bxIIYmF0b24udjEilQMKC0VtaXRSZXF1ZXN0EhQKBWV2ZW50GAEgASgJUgVldmVudBIYCgdwYXlsb2FkGAIgASgMUgdwYXlsb2FkEg4KAmlkGAMgASgJUgJpZBIhCgx0cmFjZV9wYXJlbnQYBCABKAlSC3RyYWNlUGFyZW50EjYKCHRhZ19saXN0GAUgASgLMhYuYmF0b24udjEuQXBwRXZlbnRUYWdzSABSB3RhZ0xpc3SIAQESJwoNd3JpdHRlbl9hdF9tcxgGIAEoAUgBUgt3cml0dGVuQXRNc4gBARImCgxpc19vdmVydGFrZW4YByABKAhIAlILaXNPdmVydGFrZW6IAQESIgoKc3RhcnRlZF9ieRgIIAEoCUgDUglzdGFydGVkQnmIAQESJgoMcmV0ZW50aW9uX21zGAkgASgDSARSC3JldGVudGlvbk1ziAEBQgsKCV90YWdfbGlzdEIQCg5fd3JpdHRlbl9hdF9tc0IPCg1faXNfb3ZlcnRha2VuQg0KC19zdGFydGVkX2J5Qg8KDV9yZXRlbnRpb25fbXMiIgoMQXBwRXZlbnRUYWdzEhIKBHRhZ3MYASADKAlSBHRhZ3MinAEKD0VtaXR0ZWRBcHBFdmVudBIOCgJpZBgBIAEoCVICaWQSIQoMaXNfZHVwbGljYXRlGAIgASgIUgtpc0R1cGxpY2F0ZRIpChBzdWJzY3JpYmVyX2NvdW50GAMgASgFUg9zdWJzY3JpYmVyQ291bnQSKwoRcXVhcmFudGluZWRfY291bnQYBCABKAVSEHF1YXJhbnRpbmVkQ291bnQikQIKE0FwcFN1YnNjcmlwdGlvblNwZWMSFAoFZXZlbnQYASABKAlSBWV2ZW50EhcKBHRhc2sYAiABKAlIAFIEdGFza4gBARIfCgh3b3JrZmxvdxgDIAEoCUgBUgh3b3JrZmxvd4gBARIbCgZmaWx0ZXIYBCABKAlIAlIGZmlsdGVyiAEBEhkKBWlucHV0GAUgASgMSANSBWlucHV0iAEBEjwKBnRhcmdldBgGIAEoCzIfLmJhdG9uLnYxLkFwcFN1YnNjcmlwdGlvblRhcmdldEgEUgZ0YXJnZXSIAQFCBwoFX3Rhc2tCCwoJX3dvcmtmbG93QgkKB19maWx0ZXJCCAoGX2lucHV0QgkKB190YXJnZXQigQEKFUFwcFN1YnNjcmlwdGlvblRhcmdldBIXCgR0YXNrGAEgASgJSABSBHRhc2uIAQESHwoId29ya2Zsb3cYAiABKAlIAVIId29ya2Zsb3eIAQESGAoHb3B0aW9ucxgDIAEoDFIHb3B0aW9uc0IHCgVfdGFza0ILCglfd29ya2Zsb3cySwoPQXBwRXZlbnRTZXJ2aWNlEjgKBEVtaXQSFS5iYXRvbi52MS5FbWl0UmVxdWVzdBoZLmJhdG9uLnYxLkVtaXR0ZWRBcHBFdmVudEIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMK0woKFGJhdG9uL3YxL2xpbWl0LnByb3RvEghiYXRvbi52MRofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byLOAQoHQnJlYWtlchIfCghmYWlsdXJlcxgBIAEoBUgAUghmYWlsdXJlc4gBARIeCghwcm9iZV9tcxgCIAEoA0gBUgdwcm9iZU1ziAEBEiUKDHByb2JlX21heF9tcxgDIAEoA0gCUgpwcm9iZU1heE1ziAEBEiEKCmdpdmVfdXBfbXMYBCABKANIA1IIZ2l2ZVVwTXOIAQFCCwoJX2ZhaWx1cmVzQgsKCV9wcm9iZV9tc0IPCg1fcHJvYmVfbWF4X21zQg0KC19naXZlX3VwX21zIrgBCgtMaW1pdFJlcG9ydBImCgxjbG9zZWRfbGltaXQYASABKAlIAFILY2xvc2VkTGltaXSIAQESNgoFdXNhZ2UYAiADKAsyIC5iYXRvbi52MS5MaW1pdFJlcG9ydC5Vc2FnZUVudHJ5UgV1c2FnZRo4CgpVc2FnZUVudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgBUgV2YWx1ZToCOAFCDwoNX2Nsb3NlZF9saW1pdCLJBAoISm9iTGltaXQSEgoEbmFtZRgBIAEoCVIEbmFtZRIUCgVxdWV1ZRgCIAEoCVIFcXVldWUSEgoEdGFzaxgDIAEoCVIEdGFzaxIQCgNrZXkYBCABKAlSA2tleRIZCgVjb3VudBgFIAEoBUgAUgVjb3VudIgBARIYCgdwZXJtaXRzGAYgASgJUgdwZXJtaXRzEjkKCnVwZGF0ZWRfYXQYByABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgl1cGRhdGVkQXQSJgoEa2V5cxgIIAMoCzISLmJhdG9uLnYxLkxpbWl0S2V5UgRrZXlzEiUKBHJhdGUYCSABKAsyES5iYXRvbi52MS5Kb2JSYXRlUgRyYXRlEhYKBndlaWdodBgKIAEoCVIGd2VpZ2h0EhsKCXdoZW5fZnVsbBgLIAEoCVIId2hlbkZ1bGwSHQoHb3JkZXJlZBgMIAEoCEgBUgdvcmRlcmVkiAEBEiAKCXdoZW5fZGVhZBgNIAEoCUgCUgh3aGVuRGVhZIgBARIbCgZjb3VudHMYDiABKAlIA1IGY291bnRziAEBEiAKCXNoYXJlZF9hcxgPIAEoCUgEUghzaGFyZWRBc4gBARIwCgdicmVha2VyGBAgASgLMhEuYmF0b24udjEuQnJlYWtlckgFUgdicmVha2VyiAEBQggKBl9jb3VudEIKCghfb3JkZXJlZEIMCgpfd2hlbl9kZWFkQgkKB19jb3VudHNCDAoKX3NoYXJlZF9hc0IKCghfYnJlYWtlciJ8CgdKb2JSYXRlEhQKBWNvdW50GAEgASgFUgVjb3VudBIVCgZwZXJfbXMYAiABKANSBXBlck1zEhkKBWJ1cnN0GAMgASgFSABSBWJ1cnN0iAEBEh8KC2lzX3dpbmRvd2VkGAQgASgIUgppc1dpbmRvd2VkQggKBl9idXJzdCKLAQoITGltaXRLZXkSEAoDa2V5GAEgASgJUgNrZXkSFQoGaW5fdXNlGAIgASgFUgVpblVzZRIjCg13YWl0aW5nX2NvdW50GAMgASgFUgx3YWl0aW5nQ291bnQSIgoKYmxvY2tlZF9ieRgEIAEoCUgAUglibG9ja2VkQnmIAQFCDQoLX2Jsb2NrZWRfYnlCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCtIYChdiYXRvbi92MS9mdW5jdGlvbi5wcm90bxIIYmF0b24udjEaEmJhdG9uL3YxL2pvYi5wcm90bxoUYmF0b24vdjEvbGltaXQucHJvdG8i0QkKClN0ZXBSZWNvcmQSFgoGbnVtYmVyGAEgASgFUgZudW1iZXISEwoFYXRfbXMYAiABKANSBGF0TXMSEgoEbmFtZRgDIAEoCVIEbmFtZRISCgRraW5kGAQgASgJUgRraW5kEhQKBXN0YXRlGAUgASgJUgVzdGF0ZRIUCgVhZnRlchgGIAEoBVIFYWZ0ZXISFgoGdGFyZ2V0GAcgASgJUgZ0YXJnZXQSGgoIYXR0ZW1wdHMYCCABKAVSCGF0dGVtcHRzEh8KC2R1cmF0aW9uX21zGAkgASgDUgpkdXJhdGlvbk1zEhsKBm91dHB1dBgKIAEoDEgAUgZvdXRwdXSIAQESKAoFZXJyb3IYCyABKAsyEi5iYXRvbi52MS5Kb2JFcnJvclIFZXJyb3ISHwoLaXNfdW5kb2FibGUYDCABKAhSCmlzVW5kb2FibGUSIAoLY29tcGVuc2F0ZXMYDSABKAlSC2NvbXBlbnNhdGVzEhQKBXJvdW5kGA4gASgFUgVyb3VuZBIjCgtpc19pbl9kb3VidBgPIAEoCEgBUglpc0luRG91YnSIAQESHgoIaXNfYWRkZWQYECABKAhIAlIHaXNBZGRlZIgBARIjCgtpc19jbGVhbl91cBgRIAEoCEgDUglpc0NsZWFuVXCIAQESHQoHYXJyaXZhbBgSIAEoA0gEUgdhcnJpdmFsiAEBEhoKBmR1ZV9tcxgTIAEoA0gFUgVkdWVNc4gBARIgCgl3YWl0c19mb3IYGSABKAlIBlIId2FpdHNGb3KIAQESJgoMY29kZV92ZXJzaW9uGBogASgJSAdSC2NvZGVWZXJzaW9uiAEBEiIKCmlzX2tleWxlc3MYGyABKAhICFIJaXNLZXlsZXNziAEBEhkKBXJ1bGVzGBwgASgJSAlSBXJ1bGVziAEBEigKDWlzX2lkZW1wb3RlbnQYHSABKAhIClIMaXNJZGVtcG90ZW50iAEBEiwKEGlzX3VuZG9uZV9ieV9rZXkYHiABKAhIC1INaXNVbmRvbmVCeUtleYgBARIWCgZsb3NlcnMYHyADKAlSBmxvc2VycxInCg1oYXNfc2hvcnRfa2V5GCAgASgISAxSC2hhc1Nob3J0S2V5iAEBEiwKD2ZhaWxzX3VuaGFuZGxlZBghIAEoCEgNUg5mYWlsc1VuaGFuZGxlZIgBARIuChBwcmVkYXRlc191cGdyYWRlGCIgASgISA5SD3ByZWRhdGVzVXBncmFkZYgBARIrCg9leGN1c2VkX3dhaXRfbXMYIyABKANID1INZXhjdXNlZFdhaXRNc4gBAUIJCgdfb3V0cHV0Qg4KDF9pc19pbl9kb3VidEILCglfaXNfYWRkZWRCDgoMX2lzX2NsZWFuX3VwQgoKCF9hcnJpdmFsQgkKB19kdWVfbXNCDAoKX3dhaXRzX2ZvckIPCg1fY29kZV92ZXJzaW9uQg0KC19pc19rZXlsZXNzQggKBl9ydWxlc0IQCg5faXNfaWRlbXBvdGVudEITChFfaXNfdW5kb25lX2J5X2tleUIQCg5faGFzX3Nob3J0X2tleUISChBfZmFpbHNfdW5oYW5kbGVkQhMKEV9wcmVkYXRlc191cGdyYWRlQhIKEF9leGN1c2VkX3dhaXRfbXMi1QMKDU5ld1N0ZXBSZWNvcmQSLAoGcmVjb3JkGAEgASgLMhQuYmF0b24udjEuU3RlcFJlY29yZFIGcmVjb3JkEh0KB3JlcXVlc3QYAiABKAxIAFIHcmVxdWVzdIgBARIjCg1maWxsc19zZWNyZXRzGAMgASgIUgxmaWxsc1NlY3JldHMSNAoIcmV0dXJuZWQYBCADKAsyGC5iYXRvbi52MS5SZXR1cm5lZFNpZ25hbFIIcmV0dXJuZWQSLAoPaWRlbXBvdGVuY3lfa2V5GAUgASgJSAFSDmlkZW1wb3RlbmN5S2V5iAEBEh0KB3dhcm5pbmcYBiABKAlIAlIHd2FybmluZ4gBARIbCgZsaW1pdHMYCyABKAlIA1IGbGltaXRziAEBEjYKB3JlbGVhc2UYDCABKAsyFy5iYXRvbi52MS5QZXJtaXRSZWxlYXNlSARSB3JlbGVhc2WIAQESJgoMc3BhcmVzX2JlZ3VuGA0gASgISAVSC3NwYXJlc0JlZ3VuiAEBQgoKCF9yZXF1ZXN0QhIKEF9pZGVtcG90ZW5jeV9rZXlCCgoIX3dhcm5pbmdCCQoHX2xpbWl0c0IKCghfcmVsZWFzZUIPCg1fc3BhcmVzX2JlZ3VuIvcBCg1QZXJtaXRSZWxlYXNlEhsKCWNsb3Nlc19tcxgBIAEoA1IIY2xvc2VzTXMSPQoMbGltaXRfcmVwb3J0GAIgASgLMhUuYmF0b24udjEuTGltaXRSZXBvcnRIAFILbGltaXRSZXBvcnSIAQESKAoNaGFzX3N1Y2NlZWRlZBgDIAEoCEgBUgxoYXNTdWNjZWVkZWSIAQESMQoHZmFpbHVyZRgEIAEoCzISLmJhdG9uLnYxLkpvYkVycm9ySAJSB2ZhaWx1cmWIAQFCDwoNX2xpbWl0X3JlcG9ydEIQCg5faGFzX3N1Y2NlZWRlZEIKCghfZmFpbHVyZSJpCg5SZXR1cm5lZFNpZ25hbBISCgRuYW1lGAEgASgJUgRuYW1lEhgKB3BheWxvYWQYAiABKAxSB3BheWxvYWQSHQoHYXJyaXZhbBgDIAEoA0gAUgdhcnJpdmFsiAEBQgoKCF9hcnJpdmFsIoEBCgtDaGVja3BvaW50cxI2CgtjaGVja3BvaW50cxgBIAMoCzIULmJhdG9uLnYxLkNoZWNrcG9pbnRSC2NoZWNrcG9pbnRzEi4KB3dha2VfdXAYAiABKAsyEC5iYXRvbi52MS5XYWtlVXBIAFIGd2FrZVVwiAEBQgoKCF93YWtlX3VwIlUKBldha2VVcBIVCgZydW5faWQYASABKAlSBXJ1bklkEhUKBmpvYl9pZBgCIAEoCVIFam9iSWQSHQoKYXdhaXRlZF9tcxgDIAEoBVIJYXdhaXRlZE1zIpICCgpDaGVja3BvaW50EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIaCghyZXZpc2lvbhgDIAEoBVIIcmV2aXNpb24SMQoHcmVjb3JkcxgEIAMoCzIXLmJhdG9uLnYxLk5ld1N0ZXBSZWNvcmRSB3JlY29yZHMSJAoLYXdhaXRzX2NhbGwYBSABKAhIAFIKYXdhaXRzQ2FsbIgBARI9CgxwbGFuX3JlcXVlc3QYBiABKAsyFS5iYXRvbi52MS5QbGFuUmVxdWVzdEgBUgtwbGFuUmVxdWVzdIgBAUIOCgxfYXdhaXRzX2NhbGxCDwoNX3BsYW5fcmVxdWVzdCJICgtQbGFuUmVxdWVzdBIXCgdpc19rZXB0GAEgASgIUgZpc0tlcHQSFwoEdW5kbxgCIAEoCUgAUgR1bmRviAEBQgcKBV91bmRvIkIKC1BsYW5uZWRVbmRvEhIKBHN0ZXAYASABKAlSBHN0ZXASHwoLaXNfcmVjb3ZlcnkYAiABKAhSCmlzUmVjb3ZlcnkiPQoOQ2hlY2twb2ludEFja3MSKwoEYWNrcxgBIAMoCzIXLmJhdG9uLnYxLkNoZWNrcG9pbnRBY2tSBGFja3MihgIKDUNoZWNrcG9pbnRBY2sSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhkKCGlzX3N0YWxlGAMgASgIUgdpc1N0YWxlEhoKCHJldmlzaW9uGAQgASgFUghyZXZpc2lvbhIuCgdyZWNvcmRzGAUgAygLMhQuYmF0b24udjEuU3RlcFJlY29yZFIHcmVjb3JkcxIZCghoYXNfbW9yZRgGIAEoCFIHaGFzTW9yZRIXCgdpc19oZWxkGAcgASgIUgZpc0hlbGQSKQoEcGxhbhgIIAMoCzIVLmJhdG9uLnYxLlBsYW5uZWRVbmRvUgRwbGFuQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwraCgoXYmF0b24vdjEvc2NoZWR1bGUucHJvdG8SCGJhdG9uLnYxGhJiYXRvbi92MS9qb2IucHJvdG8i3wMKDFNjaGVkdWxlUnVsZRISCgRjcm9uGAEgAygJUgRjcm9uEhgKB2RpYWxlY3QYAiABKAlSB2RpYWxlY3QSMAoFZXZlcnkYAyABKAsyGi5iYXRvbi52MS5TY2hlZHVsZUludGVydmFsUgVldmVyeRIOCgJhdBgEIAMoCVICYXQSGwoJdGltZV96b25lGAUgASgJUgh0aW1lWm9uZRIjCg1za2lwcGVkX3RpbWVzGAYgASgJUgxza2lwcGVkVGltZXMSIwoNZG91YmxlZF90aW1lcxgHIAEoCVIMZG91YmxlZFRpbWVzEjUKCWNhbGVuZGFycxgIIAEoCzIXLmJhdG9uLnYxLlJ1bGVDYWxlbmRhcnNSCWNhbGVuZGFycxIZCghzdGFydF9hdBgJIAEoCVIHc3RhcnRBdBIVCgZlbmRfYXQYCiABKAlSBWVuZEF0EiIKCnRpY2tfY291bnQYCyABKAVIAFIJdGlja0NvdW50iAEBEiAKCXNwcmVhZF9tcxgMIAEoA0gBUghzcHJlYWRNc4gBARIsCgZjdXN0b20YDSABKAsyFC5iYXRvbi52MS5DdXN0b21SdWxlUgZjdXN0b21CDQoLX3RpY2tfY291bnRCDAoKX3NwcmVhZF9tcyI6CgpDdXN0b21SdWxlEhIKBGtpbmQYASABKAlSBGtpbmQSGAoHb3B0aW9ucxgCIAEoCVIHb3B0aW9ucyJQChBTY2hlZHVsZUludGVydmFsEh8KC2ludGVydmFsX21zGAEgASgDUgppbnRlcnZhbE1zEhsKCWFuY2hvcl9hdBgCIAEoCVIIYW5jaG9yQXQicAoNUnVsZUNhbGVuZGFycxIbCglsZWF2ZV9vdXQYASADKAlSCGxlYXZlT3V0EhIKBGtlZXAYAiADKAlSBGtlZXASLgoUaXNfbW92ZWRfdG9fbmV4dF9kYXkYAyABKAhSEGlzTW92ZWRUb05leHREYXki9gEKDlNjaGVkdWxlUG9saWN5EhgKB292ZXJsYXAYASABKAlSB292ZXJsYXASGQoIY2F0Y2hfdXAYAiABKAlSB2NhdGNoVXASMAoSY2F0Y2hfdXBfd2luZG93X21zGAMgASgDSABSD2NhdGNoVXBXaW5kb3dNc4gBARI1ChRwYXVzZV9hZnRlcl9mYWlsdXJlcxgEIAEoBUgBUhJwYXVzZUFmdGVyRmFpbHVyZXOIAQESFgoGbm90aWZ5GAUgAygJUgZub3RpZnlCFQoTX2NhdGNoX3VwX3dpbmRvd19tc0IXChVfcGF1c2VfYWZ0ZXJfZmFpbHVyZXMilwIKDFNjaGVkdWxlU3BlYxISCgRuYW1lGAEgASgJUgRuYW1lEiAKC2Rlc2NyaXB0aW9uGAIgASgJUgtkZXNjcmlwdGlvbhIqCgRydWxlGAMgASgLMhYuYmF0b24udjEuU2NoZWR1bGVSdWxlUgRydWxlEjAKBnBvbGljeRgEIAEoCzIYLmJhdG9uLnYxLlNjaGVkdWxlUG9saWN5UgZwb2xpY3kSIwoDam9iGAUgASgLMhEuYmF0b24udjEuSm9iU3BlY1IDam9iEjUKFHJlcXVpcmVzX3ZhbGlkX2lucHV0GAYgASgISABSEnJlcXVpcmVzVmFsaWRJbnB1dIgBAUIXChVfcmVxdWlyZXNfdmFsaWRfaW5wdXRCJFoiYmF0b24uaW52YWxpZC9iYXRvbi5naXQvZ28vYmF0b25wYmIGcHJvdG8zCrMEChViYXRvbi92MS9zdHJlYW0ucHJvdG8SCGJhdG9uLnYxGhJiYXRvbi92MS9qb2IucHJvdG8iQQoNU3RyZWFtQXBwZW5kcxIwCgdhcHBlbmRzGAEgAygLMhYuYmF0b24udjEuU3RyZWFtQXBwZW5kUgdhcHBlbmRzIuUBCgxTdHJlYW1BcHBlbmQSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhYKBndyaXRlchgDIAEoA1IGd3JpdGVyEhoKCHNlcXVlbmNlGAQgASgFUghzZXF1ZW5jZRISCgRzdGVwGAUgASgJUgRzdGVwEhYKBnN0cmVhbRgGIAEoCVIGc3RyZWFtEhYKBmNodW5rcxgHIAMoDFIGY2h1bmtzEh8KCHByb2dyZXNzGAggASgMSABSCHByb2dyZXNziAEBQgsKCV9wcm9ncmVzcyI1CgpTdHJlYW1BY2tzEicKBGFja3MYASADKAsyEy5iYXRvbi52MS5TdHJlYW1BY2tSBGFja3MibAoJU3RyZWFtQWNrEhYKBndyaXRlchgBIAEoA1IGd3JpdGVyEhkKCGlzX3N0YWxlGAIgASgIUgdpc1N0YWxlEiwKB3JlZnVzYWwYAyABKAsyEi5iYXRvbi52MS5Kb2JFcnJvclIHcmVmdXNhbEIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKx1AKFWJhdG9uL3YxL3dvcmtlci5wcm90bxIIYmF0b24udjEaGGJhdG9uL3YxL2FwcF9ldmVudC5wcm90bxoXYmF0b24vdjEvZnVuY3Rpb24ucHJvdG8aEmJhdG9uL3YxL2pvYi5wcm90bxoUYmF0b24vdjEvbGltaXQucHJvdG8aF2JhdG9uL3YxL3NjaGVkdWxlLnByb3RvGhViYXRvbi92MS9zdHJlYW0ucHJvdG8aH2dvb2dsZS9wcm90b2J1Zi90aW1lc3RhbXAucHJvdG8imAQKDVdvcmtlck1lc3NhZ2USJwoFaGVsbG8YASABKAsyDy5iYXRvbi52MS5IZWxsb0gAUgVoZWxsbxIwCghvdXRjb21lcxgCIAEoCzISLmJhdG9uLnYxLk91dGNvbWVzSABSCG91dGNvbWVzEjcKCHByb2dyZXNzGAMgASgLMhkuYmF0b24udjEuUHJvZ3Jlc3NSZXBvcnRzSABSCHByb2dyZXNzEigKBGxvZ3MYBCABKAsyEi5iYXRvbi52MS5Mb2dCYXRjaEgAUgRsb2dzEjMKCWhlYXJ0YmVhdBgFIAEoCzITLmJhdG9uLnYxLkhlYXJ0YmVhdEgAUgloZWFydGJlYXQSJwoFZHJhaW4YBiABKAsyDy5iYXRvbi52MS5EcmFpbkgAUgVkcmFpbhI5CgtjaGVja3BvaW50cxgHIAEoCzIVLmJhdG9uLnYxLkNoZWNrcG9pbnRzSABSC2NoZWNrcG9pbnRzEkAKDnN0cmVhbV9hcHBlbmRzGAkgASgLMhcuYmF0b24udjEuU3RyZWFtQXBwZW5kc0gAUg1zdHJlYW1BcHBlbmRzEjAKCGRlYWRsaW5lGAogASgLMhIuYmF0b24udjEuRGVhZGxpbmVIAFIIZGVhZGxpbmUSIgoKbGVudF9zbG90cxgIIAEoBUgBUglsZW50U2xvdHOIAQFCCQoHbWVzc2FnZUINCgtfbGVudF9zbG90cyL0AwoNU2VydmVyTWVzc2FnZRItCgd3ZWxjb21lGAEgASgLMhEuYmF0b24udjEuV2VsY29tZUgAUgd3ZWxjb21lEioKBGpvYnMYAiABKAsyFC5iYXRvbi52MS5MZWFzZWRKb2JzSABSBGpvYnMSOgoMb3V0Y29tZXNfYWNrGAMgASgLMhUuYmF0b24udjEuT3V0Y29tZXNBY2tIAFILb3V0Y29tZXNBY2sSLAoEc3RvcBgEIAEoCzIWLmJhdG9uLnYxLlN0b3BBdHRlbXB0c0gAUgRzdG9wEj0KDWhlYXJ0YmVhdF9hY2sYBSABKAsyFi5iYXRvbi52MS5IZWFydGJlYXRBY2tIAFIMaGVhcnRiZWF0QWNrEi0KB2dvb2RieWUYBiABKAsyES5iYXRvbi52MS5Hb29kYnllSABSB2dvb2RieWUSJwoFZHJhaW4YByABKAsyDy5iYXRvbi52MS5EcmFpbkgAUgVkcmFpbhJDCg9jaGVja3BvaW50X2Fja3MYCCABKAsyGC5iYXRvbi52MS5DaGVja3BvaW50QWNrc0gAUg5jaGVja3BvaW50QWNrcxI3CgtzdHJlYW1fYWNrcxgJIAEoCzIULmJhdG9uLnYxLlN0cmVhbUFja3NIAFIKc3RyZWFtQWNrc0IJCgdtZXNzYWdlIj0KCkF0dGVtcHRSZWYSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0InEKC0hlbGRBdHRlbXB0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIiCgpydW5uaW5nX21zGAMgASgDSABSCXJ1bm5pbmdNc4gBAUINCgtfcnVubmluZ19tcyK7CAoFSGVsbG8SGwoJd29ya2VyX2lkGAEgASgJUgh3b3JrZXJJZBISCgRuYW1lGAIgASgJUgRuYW1lEi4KBXRhc2tzGAMgAygLMhguYmF0b24udjEuVGFza0RlZmluaXRpb25SBXRhc2tzEhYKBnF1ZXVlcxgEIAMoCVIGcXVldWVzEhQKBXNsb3RzGAUgASgFUgVzbG90cxIaCghwcmVmZXRjaBgGIAEoBVIIcHJlZmV0Y2gSMwoGbGFiZWxzGAcgAygLMhsuYmF0b24udjEuSGVsbG8uTGFiZWxzRW50cnlSBmxhYmVscxISCgRob3N0GAggASgJUgRob3N0EhAKA3BpZBgJIAEoBVIDcGlkEhAKA3NkaxgKIAEoCVIDc2RrEhkKCGxlYXNlX21zGAsgASgDUgdsZWFzZU1zEikKBGhlbGQYDCADKAsyFS5iYXRvbi52MS5IZWxkQXR0ZW1wdFIEaGVsZBIeCgpjb25uZWN0aW9uGA0gASgFUgpjb25uZWN0aW9uEk8KEmF1dG9tYXRpY19wcmVmZXRjaBgOIAEoCzIbLmJhdG9uLnYxLkF1dG9tYXRpY1ByZWZldGNoSABSEWF1dG9tYXRpY1ByZWZldGNoiAEBEkYKDWNvZGVfdmVyc2lvbnMYDyADKAsyIS5iYXRvbi52MS5IZWxsby5Db2RlVmVyc2lvbnNFbnRyeVIMY29kZVZlcnNpb25zEiQKC2tub3dzX3J1bGVzGBAgASgISAFSCmtub3dzUnVsZXOIAQESNAoHc291cmNlcxgRIAEoCzIVLmJhdG9uLnYxLlRhc2tTb3VyY2VzSAJSB3NvdXJjZXOIAQESMAoRa2VlcHNfZGVmaW5pdGlvbnMYEiABKAhIA1IQa2VlcHNEZWZpbml0aW9uc4gBARIzCghtYW5pZmVzdBgTIAEoCzISLmJhdG9uLnYxLk1hbmlmZXN0SARSCG1hbmlmZXN0iAEBEiYKDGhhc19kZWFkbGluZRgUIAEoCEgFUgtoYXNEZWFkbGluZYgBARI8CgxoZWxkX3NlY3JldHMYFSABKAsyFC5iYXRvbi52MS5Kb2JTZWNyZXRzSAZSC2hlbGRTZWNyZXRziAEBGjkKC0xhYmVsc0VudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgJUgV2YWx1ZToCOAEaPwoRQ29kZVZlcnNpb25zRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4AUIVChNfYXV0b21hdGljX3ByZWZldGNoQg4KDF9rbm93c19ydWxlc0IKCghfc291cmNlc0IUChJfa2VlcHNfZGVmaW5pdGlvbnNCCwoJX21hbmlmZXN0Qg8KDV9oYXNfZGVhZGxpbmVCDwoNX2hlbGRfc2VjcmV0cyJDCghEZWFkbGluZRImCgxyZW1haW5pbmdfbXMYASABKANIAFILcmVtYWluaW5nTXOIAQFCDwoNX3JlbWFpbmluZ19tcyLDBAoITWFuaWZlc3QSFgoGc291cmNlGAEgASgJUgZzb3VyY2USGAoHdmVyc2lvbhgCIAEoCVIHdmVyc2lvbhIhCgxjb2RlX3ZlcnNpb24YAyABKAlSC2NvZGVWZXJzaW9uEjgKCXdvcmtmbG93cxgEIAMoCzIaLmJhdG9uLnYxLk1hbmlmZXN0V29ya2Zsb3dSCXdvcmtmbG93cxJDCg1zdWJzY3JpcHRpb25zGAUgAygLMh0uYmF0b24udjEuQXBwU3Vic2NyaXB0aW9uU3BlY1INc3Vic2NyaXB0aW9ucxI0CglzY2hlZHVsZXMYBiADKAsyFi5iYXRvbi52MS5TY2hlZHVsZVNwZWNSCXNjaGVkdWxlcxIWCgZwcnVuZXMYByADKAlSBnBydW5lcxIsCg9kYXRhYmFzZV9zY2hlbWEYCCABKAlIAFIOZGF0YWJhc2VTY2hlbWGIAQESLQoQcmVzdGFydF9ncmFjZV9tcxgJIAEoBUgBUg5yZXN0YXJ0R3JhY2VNc4gBARIzChNwcm90ZWN0c19vbGRlcl93b3JrGAogASgISAJSEXByb3RlY3RzT2xkZXJXb3JriAEBEi0KEHN0b3BzX2lmX3JlZnVzZWQYCyABKAhIA1IOc3RvcHNJZlJlZnVzZWSIAQFCEgoQX2RhdGFiYXNlX3NjaGVtYUITChFfcmVzdGFydF9ncmFjZV9tc0IWChRfcHJvdGVjdHNfb2xkZXJfd29ya0ITChFfc3RvcHNfaWZfcmVmdXNlZCJrChBNYW5pZmVzdFdvcmtmbG93EhIKBG5hbWUYASABKAlSBG5hbWUSHgoKZGVmaW5pdGlvbhgCIAEoCVIKZGVmaW5pdGlvbhIjCg1yZW1vdmVkX3N0ZXBzGAMgAygJUgxyZW1vdmVkU3RlcHMiZAoMUmVnaXN0cmF0aW9uEjgKCHJlZnVzYWxzGAEgAygLMhwuYmF0b24udjEuRGVjbGFyYXRpb25SZWZ1c2FsUghyZWZ1c2FscxIaCgh3YXJuaW5ncxgCIAMoCVIId2FybmluZ3Mi7QEKEkRlY2xhcmF0aW9uUmVmdXNhbBISCgRraW5kGAEgASgJUgRraW5kEhIKBG5hbWUYAiABKAlSBG5hbWUSGQoFaW5kZXgYAyABKAVIAFIFaW5kZXiIAQESEgoEY29kZRgEIAEoCVIEY29kZRIYCgdtZXNzYWdlGAUgASgJUgdtZXNzYWdlEhkKBWZpZWxkGAYgASgJSAFSBWZpZWxkiAEBEiYKDGlzX3VwZ3JhZGluZxgHIAEoCEgCUgtpc1VwZ3JhZGluZ4gBAUIICgZfaW5kZXhCCAoGX2ZpZWxkQg8KDV9pc191cGdyYWRpbmcipwEKC1Rhc2tTb3VyY2VzEjoKB2J5X3Rhc2sYASADKAsyIS5iYXRvbi52MS5UYXNrU291cmNlcy5CeVRhc2tFbnRyeVIGYnlUYXNrEiEKDGlzX3RlbnRhdGl2ZRgCIAEoCFILaXNUZW50YXRpdmUaOQoLQnlUYXNrRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdmFsdWUYAiABKAlSBXZhbHVlOgI4ASI9ChFBdXRvbWF0aWNQcmVmZXRjaBIoCgRsb3N0GAEgAygLMhQuYmF0b24udjEuQXR0ZW1wdFJlZlIEbG9zdCLOCAoOVGFza0RlZmluaXRpb24SEgoEbmFtZRgBIAEoCVIEbmFtZRIgCgtkZXNjcmlwdGlvbhgCIAEoCVILZGVzY3JpcHRpb24SJgoMbWF4X2F0dGVtcHRzGAMgASgFSABSC21heEF0dGVtcHRziAEBEisKBXJldHJ5GAQgASgLMhUuYmF0b24udjEuUmV0cnlQb2xpY3lSBXJldHJ5EjEKEmF0dGVtcHRfdGltZW91dF9tcxgFIAEoA0gBUhBhdHRlbXB0VGltZW91dE1ziAEBEi0KEHF1ZXVlX3RpbWVvdXRfbXMYBiABKANIAlIOcXVldWVUaW1lb3V0TXOIAQESJAoLZGVhZGxpbmVfbXMYByABKANIA1IKZGVhZGxpbmVNc4gBARI1ChRoZWFydGJlYXRfdGltZW91dF9tcxgIIAEoA0gEUhJoZWFydGJlYXRUaW1lb3V0TXOIAQESKwoPY2FuY2VsX2dyYWNlX21zGAkgASgDSAVSDWNhbmNlbEdyYWNlTXOIAQESIQoMaW5wdXRfc2NoZW1hGAogASgMUgtpbnB1dFNjaGVtYRI5Cgp1cGRhdGVkX2F0GAsgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJdXBkYXRlZEF0EhQKBXF1ZXVlGAwgASgJUgVxdWV1ZRIqCgZsaW1pdHMYDiADKAsyEi5iYXRvbi52MS5Kb2JMaW1pdFIGbGltaXRzEhYKBm5vdGlmeRgNIAMoCVIGbm90aWZ5EiUKBXdhbnRzGA8gASgLMg8uYmF0b24udjEuV2FudHNSBXdhbnRzEi4KBWJhdGNoGBAgASgLMhMuYmF0b24udjEuVGFza0JhdGNoSAZSBWJhdGNoiAEBEiMKCmlkZW1wb3RlbnQYESABKAhIB1IKaWRlbXBvdGVudIgBARItChBoYXNfZmFpbHVyZV9ob29rGBIgASgISAhSDmhhc0ZhaWx1cmVIb29riAEBEiYKDHJldGVudGlvbl9tcxgTIAEoA0gJUgtyZXRlbnRpb25Nc4gBARIvChFkZWFkX3JldGVudGlvbl9tcxgUIAEoA0gKUg9kZWFkUmV0ZW50aW9uTXOIAQESKAoNY2xlYXJzX2xpbWl0cxgVIAEoCEgLUgxjbGVhcnNMaW1pdHOIAQFCDwoNX21heF9hdHRlbXB0c0IVChNfYXR0ZW1wdF90aW1lb3V0X21zQhMKEV9xdWV1ZV90aW1lb3V0X21zQg4KDF9kZWFkbGluZV9tc0IXChVfaGVhcnRiZWF0X3RpbWVvdXRfbXNCEgoQX2NhbmNlbF9ncmFjZV9tc0IICgZfYmF0Y2hCDQoLX2lkZW1wb3RlbnRCEwoRX2hhc19mYWlsdXJlX2hvb2tCDwoNX3JldGVudGlvbl9tc0IUChJfZGVhZF9yZXRlbnRpb25fbXNCEAoOX2NsZWFyc19saW1pdHMiVwoJVGFza0JhdGNoEhIKBHNpemUYASABKAVSBHNpemUSFwoHd2FpdF9tcxgCIAEoBVIGd2FpdE1zEhUKA2tleRgDIAEoCUgAUgNrZXmIAQFCBgoEX2tleSL8BAoHV2VsY29tZRIWCgZzZXJ2ZXIYASABKAlSBnNlcnZlchIZCghsZWFzZV9tcxgCIAEoA1IHbGVhc2VNcxIyChVoZWFydGJlYXRfaW50ZXJ2YWxfbXMYAyABKANSE2hlYXJ0YmVhdEludGVydmFsTXMSKgoFc3RhbGUYBCADKAsyFC5iYXRvbi52MS5BdHRlbXB0UmVmUgVzdGFsZRIqChFtZXNzYWdlX2J5dGVzX21heBgFIAEoA1IPbWVzc2FnZUJ5dGVzTWF4EioKEXBheWxvYWRfYnl0ZXNfbWF4GAYgASgDUg9wYXlsb2FkQnl0ZXNNYXgSOwoaaWRsZV9oZWFydGJlYXRfaW50ZXJ2YWxfbXMYByABKANSF2lkbGVIZWFydGJlYXRJbnRlcnZhbE1zEh8KCGZlYXR1cmVzGAggASgJSABSCGZlYXR1cmVziAEBEisKD3ZhbHVlX2J5dGVzX21heBgMIAEoBUgBUg12YWx1ZUJ5dGVzTWF4iAEBEi0KEGRlZmF1bHRfbGVhc2VfbXMYDSABKAVIAlIOZGVmYXVsdExlYXNlTXOIAQESNgoJbmFtZXNha2VzGA4gASgLMhMuYmF0b24udjEuTmFtZXNha2VzSANSCW5hbWVzYWtlc4gBARI/CgxyZWdpc3RyYXRpb24YDyABKAsyFi5iYXRvbi52MS5SZWdpc3RyYXRpb25IBFIMcmVnaXN0cmF0aW9uiAEBQgsKCV9mZWF0dXJlc0ISChBfdmFsdWVfYnl0ZXNfbWF4QhMKEV9kZWZhdWx0X2xlYXNlX21zQgwKCl9uYW1lc2FrZXNCDwoNX3JlZ2lzdHJhdGlvbiI9CglOYW1lc2FrZXMSMAoJbmFtZXNha2VzGAEgAygLMhIuYmF0b24udjEuTmFtZXNha2VSCW5hbWVzYWtlcyJmCghOYW1lc2FrZRISCgR0YXNrGAEgASgJUgR0YXNrEhYKBnNvdXJjZRgCIAEoCVIGc291cmNlEhYKBndvcmtlchgDIAEoCVIGd29ya2VyEhYKBnF1ZXVlcxgEIAMoCVIGcXVldWVzIjUKCkxlYXNlZEpvYnMSJwoEam9icxgBIAMoCzITLmJhdG9uLnYxLkxlYXNlZEpvYlIEam9icyKnCQoJTGVhc2VkSm9iEhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBISCgR0YXNrGAMgASgJUgR0YXNrEhQKBXF1ZXVlGAQgASgJUgVxdWV1ZRIUCgVpbnB1dBgFIAEoDFIFaW5wdXQSLAoSaW5wdXRfY29udGVudF90eXBlGAYgASgJUhBpbnB1dENvbnRlbnRUeXBlEhoKCHByaW9yaXR5GAcgASgFUghwcmlvcml0eRIhCgxtYXhfYXR0ZW1wdHMYCCABKAVSC21heEF0dGVtcHRzEiMKDWZhaWx1cmVfY291bnQYCSABKAVSDGZhaWx1cmVDb3VudBI5CgpjcmVhdGVkX2F0GAogASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJY3JlYXRlZEF0EhIKBHRhZ3MYCyADKAlSBHRhZ3MSIQoMdHJhY2VfcGFyZW50GAwgASgJUgt0cmFjZVBhcmVudBIuCgdzZWNyZXRzGA0gASgLMhQuYmF0b24udjEuSm9iU2VjcmV0c1IHc2VjcmV0cxIUCgVzbG90cxgOIAEoBVIFc2xvdHMSLQoQcmVzdWx0X2J5dGVzX21heBgPIAEoBUgAUg5yZXN1bHRCeXRlc01heIgBARIaCgZydW5faWQYECABKAlIAVIFcnVuSWSIAQESLAoPaWRlbXBvdGVuY3lfa2V5GBEgASgJSAJSDmlkZW1wb3RlbmN5S2V5iAEBEiQKC2hhc19zdHJlYW1zGBIgASgISANSCmhhc1N0cmVhbXOIAQESHgoIYmF0Y2hfaWQYEyABKAlIBFIHYmF0Y2hJZIgBARIrCg9sYWNrc19iYXRjaF9rZXkYFCABKAhIBVINbGFja3NCYXRjaEtleYgBARIqCg9pc19hdF9tb3N0X29uY2UYFSABKAhIBlIMaXNBdE1vc3RPbmNliAEBEiYKDGZvbGxvd3NfaXRlbRgWIAEoCEgHUgtmb2xsb3dzSXRlbYgBARIiCgp0aW1lb3V0X21zGBcgASgDSAhSCXRpbWVvdXRNc4gBARIzCgdmYWlsdXJlGBggASgLMhQuYmF0b24udjEuSm9iRmFpbHVyZUgJUgdmYWlsdXJliAEBEi4KEHByZWRhdGVzX3VwZ3JhZGUYGSABKAhIClIPcHJlZGF0ZXNVcGdyYWRliAEBEhsKBnNlcmlhbBgaIAEoA0gLUgZzZXJpYWyIAQESJAoLZGVhZGxpbmVfbXMYGyABKANIDFIKZGVhZGxpbmVNc4gBAUITChFfcmVzdWx0X2J5dGVzX21heEIJCgdfcnVuX2lkQhIKEF9pZGVtcG90ZW5jeV9rZXlCDgoMX2hhc19zdHJlYW1zQgsKCV9iYXRjaF9pZEISChBfbGFja3NfYmF0Y2hfa2V5QhIKEF9pc19hdF9tb3N0X29uY2VCDwoNX2ZvbGxvd3NfaXRlbUINCgtfdGltZW91dF9tc0IKCghfZmFpbHVyZUITChFfcHJlZGF0ZXNfdXBncmFkZUIJCgdfc2VyaWFsQg4KDF9kZWFkbGluZV9tcyKSAQoKSm9iRmFpbHVyZRIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSEgoEY29kZRgDIAEoCVIEY29kZRIYCgdtZXNzYWdlGAQgASgJUgdtZXNzYWdlEhoKBnJ1bl9pZBgFIAEoCUgAUgVydW5JZIgBAUIJCgdfcnVuX2lkIjsKCkpvYlNlY3JldHMSLQoHc2VjcmV0cxgBIAMoCzITLmJhdG9uLnYxLkpvYlNlY3JldFIHc2VjcmV0cyI1CglKb2JTZWNyZXQSEgoEbmFtZRgBIAEoCVIEbmFtZRIUCgV2YWx1ZRgCIAEoCVIFdmFsdWUiVQoIT3V0Y29tZXMSGgoIc2VxdWVuY2UYASABKANSCHNlcXVlbmNlEi0KCG91dGNvbWVzGAIgAygLMhEuYmF0b24udjEuT3V0Y29tZVIIb3V0Y29tZXMiugQKB091dGNvbWUSFQoGam9iX2lkGAEgASgJUgVqb2JJZBIYCgdhdHRlbXB0GAIgASgFUgdhdHRlbXB0EhIKBGtpbmQYAyABKAlSBGtpbmQSGwoGcmVzdWx0GAQgASgMSABSBnJlc3VsdIgBARIoCgVlcnJvchgFIAEoCzISLmJhdG9uLnYxLkpvYkVycm9yUgVlcnJvchIeCghkZWxheV9tcxgGIAEoA0gBUgdkZWxheU1ziAEBEh8KC2R1cmF0aW9uX21zGAcgASgDUgpkdXJhdGlvbk1zEiMKDWNsb3Nlc19saW1pdHMYCCABKAhSDGNsb3Nlc0xpbWl0cxImCgxpc191bnN0YXJ0ZWQYCSABKAhIAlILaXNVbnN0YXJ0ZWSIAQESIwoLaXNfaW5fZG91YnQYCiABKAhIA1IJaXNJbkRvdWJ0iAEBEiAKCWlzX3NoYXJlZBgLIAEoCEgEUghpc1NoYXJlZIgBARImCgxpc19hYmFuZG9uZWQYDCABKAhIBVILaXNBYmFuZG9uZWSIAQESPQoMbGltaXRfcmVwb3J0GA0gASgLMhUuYmF0b24udjEuTGltaXRSZXBvcnRIBlILbGltaXRSZXBvcnSIAQFCCQoHX3Jlc3VsdEILCglfZGVsYXlfbXNCDwoNX2lzX3Vuc3RhcnRlZEIOCgxfaXNfaW5fZG91YnRCDAoKX2lzX3NoYXJlZEIPCg1faXNfYWJhbmRvbmVkQg8KDV9saW1pdF9yZXBvcnQikQEKC091dGNvbWVzQWNrEhoKCHNlcXVlbmNlGAEgASgDUghzZXF1ZW5jZRIqCgVzdGFsZRgCIAMoCzIULmJhdG9uLnYxLkF0dGVtcHRSZWZSBXN0YWxlEigKDWVhcmxpZXJfY291bnQYAyABKAVIAFIMZWFybGllckNvdW50iAEBQhAKDl9lYXJsaWVyX2NvdW50IkUKD1Byb2dyZXNzUmVwb3J0cxIyCgdyZXBvcnRzGAEgAygLMhguYmF0b24udjEuUHJvZ3Jlc3NSZXBvcnRSB3JlcG9ydHMi2wEKDlByb2dyZXNzUmVwb3J0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIZCgV2YWx1ZRgDIAEoDEgAUgV2YWx1ZYgBARIsCg9pc190cmFuc2ZlcnJpbmcYBCABKAhIAVIOaXNUcmFuc2ZlcnJpbmeIAQESIgoKaXNfb3ZlcmR1ZRgFIAEoCEgCUglpc092ZXJkdWWIAQFCCAoGX3ZhbHVlQhIKEF9pc190cmFuc2ZlcnJpbmdCDQoLX2lzX292ZXJkdWUiOAoITG9nQmF0Y2gSLAoHZW50cmllcxgBIAMoCzISLmJhdG9uLnYxLkxvZ0VudHJ5UgdlbnRyaWVzIq8BCghMb2dFbnRyeRIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSKgoCYXQYAyABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUgJhdBIUCgVsZXZlbBgEIAEoCVIFbGV2ZWwSGAoHbWVzc2FnZRgFIAEoCVIHbWVzc2FnZRIWCgZmaWVsZHMYBiABKAxSBmZpZWxkcyJaCglIZWFydGJlYXQSGgoIc2VxdWVuY2UYASABKANSCHNlcXVlbmNlEiIKCmJsb2NrZWRfbXMYAiABKANIAFIJYmxvY2tlZE1ziAEBQg0KC19ibG9ja2VkX21zIkUKDEhlYXJ0YmVhdEFjaxIaCghzZXF1ZW5jZRgBIAEoA1IIc2VxdWVuY2USGQoIbGVhc2VfbXMYAiABKANSB2xlYXNlTXMivgEKEVJlbmV3TGVhc2VSZXF1ZXN0EhsKCXdvcmtlcl9pZBgBIAEoCVIId29ya2VySWQSGQoIbGVhc2VfbXMYAiABKANSB2xlYXNlTXMSIgoKYmxvY2tlZF9tcxgDIAEoA0gAUglibG9ja2VkTXOIAQESMwoGc2VhbGVkGAQgASgLMhYuYmF0b24udjEuU2VhbGVkU3RyZWFtSAFSBnNlYWxlZIgBAUINCgtfYmxvY2tlZF9tc0IJCgdfc2VhbGVkIlEKDFNlYWxlZFN0cmVhbRIeCgpjb25uZWN0aW9uGAEgASgFUgpjb25uZWN0aW9uEiEKDGJlZ3VuX3NlcmlhbBgCIAEoA1ILYmVndW5TZXJpYWwiWwoSUmVuZXdMZWFzZVJlc3BvbnNlEhkKCGxlYXNlX21zGAEgASgDUgdsZWFzZU1zEioKEWhhc19vdGhlcl9zZXJ2ZXJzGAIgASgIUg9oYXNPdGhlclNlcnZlcnMiSwoYTG9hZEpvYkNoZWNrcG9pbnRSZXF1ZXN0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdCKCAQoZTG9hZEpvYkNoZWNrcG9pbnRSZXNwb25zZRIjCgpjaGVja3BvaW50GAEgASgMSABSCmNoZWNrcG9pbnSIAQESIgoKa2V5X3N1ZmZpeBgCIAEoCUgBUglrZXlTdWZmaXiIAQFCDQoLX2NoZWNrcG9pbnRCDQoLX2tleV9zdWZmaXgihwEKGFNhdmVKb2JDaGVja3BvaW50UmVxdWVzdBIVCgZqb2JfaWQYASABKAlSBWpvYklkEhgKB2F0dGVtcHQYAiABKAVSB2F0dGVtcHQSGgoIc2VxdWVuY2UYAyABKAVSCHNlcXVlbmNlEh4KCmNoZWNrcG9pbnQYBCABKAxSCmNoZWNrcG9pbnQiGwoZU2F2ZUpvYkNoZWNrcG9pbnRSZXNwb25zZSIHCgVEcmFpbiJBCgxTdG9wQXR0ZW1wdHMSMQoIYXR0ZW1wdHMYASADKAsyFS5iYXRvbi52MS5TdG9wQXR0ZW1wdFIIYXR0ZW1wdHMixwEKC1N0b3BBdHRlbXB0EhUKBmpvYl9pZBgBIAEoCVIFam9iSWQSGAoHYXR0ZW1wdBgCIAEoBVIHYXR0ZW1wdBIWCgZyZWFzb24YAyABKAlSBnJlYXNvbhIZCghncmFjZV9tcxgEIAEoA1IHZ3JhY2VNcxIYCgdtZXNzYWdlGAUgASgJUgdtZXNzYWdlEigKDWhvbGRzX3Blcm1pdHMYBiABKAhIAFIMaG9sZHNQZXJtaXRziAEBQhAKDl9ob2xkc19wZXJtaXRzIiEKB0dvb2RieWUSFgoGcmVhc29uGAEgASgJUgZyZWFzb24y1QIKDVdvcmtlclNlcnZpY2USPwoHQ29ubmVjdBIXLmJhdG9uLnYxLldvcmtlck1lc3NhZ2UaFy5iYXRvbi52MS5TZXJ2ZXJNZXNzYWdlKAEwARJHCgpSZW5ld0xlYXNlEhsuYmF0b24udjEuUmVuZXdMZWFzZVJlcXVlc3QaHC5iYXRvbi52MS5SZW5ld0xlYXNlUmVzcG9uc2USXAoRTG9hZEpvYkNoZWNrcG9pbnQSIi5iYXRvbi52MS5Mb2FkSm9iQ2hlY2twb2ludFJlcXVlc3QaIy5iYXRvbi52MS5Mb2FkSm9iQ2hlY2twb2ludFJlc3BvbnNlElwKEVNhdmVKb2JDaGVja3BvaW50EiIuYmF0b24udjEuU2F2ZUpvYkNoZWNrcG9pbnRSZXF1ZXN0GiMuYmF0b24udjEuU2F2ZUpvYkNoZWNrcG9pbnRSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzMKiAYKFGJhdG9uL3YxL2FkbWluLnByb3RvEghiYXRvbi52MRofZ29vZ2xlL3Byb3RvYnVmL3RpbWVzdGFtcC5wcm90byIUChJMaXN0U2VydmVyc1JlcXVlc3QiQQoTTGlzdFNlcnZlcnNSZXNwb25zZRIqCgdzZXJ2ZXJzGAEgAygLMhAuYmF0b24udjEuU2VydmVyUgdzZXJ2ZXJzIucDCgZTZXJ2ZXISDgoCaWQYASABKAlSAmlkEhIKBG5hbWUYAiABKAlSBG5hbWUSGAoHdmVyc2lvbhgDIAEoCVIHdmVyc2lvbhI5CgpzdGFydGVkX2F0GAQgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIJc3RhcnRlZEF0EjkKCnJlbmV3ZWRfYXQYBSABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wUglyZW5ld2VkQXQSIQoMd29ya2VyX2NvdW50GAYgASgFUgt3b3JrZXJDb3VudBIZCghpc19hbGl2ZRgHIAEoCFIHaXNBbGl2ZRISCgR0ZXJtGAggASgDUgR0ZXJtEh8KC2lzX2RyYWluaW5nGAkgASgIUgppc0RyYWluaW5nEiEKDGdycGNfYWRkcmVzcxgKIAEoCVILZ3JwY0FkZHJlc3MSIQoMaHR0cF9hZGRyZXNzGAsgASgJUgtodHRwQWRkcmVzcxIkCg5jbG9ja19haGVhZF9tcxgMIAEoA1IMY2xvY2tBaGVhZE1zEh0KCmlzX2RyYWluZWQYDSABKAhSCWlzRHJhaW5lZBIrChFkZXBlbmRlbnRfd29ya2VycxgOIAMoCVIQZGVwZW5kZW50V29ya2VyczJUCg1TZXJ2ZXJTZXJ2aWNlEkMKBExpc3QSHC5iYXRvbi52MS5MaXN0U2VydmVyc1JlcXVlc3QaHS5iYXRvbi52MS5MaXN0U2VydmVyc1Jlc3BvbnNlQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwqiBwoZYmF0b24vdjEvZGVwbG95bWVudC5wcm90bxIIYmF0b24udjEaFWJhdG9uL3YxL3dvcmtlci5wcm90byK5AQoRRGVjbGFyYXRpb25DaGFuZ2USFgoGYWN0aW9uGAEgASgJUgZhY3Rpb24SEgoEa2luZBgCIAEoCVIEa2luZBISCgRuYW1lGAMgASgJUgRuYW1lEhQKBXRpdGxlGAQgASgJUgV0aXRsZRItCgZmaWVsZHMYBSADKAsyFS5iYXRvbi52MS5GaWVsZENoYW5nZVIGZmllbGRzEh8KC2ZpZWxkX2NvdW50GAYgASgFUgpmaWVsZENvdW50Im4KC0ZpZWxkQ2hhbmdlEhIKBHBhdGgYASABKAlSBHBhdGgSGwoGYmVmb3JlGAIgASgJSABSBmJlZm9yZYgBARIZCgVhZnRlchgDIAEoCUgBUgVhZnRlcogBAUIJCgdfYmVmb3JlQggKBl9hZnRlciKuAQoWQ2hlY2tEZXBsb3ltZW50UmVxdWVzdBI6CgtkZWZpbml0aW9ucxgBIAMoCzIYLmJhdG9uLnYxLlRhc2tEZWZpbml0aW9uUgtkZWZpbml0aW9ucxIzCghtYW5pZmVzdBgCIAEoCzISLmJhdG9uLnYxLk1hbmlmZXN0SABSCG1hbmlmZXN0iAEBEhYKBnF1ZXVlcxgDIAMoCVIGcXVldWVzQgsKCV9tYW5pZmVzdCK7AQoPRGVwbG95bWVudENoZWNrEjUKB2NoYW5nZXMYASADKAsyGy5iYXRvbi52MS5EZWNsYXJhdGlvbkNoYW5nZVIHY2hhbmdlcxIhCgxjaGFuZ2VfY291bnQYAiABKAVSC2NoYW5nZUNvdW50EjQKB2RhbmdlcnMYAyADKAsyGi5iYXRvbi52MS5EZXBsb3ltZW50RGFuZ2VyUgdkYW5nZXJzEhgKB25vdGljZXMYBCADKAlSB25vdGljZXMiQAoQRGVwbG95bWVudERhbmdlchISCgRraW5kGAEgASgJUgRraW5kEhgKB21lc3NhZ2UYAiABKAlSB21lc3NhZ2UyWQoRRGVwbG95bWVudFNlcnZpY2USRAoFQ2hlY2sSIC5iYXRvbi52MS5DaGVja0RlcGxveW1lbnRSZXF1ZXN0GhkuYmF0b24udjEuRGVwbG95bWVudENoZWNrQiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwqxBwoUYmF0b24vdjEvdmFsdWUucHJvdG8SCGJhdG9uLnYxIhcKFUdldFZhbHVlTGltaXRzUmVxdWVzdCKEAQoLVmFsdWVMaW1pdHMSKgoRcGF5bG9hZF9ieXRlc19tYXgYASABKAVSD3BheWxvYWRCeXRlc01heBImCg92YWx1ZV9ieXRlc19tYXgYAiABKAVSDXZhbHVlQnl0ZXNNYXgSIQoMaXNfc3VwcG9ydGVkGAMgASgIUgtpc1N1cHBvcnRlZCJ2ChNQdXRWYWx1ZVBhcnRSZXF1ZXN0Eg4KAmlkGAEgASgJUgJpZBIUCgVpbmRleBgCIAEoBVIFaW5kZXgSEgoEZGF0YRgDIAEoDFIEZGF0YRIaCgZqb2JfaWQYBCABKAlIAFIFam9iSWSIAQFCCQoHX2pvYl9pZCIWChRQdXRWYWx1ZVBhcnRSZXNwb25zZSI7ChNHZXRWYWx1ZVBhcnRSZXF1ZXN0Eg4KAmlkGAEgASgJUgJpZBIUCgVpbmRleBgCIAEoBVIFaW5kZXgiHwoJVmFsdWVQYXJ0EhIKBGRhdGEYASABKAxSBGRhdGEiegoUR2V0Q2hpbGRJbnB1dFJlcXVlc3QSFQoGcnVuX2lkGAEgASgJUgVydW5JZBIVCgZqb2JfaWQYAiABKAlSBWpvYklkEhIKBG5hbWUYAyABKAlSBG5hbWUSIAoLY29tcGVuc2F0ZXMYBCABKAlSC2NvbXBlbnNhdGVzIjEKCkNoaWxkSW5wdXQSGQoFaW5wdXQYASABKAlIAFIFaW5wdXSIAQFCCAoGX2lucHV0MqMCCgxWYWx1ZVNlcnZpY2USQwoJR2V0TGltaXRzEh8uYmF0b24udjEuR2V0VmFsdWVMaW1pdHNSZXF1ZXN0GhUuYmF0b24udjEuVmFsdWVMaW1pdHMSSAoHUHV0UGFydBIdLmJhdG9uLnYxLlB1dFZhbHVlUGFydFJlcXVlc3QaHi5iYXRvbi52MS5QdXRWYWx1ZVBhcnRSZXNwb25zZRI9CgdHZXRQYXJ0Eh0uYmF0b24udjEuR2V0VmFsdWVQYXJ0UmVxdWVzdBoTLmJhdG9uLnYxLlZhbHVlUGFydBJFCg1HZXRDaGlsZElucHV0Eh4uYmF0b24udjEuR2V0Q2hpbGRJbnB1dFJlcXVlc3QaFC5iYXRvbi52MS5DaGlsZElucHV0QiRaImJhdG9uLmludmFsaWQvYmF0b24uZ2l0L2dvL2JhdG9ucGJiBnByb3RvMwq9FQoXYmF0b24vdjEvd29ya2Zsb3cucHJvdG8SCGJhdG9uLnYxGhdiYXRvbi92MS9mdW5jdGlvbi5wcm90bxoSYmF0b24vdjEvam9iLnByb3RvGh9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvIrIGCg9TdGFydFJ1blJlcXVlc3QSGgoId29ya2Zsb3cYASABKAlSCHdvcmtmbG93Eh0KB3ZlcnNpb24YAiABKAVIAFIHdmVyc2lvbogBARIeCgpkZWZpbml0aW9uGAMgASgJUgpkZWZpbml0aW9uEhQKBWlucHV0GAQgASgJUgVpbnB1dBIlCg5jb3JyZWxhdGlvbl9pZBgFIAEoCVINY29ycmVsYXRpb25JZBISCgR0YWdzGAYgAygJUgR0YWdzEicKD2lkZW1wb3RlbmN5X2tleRgHIAEoCVIOaWRlbXBvdGVuY3lLZXkSKAoFbGltaXQYCCABKAsyEi5iYXRvbi52MS5SdW5MaW1pdFIFbGltaXQSGwoJd2hlbl9mdWxsGAkgASgJUgh3aGVuRnVsbBIhCgx0cmFjZV9wYXJlbnQYCiABKAlSC3RyYWNlUGFyZW50Eh4KCGRlbGF5X21zGAsgASgDSAFSB2RlbGF5TXOIAQESMQoGcnVuX2F0GAwgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcFIFcnVuQXQSIAoJd2FpdGVkX21zGA0gASgDSAJSCHdhaXRlZE1ziAEBEi4KCGRlYm91bmNlGA4gASgLMhIuYmF0b24udjEuRGVib3VuY2VSCGRlYm91bmNlEiIKCnVuaXF1ZV9rZXkYDyABKAlIA1IJdW5pcXVlS2V5iAEBEisKD2V2ZW50c19hZnRlcl9tcxgQIAEoAUgEUg1ldmVudHNBZnRlck1ziAEBEiQKC29uX2NvbmZsaWN0GBEgASgJSAVSCm9uQ29uZmxpY3SIAQESIgoKc3RhcnRlZF9ieRgSIAEoCUgGUglzdGFydGVkQnmIAQESJgoMaXNfdmFsaWRhdGVkGBMgASgISAdSC2lzVmFsaWRhdGVkiAEBQgoKCF92ZXJzaW9uQgsKCV9kZWxheV9tc0IMCgpfd2FpdGVkX21zQg0KC191bmlxdWVfa2V5QhIKEF9ldmVudHNfYWZ0ZXJfbXNCDgoMX29uX2NvbmZsaWN0Qg0KC19zdGFydGVkX2J5Qg8KDV9pc192YWxpZGF0ZWQiMgoIUnVuTGltaXQSEAoDa2V5GAEgASgJUgNrZXkSFAoFY291bnQYAiABKAVSBWNvdW50IkwKEFN0YXJ0UnVuUmVzcG9uc2USFQoGcnVuX2lkGAEgASgJUgVydW5JZBIhCgxpc19kdXBsaWNhdGUYAiABKAhSC2lzRHVwbGljYXRlIkEKEFN0YXJ0UnVuc1JlcXVlc3QSLQoEcnVucxgBIAMoCzIZLmJhdG9uLnYxLlN0YXJ0UnVuUmVxdWVzdFIEcnVucyJDChFTdGFydFJ1bnNSZXNwb25zZRIuCgRydW5zGAEgAygLMhouYmF0b24udjEuU3RhcnRSdW5SZXNwb25zZVIEcnVucyLYAQoQU2lnbmFsUnVuUmVxdWVzdBIVCgZydW5faWQYASABKAlSBXJ1bklkEhIKBG5hbWUYAiABKAlSBG5hbWUSGAoHcGF5bG9hZBgDIAEoCVIHcGF5bG9hZBIbCglzaWduYWxfaWQYBCABKAlSCHNpZ25hbElkEiEKCWV4ZWN1dGlvbhgFIAEoBUgAUglleGVjdXRpb26IAQESIgoKc3RhcnRlZF9ieRgGIAEoCUgBUglzdGFydGVkQnmIAQFCDAoKX2V4ZWN1dGlvbkINCgtfc3RhcnRlZF9ieSITChFTaWduYWxSdW5SZXNwb25zZSKHAQoWTGlzdFN0ZXBSZWNvcmRzUmVxdWVzdBIVCgZydW5faWQYASABKAlSBXJ1bklkEhoKCHJldmlzaW9uGAIgASgFUghyZXZpc2lvbhIxCgRjb2RlGAMgASgLMhguYmF0b24udjEuSW5wdXRUZW1wbGF0ZXNIAFIEY29kZYgBAUIHCgVfY29kZSJHCg5JbnB1dFRlbXBsYXRlcxI1Cgl0ZW1wbGF0ZXMYASADKAsyFy5iYXRvbi52MS5JbnB1dFRlbXBsYXRlUgl0ZW1wbGF0ZXMiWQoNSW5wdXRUZW1wbGF0ZRISCgRraW5kGAEgASgJUgRraW5kEhIKBG5hbWUYAiABKAlSBG5hbWUSFwoEdGV4dBgDIAEoDEgAUgR0ZXh0iAEBQgcKBV90ZXh0IuEBChdMaXN0U3RlcFJlY29yZHNSZXNwb25zZRIuCgdyZWNvcmRzGAEgAygLMhQuYmF0b24udjEuU3RlcFJlY29yZFIHcmVjb3JkcxIaCghyZXZpc2lvbhgCIAEoBVIIcmV2aXNpb24SGQoIaGFzX21vcmUYAyABKAhSB2hhc01vcmUSGQoFaW5wdXQYBCABKAlIAFIFaW5wdXSIAQESKAoNaW5wdXRfcHJvYmxlbRgFIAEoCUgBUgxpbnB1dFByb2JsZW2IAQFCCAoGX2lucHV0QhAKDl9pbnB1dF9wcm9ibGVtIoIBCgpSdW5BZGRyZXNzEhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSGgoId29ya2Zsb3cYAiABKAlSCHdvcmtmbG93EhAKA2tleRgDIAEoCVIDa2V5Ei8KBXN0YXJ0GAQgASgLMhkuYmF0b24udjEuU3RhcnRSdW5SZXF1ZXN0UgVzdGFydCLVAQoSU2VuZE1lc3NhZ2VSZXF1ZXN0EiQKAnRvGAEgASgLMhQuYmF0b24udjEuUnVuQWRkcmVzc1ICdG8SEgoEbmFtZRgCIAEoCVIEbmFtZRIYCgdwYXlsb2FkGAMgASgMUgdwYXlsb2FkEg4KAmlkGAQgASgJUgJpZBIcCgd3YWl0X21zGAUgASgFSABSBndhaXRNc4gBARIiCgpzdGFydGVkX2J5GAYgASgJSAFSCXN0YXJ0ZWRCeYgBAUIKCghfd2FpdF9tc0INCgtfc3RhcnRlZF9ieSJLChNTZW5kTWVzc2FnZVJlc3BvbnNlEhUKBnJ1bl9pZBgBIAEoCVIFcnVuSWQSHQoKaXNfc3RhcnRlZBgCIAEoCFIJaXNTdGFydGVkMrACCgpSdW5TZXJ2aWNlEkYKC1N0YXJ0VW5pcXVlEhouYmF0b24udjEuU3RhcnRSdW5zUmVxdWVzdBobLmJhdG9uLnYxLlN0YXJ0UnVuc1Jlc3BvbnNlEkEKBlNpZ25hbBIaLmJhdG9uLnYxLlNpZ25hbFJ1blJlcXVlc3QaGy5iYXRvbi52MS5TaWduYWxSdW5SZXNwb25zZRJDCgRTZW5kEhwuYmF0b24udjEuU2VuZE1lc3NhZ2VSZXF1ZXN0Gh0uYmF0b24udjEuU2VuZE1lc3NhZ2VSZXNwb25zZRJSCgtMaXN0UmVjb3JkcxIgLmJhdG9uLnYxLkxpc3RTdGVwUmVjb3Jkc1JlcXVlc3QaIS5iYXRvbi52MS5MaXN0U3RlcFJlY29yZHNSZXNwb25zZUIkWiJiYXRvbi5pbnZhbGlkL2JhdG9uLmdpdC9nby9iYXRvbnBiYgZwcm90bzM="))
    globals().update({made.__name__: made for made in GetMessages(_FILES.file).values()})
