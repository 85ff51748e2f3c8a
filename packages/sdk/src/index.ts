/** Client, tasks and workers for Baton. See docs/sdk.md. */
export type {
  ApiKeyRequest,
  ApiKeys,
  ApiKeyView,
  CreatedApiKey,
  IdentityView,
  Roles,
  RoleView,
  Sessions,
  SessionView,
} from "./access/access.ts";
export type {
  Audit,
  AuditEntry,
  AuditFilter,
  AuditPage,
  AuditVerification,
} from "./access/audit.ts";
export type { BulkChange, BulkChanges } from "./jobs/bulk-changes.ts";
export type {
  Channel,
  Channels,
  ChannelsAndRules,
  Delivery,
  NotificationRule,
} from "./notifications/channels.ts";
export type { Home, Homes } from "./access/homes.ts";
export type { Undelivered, UndeliveredItem } from "./notifications/undelivered.ts";
export type { Webhook, WebhookDelivery, Webhooks, WebhookView } from "./webhooks/webhooks.ts";
export type {
  AppEvent,
  AppEventDelivery,
  AppEventFilter,
  AppEvents,
  AppSubscription,
  AppSubscriptionSpec,
} from "./app-events/app-events.ts";
export type { CancelOn, EventSettings, SignalOn, StartOn } from "./app-events/declarations.ts";
export type { EmitOptions, EmittedAppEvent } from "./app-events/emit.ts";
export type {
  CancelManyOptions,
  Client,
  ClientOptions,
  LimitOfGroups,
  LimitOption,
  ListOptions,
  WatchOptions,
} from "./client.ts";
export type { TlsOptions } from "./transport/client-tls.ts";
export type { ConnectionOptions } from "./transport/connection.ts";
export type {
  EnqueueNext,
  HandlerContext,
  HandlerJobInfo,
  JobInfo,
  NextOptions,
  NextTask,
  TaskContext,
  TaskLog,
} from "./jobs/context.ts";
export type { FailureHook, FailureHookOptions, JobFailure } from "./jobs/failure-hook.ts";
export {
  Cancelled,
  Fatal,
  LeaseLost,
  RetryAfter,
  RateLimited,
  Snooze,
  TimedOut,
  WorkerStopped,
} from "./jobs/control-errors.ts";
export type { FatalOptions, TimeoutReason } from "./jobs/control-errors.ts";
export { createClient } from "./create-client.ts";
export type { BulkOptions, EnqueueOptions } from "./jobs/enqueue-options.ts";
export { BatonError, JobFailedError } from "./base/errors.ts";
export type { BatonErrorCode, ClientErrorCode, ServerErrorCode } from "./base/errors.ts";
export type { BatchProgress, JobBatch } from "./jobs/job-batch.ts";
export type { JobChange, JobKey } from "./jobs/job-change.ts";
export type { JobHandle, ResultOptions } from "./jobs/job-handle.ts";
export type { JobRequest } from "./jobs/job-spec.ts";
export type { Duration, Durations } from "./time/duration.ts";
export type { JsonOf } from "./base/json-type.ts";
export type { Debounce, RetryPolicy } from "./gen/options.ts";
export { schedulesOf } from "./schedules/schedule-message.ts";
export type { ScheduleRequest } from "./schedules/schedule-message.ts";
export type {
  Instant,
  ScheduledJobOptions,
  SchedulePolicy,
  ScheduleRule,
  TaskSchedule,
  WorkflowSchedule,
} from "./schedules/schedule-options.ts";
export type {
  AppliedSchedule,
  Calendar,
  PlannedTick,
  Schedule,
  SchedulePlan,
  SchedulePreview,
  Tick,
} from "./schedules/schedule-views.ts";
export type {
  Calendars,
  ScheduleFilter,
  Schedules,
  ScheduleSource,
} from "./schedules/schedules.ts";
export type {
  DeclaredKind,
  DeploymentCheck,
  DeploymentList,
  Deployments,
} from "./deployments/deployments.ts";
export type {
  JobLimit,
  JobLimits,
  JobLimitView,
  StepLimitUse,
  TrippedBreaker,
} from "./jobs/job-limits.ts";
export type { Breaker, JobRate, TaskLimit, WhenFull } from "./jobs/task-limit.ts";
export type {
  ExplainedKind,
  Explanation,
  Forecast,
  Holds,
  PausableKind,
  Pause,
  PauseOptions,
} from "./jobs/holds.ts";
export type { WantedLabels } from "./jobs/option.ts";
export type { WorkerWants } from "./jobs/wants.ts";
export { secret } from "./base/secret.ts";
export type { SecretOptions, Secrets, SecretView } from "./jobs/secrets.ts";
export type { InputIssue } from "./base/schema.ts";
export type {
  RefusedBatch,
  SubmitStreamOptions,
  SubmitStreamProgress,
  SubmitStreamResult,
} from "./jobs/submit-stream.ts";
export { isTask, task } from "./jobs/task.ts";
export type { BatchContext, BatchHandler, BatchItem } from "./batches/batch.ts";
export type { BatchSettings } from "./batches/settings.ts";
export type { PlainBatchTaskOptions, SchemaBatchTaskOptions } from "./jobs/task.ts";
export type { PlainTaskOptions, SchemaTaskOptions, Task, TaskSettings } from "./jobs/task.ts";
export { VERSION } from "./base/version.ts";
export type {
  Attempt,
  AttemptOutcome,
  CancelManyResult,
  ErrorGroup,
  ErrorGroups,
  Hold,
  Job,
  JobCounts,
  JobKindCount,
  JobError,
  JobEvent,
  JobFilter,
  JobPage,
  JobState,
  LogLevel,
  LogLine,
  Diagnosis,
  Risk,
  Finding,
  LoopView,
  NamespaceView,
  QueueView,
  Quota,
  RedriveManyResult,
  RefusalView,
  ServerView,
  SetAsideItem,
  TaskDefinition,
  WorkerView,
} from "./jobs/views.ts";
export { isWorkflow, workflow } from "./workflows/workflow-builder.ts";
export type {
  EachStep,
  Flow,
  LoopOptions,
  NamedStep,
  Step,
  StepOptions,
  TaskStepOptions,
} from "./workflows/flow.ts";
export type {
  FinallyContext,
  PlainWorkflowOptions,
  RunContext,
  SchemaWorkflowOptions,
  Workflow,
} from "./workflows/workflow-builder.ts";
export { text } from "./workflows/reference.ts";
export type { Reference, ReferenceTo, Template } from "./workflows/reference.ts";
export type {
  Approvers,
  Compensation,
  StepDefinition,
  StepDefinitions,
  WorkflowDefinition,
} from "./workflows/workflow-definition.ts";
export type {
  GetRunOptions,
  Run,
  RunLogLine,
  RunActivity,
  RunState,
  StepDetails,
  RunStep,
  RunSummary,
  StepRange,
  StepState,
  UnresolvedStep,
  WorkflowView,
} from "./workflows/workflow-views.ts";
export { RunFailedError } from "./workflows/run-handle.ts";
export type { CancelRunOptions, RunHandle, WaitOptions } from "./workflows/run-handle.ts";
export type { ApprovalDecision, Runs, RunSignal, StartRunOptions } from "./workflows/runs.ts";
export type {
  KeyAddress,
  KeyedStart,
  RunAddress,
  RunMessage,
  SentMessage,
} from "./workflows/run-address.ts";
export type { Workflows } from "./workflows/workflows.ts";
export { createWorker } from "./worker/create-worker.ts";
export type { WorkerLogger } from "./base/logger.ts";
export type { FunctionWorkerOptions, WorkerOptions } from "./worker/options.ts";
export type { Worker, WorkerRunOptions, WorkerState } from "./worker/worker.ts";
export type {
  AcceptedJob,
  EnqueueMiddleware,
  Middleware,
  PendingJob,
  RunMiddleware,
  StepInfo,
  StepMiddleware,
} from "./middleware/middleware.ts";
export { channelKind, ruleKind } from "./plugins/extensions.ts";
export type {
  BatonEvent,
  CallContext,
  ChannelDelivery,
  ChannelKind,
  ChannelMessage,
  DueTick,
  EndedTick,
  EventListener,
  EventQueue,
  EventSource,
  Extensions,
  QueueContext,
  QueueMessage,
  RecipientResult,
  RuleKind,
  SourceContext,
  SourceJob,
  SourceMessage,
  TickChange,
  TickVerdict,
} from "./plugins/extensions.ts";
export { definePlugin, isPlugin } from "./plugins/plugin.ts";
export type { Plugin, PluginContext, PluginOptions } from "./plugins/plugin.ts";
export type { SearchHit, SearchOptions, SearchPage } from "./jobs/search.ts";
export type {
  PlannedStep,
  QuestionGroup,
  RepairQuestion,
  RetryPlan,
  RunChange,
  RunCounts,
  RunHistory,
  Dismissal,
  ListedStep,
  UnresolvedFilter,
  MoveOptions,
  RunTriage,
  WaitingApproval,
} from "./workflows/run-triage.ts";
export type {
  DismissOptions,
  RedriveOptions,
  RetryOptions,
  RetryDecision,
} from "./workflows/step-decisions.ts";
export type { RunToken, RunTokenOptions, RunTokens, TokenKey } from "./workflows/run-tokens.ts";
export type { RunFilter } from "./workflows/run-filter.ts";
export type { FunctionCheck } from "./workflows/workflow-views.ts";
export type {
  DurableOptions,
  DurableSettings,
  SchemaDurableOptions,
} from "./functions/define-function.ts";
export { durable } from "./workflows/durable.ts";
export type { FatalErrors } from "./jobs/fatal-errors.ts";
export { StepFailed } from "./functions/step-failed.ts";
export type { TransactionSource } from "./functions/step-transaction.ts";
export type {
  FunctionApprovalOptions,
  FunctionCallOptions,
  FunctionStepOptions,
  FunctionTransactionOptions,
  RaceBranch,
  RaceOptions,
  RaceResult,
  StepContext,
  StepLimit,
  FunctionWaitOptions,
  WorkflowContext,
  ReceivedMessage,
} from "./functions/workflow-context.ts";
export {
  createOutbox,
  type Outbox,
  type PruneOptions,
  type RelayOptions,
} from "./outbox/outbox.ts";
export type { OutboxResultHandle } from "./outbox/result-handle.ts";
export { OUTBOX_SQL } from "./outbox/schema.ts";
export type { OutboxEntry, OutboxPool } from "./outbox/store.ts";
export type { InTransaction, OutboxHandle, OutboxTransaction } from "./outbox/transaction.ts";

export { stream } from "./streams/stream.ts";
export type {
  OpenStream,
  ReadStream,
  ReadStreamOptions,
  StreamDefinition,
  StreamWriter,
} from "./streams/stream.ts";
export type { StreamInfo, StreamOwner, Streams } from "./streams/streams.ts";
export type { StreamChunk, StreamEnd, StreamEvent, StreamReset } from "./portable/stream-events.ts";
export { aesCodec, type Codec } from "./values/codec.ts";
