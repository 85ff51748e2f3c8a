/** REST, gRPC, the SDK and the CLI offer the same operations and fields, apart from the exceptions listed here. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";

import { createClient } from "@baton/sdk";
import {
  create,
  createFileRegistry,
  type DescField,
  type DescMessage,
  fromBinary,
  ScalarType,
} from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";

import { SearchPage } from "../../app/domain/search-view.ts";
import { Diagnosis, Loop } from "../../engine/risks/domain/health-view.ts";
import { AuditEntry, Identity, Key, Role, Session } from "../../access/domain/access-view.ts";
import { DeploymentList, VersionComparison } from "../../app/domain/deployments/deployment-view.ts";
import { ExplanationSchema } from "../../app/domain/explanation.ts";
import { REFERS_TO, type SchemaNode } from "../../base/schema-node.ts";
import { BulkChangeWithJobs } from "../../engine/changes/domain/bulk-change.ts";
import { PauseSchema } from "../../engine/pauses/domain/pause.ts";
import { ErrorGroup } from "../../engine/jobs/domain/job-statistics.ts";
import { JobWithAttempts, LogLine } from "../../engine/jobs/domain/job-view.ts";
import { Limit, StepLimitUse, TrippedBreaker } from "../../engine/limits/domain/limit-view.ts";
import { Namespace, Quota } from "../../engine/jobs/domain/namespace-view.ts";
import { Queue } from "../../engine/queues/domain/queue-view.ts";
import { RiskSchema } from "../../engine/risks/domain/risk-view.ts";
import { Secret } from "../../engine/secrets/domain/secret-view.ts";
import { Refusal, Server } from "../../engine/cluster/domain/server-view.ts";
import { Task } from "../../engine/queues/domain/task-view.ts";
import { UndeliveredItem } from "../../engine/background/domain/undelivered-view.ts";
import { Worker } from "../../engine/workers/domain/worker-view.ts";
import { DESCRIPTORS } from "../../gen/descriptors.ts";
import { ScheduleStatus, TickEntry } from "../../schedules/domain/schedule-view.ts";
import { StreamInfo } from "../../streams/domain/stream.ts";
import { Webhook, WebhookDelivery } from "../../webhooks/domain/webhook.ts";
import {
  AppEvent,
  AppEventDelivery,
  AppSubscription,
  EmittedAppEvent,
} from "../../app-events/domain/app-event.ts";
import { WaitingApproval } from "../../workflows/approvals/domain/approval-view.ts";
import { Dismissals, UnresolvedPage } from "../../workflows/runs/domain/dismissal.ts";
import { RunChanges, RunCounts, RunFilterSchema } from "../../workflows/runs/domain/run-filter.ts";
import { RunHistory, StepDetails } from "../../workflows/runs/domain/run-history.ts";
import { RetryPlan, Run, Workflow } from "../../workflows/runs/domain/run-schemas.ts";
import { Delivery } from "../rest/channels.ts";
import { CalendarEntry } from "../rest/schedules/schedule-json.ts";

const SCHEMAS_BY_MESSAGE: Readonly<Record<string, object>> = {
  AuditRecord: AuditEntry,
  BulkChange: BulkChangeWithJobs,
  Calendar: CalendarEntry,
  Delivery,
  ErrorGroup,
  Explanation: ExplanationSchema,
  Identity,
  Job: JobWithAttempts,
  JobLimit: Limit,
  StepLimitUse,
  TrippedBreaker,
  Key,
  LogLine,
  DeploymentList,
  VersionComparison,
  Diagnosis,
  UndeliveredItem,
  Loop,
  Namespace,
  Pause: PauseSchema,
  Queue,
  Quota,
  Refusal,
  RetryPlan,
  Risk: RiskSchema,
  Role,
  Run,
  RunChanges,
  RunCounts,
  UnresolvedPage,
  Dismissals,
  RunFilter: RunFilterSchema,
  RunHistory,
  SearchResponse: SearchPage,
  WaitingApproval,
  Schedule: ScheduleStatus,
  Secret,
  Server,
  Session,
  StepDetails,
  TaskDefinition: Task,
  Tick: TickEntry,
  StreamInfo,
  Webhook,
  WebhookDelivery,
  AppEvent,
  AppEventDelivery,
  AppSubscription,
  EmittedAppEvent,
  Worker,
  Workflow,
};

/** Exceptions, by their reason. */
type Exceptions = Readonly<Record<string, readonly string[]>>;

