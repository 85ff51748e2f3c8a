import type { TSchema } from "@fastify/type-provider-typebox";

import { AuditEntry, Identity, Key, Role, Session } from "../../access/domain/access-view.ts";
import {
  DeclarationOverride,
  DeploymentList,
  VersionComparison,
} from "../../app/domain/deployments/deployment-view.ts";
import { ExplanationSchema } from "../../app/domain/explanation.ts";
import { SearchPage } from "../../app/domain/search-view.ts";
import { BulkChange, BulkChangeWithJobs } from "../../engine/changes/domain/bulk-change.ts";
import { PauseSchema } from "../../engine/pauses/domain/pause.ts";
import {
  QueueHealthListSchema,
  WorkHealthListSchema,
} from "../../engine/diagnosis/domain/work-health.ts";
import { Diagnosis, Loop } from "../../engine/risks/domain/health-view.ts";
import {
  ErrorGroupsSchema,
  JobCountsSchema,
  JobHistorySchema,
  RedrivePreviewSchema,
} from "../../engine/jobs/domain/job-statistics.ts";
import {
  Attempt,
  Job,
  JobEvent,
  JobPage,
  JobResult,
  JobWithAttempts,
  LogLine,
  LogPage,
} from "../../engine/jobs/domain/job-view.ts";
import { Limit, StepLimitUse, TrippedBreaker } from "../../engine/limits/domain/limit-view.ts";
import { Namespace } from "../../engine/jobs/domain/namespace-view.ts";
import { Queue, Summary } from "../../engine/queues/domain/queue-view.ts";
import { RiskSchema } from "../../engine/risks/domain/risk-view.ts";
import { Secret } from "../../engine/secrets/domain/secret-view.ts";
import { Refusal, Server } from "../../engine/cluster/domain/server-view.ts";
import { Task } from "../../engine/queues/domain/task-view.ts";
import { UndeliveredItem } from "../../engine/background/domain/undelivered-view.ts";
import { Worker } from "../../engine/workers/domain/worker-view.ts";
import { TickEntry } from "../../schedules/domain/schedule-view.ts";
import { ApprovalList } from "../../workflows/approvals/domain/approval-view.ts";
import { Dismissals, UnresolvedPage } from "../../workflows/runs/domain/dismissal.ts";
import { RunChanges, RunCounts } from "../../workflows/runs/domain/run-filter.ts";
import {
  RunHistory,
  StepDetails,
  StepExecutionPage,
} from "../../workflows/runs/domain/run-history.ts";
import {
  RetryPlan,
  Run,
  RunEntry,
  RunLogEntry,
  RunLogPage,
  RunPage,
  RunStep,
  Workflow,
  WorkflowCheck,
  WorkflowPage,
  WorkflowWithSteps,
} from "../../workflows/runs/domain/run-schemas.ts";
import { Problem } from "../http/problem.ts";
import { StreamInfo } from "../../streams/domain/stream.ts";
import { Webhook, WebhookDelivery } from "../../webhooks/domain/webhook.ts";
import {
  AppEvent,
  AppEventDeletions,
  AppEventDelivery,
  AppSubscription,
  EmittedAppEvent,
} from "../../app-events/domain/app-event.ts";
import { Channels, Delivery } from "./channels.ts";
import { JobBody } from "./jobs/job-body.ts";
import { Submitted } from "./jobs/job-submit.ts";
import {
  CalendarBody,
  CalendarEntry,
  PlannedTick,
  Schedule,
  ScheduleBody,
  SchedulePage,
} from "./schedules/schedule-json.ts";
import { Settings } from "./settings.ts";
import { TaskList } from "./tasks.ts";
import { Home } from "../../homes/domain/home.ts";
import { WaitReasonSchema } from "../../engine/jobs/domain/wait-reason-view.ts";

/**
 * Schemas that others refer to by `$id`, in any order. One that is missing here is missing from the OpenAPI document.
 *
 * The app adds all of them before its first scope. Do not add a schema within a scope: Fastify would silently give that scope its
 * default validator, which drops unknown properties and turns text into numbers.
 */
export const SHARED_SCHEMAS: readonly TSchema[] = [
  Attempt,
  Channels,
  StreamInfo,
  Webhook,
  WebhookDelivery,
  AppEvent,
  AppEventDeletions,
  AppEventDelivery,
  AppSubscription,
  EmittedAppEvent,
  Delivery,
  DeclarationOverride,
  DeploymentList,
  VersionComparison,
  RiskSchema,
  Diagnosis,
  UndeliveredItem,
  AuditEntry,
  ErrorGroupsSchema,
  Identity,
  Job,
  JobBody,
  JobCountsSchema,
  WorkHealthListSchema,
  QueueHealthListSchema,
  RedrivePreviewSchema,
  JobHistorySchema,
  JobEvent,
  JobPage,
  JobResult,
  JobWithAttempts,
  Key,
  LogLine,
  LogPage,
  Loop,
  Namespace,
  Home,
  Problem,
  CalendarBody,
  CalendarEntry,
  PlannedTick,
  Queue,
  Refusal,
  Role,
  Session,
  Schedule,
  ScheduleBody,
  SchedulePage,
  BulkChange,
  BulkChangeWithJobs,
  Limit,
  StepLimitUse,
  TrippedBreaker,
  WaitReasonSchema,
  ExplanationSchema,
  PauseSchema,
  SearchPage,
  Secret,
  ApprovalList,
  RunChanges,
  RunCounts,
  UnresolvedPage,
  Dismissals,
  RetryPlan,
  RunHistory,
  StepDetails,
  StepExecutionPage,
  Workflow,
  WorkflowCheck,
  WorkflowWithSteps,
  WorkflowPage,
  RunEntry,
  RunLogEntry,
  RunLogPage,
  RunPage,
  RunStep,
  Run,
  Server,
  Settings,
  Submitted,
  Summary,
  Task,
  TaskList,
  TickEntry,
  Worker,
];
