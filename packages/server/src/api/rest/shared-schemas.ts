import type { TSchema } from "@fastify/type-provider-typebox";
import { AuditEntry, Identity, Key, Role } from "../../domain/access-view.ts";
import { BulkChange, BulkChangeWithJobs } from "../../domain/bulk-change.ts";
import { ExplanationSchema } from "../../domain/explanation.ts";
import { HoldSchema } from "../../domain/holds.ts";
import {
  ErrorGroupsSchema,
  JobCountsSchema,
  JobHistorySchema,
} from "../../domain/job-statistics.ts";
import {
  Attempt,
  Job,
  JobEvent,
  JobPage,
  JobResult,
  JobWithAttempts,
  LogLine,
  LogPage,
} from "../../domain/job-view.ts";
import { Limit } from "../../domain/limit-view.ts";
import { Namespace } from "../../domain/namespace-view.ts";
import { PauseSchema } from "../../domain/pause.ts";
import { Queue, Summary } from "../../domain/queue-view.ts";
import { TickEntry } from "../../domain/schedule/schedule-view.ts";
import { Secret } from "../../domain/secret-view.ts";
import { Refusal, Server } from "../../domain/server-view.ts";
import { Task } from "../../domain/task-view.ts";
import { Worker } from "../../domain/worker-view.ts";
import {
  Run,
  RunEntry,
  RunLogEntry,
  RunLogPage,
  RunPage,
  RunStep,
  Workflow,
  WorkflowPage,
  WorkflowWithSteps,
} from "../../domain/workflow/run-schemas.ts";
import { Channels, Delivery } from "./channels.ts";
import { JobBody } from "./job-body.ts";
import { Submitted } from "./job-submit.ts";
import { Problem } from "./problem.ts";
import { Settings } from "./settings.ts";
import { TaskList } from "./tasks.ts";
import {
  CalendarBody,
  CalendarEntry,
  PlannedTick,
  Schedule,
  ScheduleBody,
  SchedulePage,
} from "./schedule-json.ts";

/**
 * Schemas that others refer to by `$id`. The app adds all of them before its first scope: a scope of
 * Fastify that adds a schema of its own silently falls back to Fastify's default validator, which
 * drops unknown properties and turns text into numbers.
 */
export const SHARED_SCHEMAS: readonly TSchema[] = [
  Attempt,
  Channels,
  Delivery,
  AuditEntry,
  ErrorGroupsSchema,
  Identity,
  Job,
  JobBody,
  JobCountsSchema,
  JobHistorySchema,
  JobEvent,
  JobPage,
  JobResult,
  JobWithAttempts,
  Key,
  LogLine,
  LogPage,
  Namespace,
  Problem,
  CalendarBody,
  CalendarEntry,
  PlannedTick,
  Queue,
  Refusal,
  Role,
  Schedule,
  ScheduleBody,
  SchedulePage,
  BulkChange,
  BulkChangeWithJobs,
  Limit,
  HoldSchema,
  ExplanationSchema,
  PauseSchema,
  Secret,
  Workflow,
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