const FIELD_EXCEPTIONS: Exceptions = {
  "released messages nest them differently": [
    ...[
      "TaskDefinition.wants",
      "TaskDefinition.requires",
      "TaskDefinition.prefers",
      "TaskDefinition.slots",
    ],
    ...[
      "Schedule.spec",
      "Schedule.name",
      "Schedule.description",
      "Schedule.source",
      "Schedule.sourceVersion",
    ],
  ],
  "released messages carry them as text": [
    "AuditRecord.at",
    "Run.input",
    "Run.output",
    "Run.variables",
    "Workflow.definition",
  ],
  "only the request of a change has it, and no operation sees it": [
    "BulkChange.filter.all",
    "RunFilter.all",
  ],
  "JSON tells an empty list from an absent one without it": ["TaskDefinition.clearsLimits"],
  "released REST responses have it by accident": ["Run.steps.output"],
  "only a limit that is read by itself has them": [
    "TaskDefinition.limits.keys",
    "TaskDefinition.limits.updatedAt",
  ],
};

const ONLY_REST: Exceptions = {
  "the credentials of browsers": ["sessionOpen", "runTokenOpen", "noteDenied"],
  "the dashboard's editors and triage": [
    "calendarGet",
    "scheduleBackfillPreview",
    "workflowCheck",
    "workflowVersionNumbers",
    "overrideList",
    "errorMark",
    "errorUnmark",
    "stepExecutionList",
  ],
  "the dashboard's charts, live counts, downloads and copy of a job": [
    "valueRead",
    "jobHistory",
    "taskHealth",
    "workflowHealth",
    "queueHealth",
    "redrivePreview",
    "watchSummary",
    "jobSpecGet",
  ],
};

const ONLY_GRPC: Exceptions = {
  "workers, which also apply the schedules and subscriptions of their program": [
    "workerConnect",
    "workerRenew",
    "jobCheckpointLoad",
    "jobCheckpointSave",
    "scheduleApply",
    "appSubscriptionApply",
  ],
  "the histories of durable functions, which only an SDK can replay": [
    "checkpointWrite",
    "childInputGet",
    "streamWrite",
    "stepRecordList",
  ],
  "calls that the SDK sends together": ["submitGroup", "runStartGroup", "appEventEmitGroup"],
  "a manifest, which only an SDK can make": ["deploymentCheck"],
  "the relay of the outbox": ["receiptRelease", "orderKeysGet"],
  "the health service; HTTP has /ready": ["isReady"],
};

const NOT_IN_SDK: Exceptions = {
  "a worker opens its own channels": ["workers.connect", "workers.renewLease"],
  "submits and starts share a stream, which needs no stub": [
    "CallService.multiplex",
    "runs.startEach",
  ],
  "submitStream() sends batches by SubmitMany, whose answers can be recovered": [
    "jobs.submitStream",
  ],
  "for other gRPC clients; the SDK has its manifest, PlanRepair and StartMany": [
    "appEvents.applySubscriptions",
    "runs.planRetry",
    "runs.startUnique",
  ],
};

const NOT_IN_CLI: Exceptions = {
  "for handlers and programs; the CLI has submit --file and runs start": [
    "enqueueChild",
    "enqueueMany",
    "runs.handle",
    "runs.startMany",
  ],
  "for the backend of a page, which knows its user's key": ["tokens.createForKey"],
  "workers define the tasks that they run": ["tasks.put"],
};

