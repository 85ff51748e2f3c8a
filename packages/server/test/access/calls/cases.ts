/** Every way to every operation. An operation without a case does not compile. */
import type { OperationName } from "../../../src/app/operations.ts";
import { ACCESS_CASES } from "./access.ts";
import { APP_EVENT_CASES } from "./app-events.ts";
import type { Case, Cases } from "./call.ts";
import { JOURNAL_CASES } from "./conductor.ts";
import { DEPLOYMENT_CASES } from "./deployments.ts";
import { JOB_CASES } from "./jobs.ts";
import { QUEUE_CASES } from "./queues.ts";
import { RUN_TOKEN_CASES } from "./run-tokens.ts";
import { SCHEDULE_CASES } from "./schedules.ts";
import { SERVER_CASES } from "./servers.ts";
import { SETTING_CASES } from "./settings.ts";
import { STREAM_CASES } from "./streams.ts";
import { VALUE_CASES } from "./values.ts";
import { WEBHOOK_CASES } from "./webhooks.ts";
import { WORKER_CASES } from "./workers.ts";
import { WORKFLOW_CASES } from "./workflows.ts";
import { MESSAGE_CASES } from "./messages.ts";

export const CAPABILITIES: Readonly<Record<string, Cases>> = {
  jobs: JOB_CASES,
  queues: QUEUE_CASES,
  schedules: SCHEDULE_CASES,
  settings: SETTING_CASES,
  streams: STREAM_CASES,
  webhooks: WEBHOOK_CASES,
  "app events": APP_EVENT_CASES,
  workflows: WORKFLOW_CASES,
  messages: MESSAGE_CASES,
  journals: JOURNAL_CASES,
  deployments: DEPLOYMENT_CASES,
  workers: WORKER_CASES,
  "run tokens": RUN_TOKEN_CASES,
  access: ACCESS_CASES,
  servers: SERVER_CASES,
  values: VALUE_CASES,
};

export const CASES: Readonly<Record<OperationName, Case>> = {
  ...JOB_CASES,
  ...QUEUE_CASES,
  ...SCHEDULE_CASES,
  ...SETTING_CASES,
  ...STREAM_CASES,
  ...WEBHOOK_CASES,
  ...APP_EVENT_CASES,
  ...WORKFLOW_CASES,
  ...MESSAGE_CASES,
  ...JOURNAL_CASES,
  ...DEPLOYMENT_CASES,
  ...WORKER_CASES,
  ...RUN_TOKEN_CASES,
  ...ACCESS_CASES,
  ...SERVER_CASES,
  ...VALUE_CASES,
};
