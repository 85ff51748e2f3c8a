/** Client, tasks and workers for Baton. See docs/sdk.md. */
export type {
  ApiKeyRequest,
  ApiKeys,
  ApiKeyView,
  CreatedApiKey,
  IdentityView,
  Roles,
  RoleView,
} from "./access.ts";
export type { Audit, AuditEntry, AuditFilter, AuditPage, AuditVerification } from "./audit.ts";
export type { BulkChange, BulkChanges } from "./bulk-changes.ts";
export type {
  Channel,
  Channels,
  ChannelsAndRules,
  Delivery,
  NotificationRule,
} from "./channels.ts";
export type {
  BulkOptions,
  CancelManyOptions,
  Client,
  ClientOptions,
  LimitOfGroups,
  LimitOption,
  ListOptions,
  WatchOptions,
} from "./client.ts";
export type { TlsOptions } from "./client-tls.ts";
export type { ConnectionOptions } from "./connection.ts";
export type {
  EnqueueNext,
  HandlerContext,
  HandlerJobInfo,
  JobInfo,
  NextOptions,
  NextTask,
  TaskContext,
  TaskLog,
} from "./context.ts";
export {
  Cancelled,
  Fatal,
  LeaseLost,
  RetryAfter,
  RateLimited,
  Snooze,
  TimedOut,
  WorkerStopped,
} from "./control-errors.ts";
export type { FatalOptions, TimeoutReason } from "./control-errors.ts";
export { createClient } from "./create-client.ts";
export type { EnqueueOptions } from "./enqueue-options.ts";
export { BatonError, JobFailedError } from "./errors.ts";
export type { BatonErrorCode, ClientErrorCode, ServerErrorCode } from "./errors.ts";
export type { BatchProgress, JobBatch } from "./job-batch.ts";
export type { JobHandle, ResultOptions } from "./job-handle.ts";
export type { JobRequest } from "./job-spec.ts";
export type { JsonOf } from "./json-type.ts";
export type { RetryPolicy } from "./retry-policy.ts";
export { schedulesOf } from "./schedule-message.ts";
export type { ScheduleRequest } from "./schedule-message.ts";
export type {
  Instant,
  ScheduledJobOptions,
  SchedulePolicy,
  ScheduleRule,
  TaskSchedule,
  WorkflowSchedule,
} from "./schedule-options.ts";
export type {
  AppliedSchedule,
  Calendar,
  PlannedTick,
  Schedule,
  SchedulePlan,
  SchedulePreview,
  Tick,
} from "./schedule-views.ts";
export type { Calendars, ScheduleFilter, Schedules, ScheduleSource } from "./schedules.ts";
export type { JobLimit, JobLimits, JobLimitView } from "./job-limits.ts";
export type { JobRate, TaskLimit, WhenFull } from "./task-limit.ts";
export type {
  ExplainedKind,
  Explanation,
  Forecast,
  Holds,
  PausableKind,
  Pause,
  PauseOptions,
} from "./holds.ts";
export type { WorkerWants, WantedLabels } from "./wants.ts";
export type { SecretOptions, Secrets, SecretView } from "./secrets.ts";
export type { InputIssue } from "./schema.ts";
export type {
  RefusedBatch,
  SubmitStreamOptions,
  SubmitStreamProgress,
  SubmitStreamResult,
} from "./submit-stream.ts";
export { isTask, task } from "./task.ts";
export type { PlainTaskOptions, SchemaTaskOptions, Task, TaskSettings } from "./task.ts";
export { VERSION } from "./version.ts";
export type {
  Attempt,
  AttemptOutcome,
  CancelManyResult,
  ErrorGroup,
  ErrorGroups,
  Hold,
  Job,
  JobCounts,
  JobError,
  JobEvent,
  JobFilter,
  JobPage,
  JobState,
  LogLevel,
  LogLine,
  NamespaceView,
  QueueView,
  Quota,
  RedriveManyResult,
  RefusalView,
  ServerView,
  TaskDefinition,
  WorkerView,
} from "./views.ts";
export { isWorkflow, workflow } from "./workflow-builder.ts";
export type {
  EachStep,
  Flow,
  LoopOptions,
  NamedStep,
  Step,
  StepOptions,
  TaskStepOptions,
} from "./flow.ts";
export type {
  FinallyContext,
  PlainWorkflowOptions,
  RunContext,
  SchemaWorkflowOptions,
  Workflow,
} from "./workflow-builder.ts";
export { text } from "./reference.ts";
export type { Reference, ReferenceTo, Template } from "./reference.ts";
export type {
  Approvers,
  Compensation,
  StepDefinition,
  StepDefinitions,
  WorkflowDefinition,
} from "./workflow-definition.ts";
export type {
  Run,
  RunLogLine,
  RunState,
  RunStep,
  RunSummary,
  StepState,
  WorkflowView,
} from "./workflow-views.ts";
export { RunFailedError } from "./workflows.ts";
export type {
  ApprovalDecision,
  RunFilter,
  RunHandle,
  Runs,
  RunSignal,
  StartRunOptions,
  WaitOptions,
  Workflows,
} from "./workflows.ts";
export { createWorker } from "./worker/create-worker.ts";
export type { WorkerLogger } from "./logger.ts";
export type { WorkerOptions } from "./worker/options.ts";
export type { Worker, WorkerState } from "./worker/worker.ts";