describe("the APIs", () => {
  it("have the same fields in schemas and messages, with the same types", () => {
    const different = Object.entries(SCHEMAS_BY_MESSAGE).flatMap(([name, schema]) =>
      differences(name, schema, protos.getMessage(`baton.v1.${name}`) ?? assert.fail(name)),
    );

    assertOnly(different, FIELD_EXCEPTIONS);
  });

  it("call the same operations in REST and gRPC", () => {
    const ofStreams = (file: string): string =>
      readFileSync(join(import.meta.dirname, "../streams", file), "utf8");
    const rest = operationsIn(sourcesBeside("../rest/tasks.ts") + ofStreams("stream-routes.ts"));
    const grpc = operationsIn(sourcesBeside("./serve.ts") + ofStreams("stream-methods.ts"));

    assertOnly([...rest.difference(grpc)], ONLY_REST);
    assertOnly([...grpc.difference(rest)], ONLY_GRPC);
  });

  it("have every gRPC method in the SDK", () => {
    const sdk = sourcesBeside("@baton/sdk").replaceAll(/\/\*\*.*?\*\//gs, "");
    const stubs = [...sdk.matchAll(/(\w+): wire\.(\w+Service)Service,/g)];
    const methods = [...protos].flatMap((type) => {
      if (type.kind !== "service" || !type.typeName.startsWith("baton.")) return [];
      const [, stub = type.name] = stubs.find(([, , name]) => name === type.name) ?? [];
      return type.methods.map(({ localName }) => `${stub}.${localName}`);
    });

    assertOnly(
      methods.filter((method) => !new RegExp(`\\b${method}\\b`).test(sdk)),
      NOT_IN_SDK,
    );
  });

  it("have every method of the SDK's client in the CLI", () => {
    const cli = sourcesBeside("../../cli/program.ts").replaceAll(/\s+\./g, ".");
    const client = createClient({ address: "127.0.0.1:1" });
    client.close();
    const methods = [
      ...Object.getOwnPropertyNames(Object.getPrototypeOf(client)).filter(
        (name) => name !== "constructor",
      ),
      ...Object.entries(client).flatMap(([part, calls]: [string, object]) =>
        Object.keys(calls).map((name) => `${part}.${name}`),
      ),
    ];

    assertOnly(
      methods.filter((method) => !cli.includes(`client.${method}(`)),
      NOT_IN_CLI,
    );
  });
});

const protos = createFileRegistry(
  create(FileDescriptorSetSchema, {
    file: Object.values(DESCRIPTORS).map((text) =>
      fromBinary(FileDescriptorProtoSchema, Buffer.from(text, "base64")),
    ),
  }),
);

function assertOnly(found: readonly string[], exceptions: Exceptions): void {
  assert.deepEqual(found.toSorted(), Object.values(exceptions).flat().toSorted());
}

/** The paths of the fields that only one side has, or whose types differ. */
function differences(
  path: string,
  { properties = {} }: SchemaNode,
  message: DescMessage,
): readonly string[] {
  const fields = new Map(message.fields.map((field) => [field.localName, field]));
  return [...new Set([...Object.keys(properties), ...fields.keys()])].flatMap((name) => {
    const [property, field] = [properties[name], fields.get(name)];
    if (property === undefined || field === undefined) return `${path}.${name}`;
    const item = property.items ?? property;
    const schema = item[REFERS_TO] ?? item;
    const isSameType =
      (property.items !== undefined) === (field.fieldKind === "list") &&
      jsonTypeOf(schema) === protoTypeOf(field);
    if (!isSameType) return `${path}.${name}`;
    return schema.properties && field.message
      ? differences(`${path}.${name}`, schema, field.message)
      : [];
  });
}

function jsonTypeOf(schema: object): unknown {
  if ("format" in schema && schema.format === "date-time") return "instant";
  return "type" in schema ? [schema.type].flat()[0] : "payload";
}

function protoTypeOf(field: DescField): string {
  if (field.message?.name === "Timestamp") return "instant";
  if (field.scalar === undefined || field.fieldKind === "map") return "object";
  return SCALARS.get(field.scalar) ?? "integer";
}

const SCALARS: ReadonlyMap<ScalarType, string> = new Map([
  [ScalarType.STRING, "string"],
  [ScalarType.BOOL, "boolean"],
  [ScalarType.DOUBLE, "number"],
  [ScalarType.BYTES, "payload"],
]);

function operationsIn(sources: string): ReadonlySet<string> {
  return new Set(
    [...sources.matchAll(/\b(?:operations|forDisplay\([\w.]+\))\s*\.(\w+)\(/g)].map(
      ([, name = ""]) => name,
    ),
  );
}

/** The hand-written product code in the folder of a module, and below it. */
function sourcesBeside(module: string): string {
  const folder = dirname(fileURLToPath(import.meta.resolve(module)));
  const files = globSync("**/*.ts", {
    cwd: folder,
    exclude: ["**/*.test.ts", "**/gen/**"],
  });
  return files.map((file) => readFileSync(join(folder, file), "utf8")).join("\n");
}
