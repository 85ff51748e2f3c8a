/** Calls of the operations on jobs. */
import { randomUUID } from "node:crypto";

import {
  BeginBulkChangeRequest,
  BulkChangeServiceService,
  CancelRequest,
  ChangeJobRequest,
  CountJobsRequest,
  HoldServiceService,
  JobServiceService,
  LimitServiceService,
  JobSpec,
  ListErrorsRequest,
  ListJobsRequest,
  ListLogsRequest,
  RedriveRequest,
  RunServiceService,
  WatchRequest,
} from "@baton/sdk/contract";

import { MasterServiceService } from "../../../src/compat/gen/conductor/master.ts";
import { OrchestratorService } from "../../../src/compat/gen/orchestrator/orchestrator.ts";
import { marker, markerJson } from "../markers.ts";
import {
  APP_EVENT,
  aJob,
  aTakenJob,
  KEYS,
  marked,
  SECRET,
  type BusyTenant,
  type Tenant,
} from "../two-namespaces.ts";
import {
  events,
  grpcAnswer,
  metadataOf,
  nothing,
  multiplexed,
  rest,
  rpc,
  watch,
  type Call,
  type Cases,
  type Given,
  type Renew,
} from "./call.ts";

const JOB = JobSpec.fromPartial({
  task: "t",
  queue: "q",
  input: Buffer.from(markerJson("request")),
});
const queued: Given<{ jobId: string }> = (theirs) => ({ jobId: theirs.queuedId });
const dead: Given<{ jobId: string }> = (theirs) => ({ jobId: theirs.deadId });
const deadId: Given<string> = (theirs) => theirs.deadId;
const queuedId: Given<string> = (theirs) => theirs.queuedId;
const page = { limit: 0, offset: 0, statusFilter: "" };

const statistics = (route: string): Call => ({
  ...rest(route),
  ask: async (as, theirs, doors) => {
    // Servers write it within seconds.
    await doors.engine.counting.flowWriter.passOnce();
    return rest(route).ask(as, theirs, doors);
  },
});

const submitStream: Call = {
  through: JobServiceService.submitStream.path,
  ask: (as, _theirs, { client }) =>
    new Promise((resolve) => {
      const { path, requestSerialize, responseDeserialize } = JobServiceService.submitStream;
      const call = client.makeClientStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        metadataOf(as),
        (error, response) => resolve(grpcAnswer(error, response)),
      );
      call.end({ jobs: [JOB] });
    }),
};

/** A log of events has no end: it is read up to a job that is submitted now. */
async function untilOwnJob(as: Tenant): Promise<string> {
  return aJob(as, "paused");
}

const aQueuedJob: Renew = async (theirs) => ({ queuedId: await aJob(theirs, "paused") });

const aDeadJob: Renew = async (theirs, { engine }) => {
  const { worker, ref } = await aTakenJob(engine, theirs);
  const error = { code: "failed", message: marker("errorMessage") };
  await worker.connection.outcomes([{ ...ref, kind: "failed", error, durationMs: 1 }]);
  return { deadId: ref.jobId };
};

/** A tenant's first dead job blocks an ordered key, so a cancelled job stands in for it. */
function withDeletable(call: Call): Call {
  const ask: Call["ask"] = async (as, theirs, doors) => {
    const { operations, deadId: id } = theirs;
    const blockers = await operations.jobList({ filter: { jobIds: [id], tag: "account:1" } });
    const cancelled = await operations.jobList({ filter: { states: ["cancelled"], task: "t" } });
    const other = blockers.items.length > 0 ? cancelled.items[0]?.id : undefined;
    return call.ask(as, { ...theirs, deadId: other ?? id }, doors);
  };
  return { ...call, ask };
}

const UNKNOWN_REQUEST_ID = randomUUID();

const fingerprint = (theirs: BusyTenant): string => theirs.fingerprint;

export const JOB_CASES = {
  submit: {
    shows: [
      // With keys that their job has: theirs is a duplicate, another one is not.
      {
        ...rest("POST /api/v1/jobs", {
          body: { task: "t", queue: "q", input: marked("jobInput"), maxAttempts: 1, ...KEYS },
        }),
        sign: queuedId,
      },
    ],
    changes: [
      rest("POST /api/v1/jobs", { body: { task: "t", queue: "q", input: marker("request") } }),
      rest("POST /api/v1/jobs/bulk", {
        body: { jobs: [{ task: "t", queue: "q", input: marker("request") }] },
      }),
      rest("POST /api/jobs", { body: { name: "t", payload: marker("request") } }),
      rest("POST /job", { body: { task: "t", args: [marker("request")] } }),
      rpc(JobServiceService.submit, () => JOB),
      rpc(JobServiceService.submitMany, () => ({ jobs: [JOB] })),
      submitStream,
      multiplexed("submit", JobServiceService.submit, () => JOB),
      rpc(MasterServiceService.submitJob, () => ({
        type: "t",
        payload: Buffer.from(markerJson("request")),
        priority: 0,
        maxRetries: 1,
        timeoutSeconds: 0,
      })),
    ],
    others: [
      rpc(OrchestratorService.submitJob, () => ({ task: "t", args: [marker("request")] })),
      rpc(OrchestratorService.submitTask, () => ({ taskType: "t", args: [marker("request")] })),
    ],
  },
  submitGroup: {
    changes: [rpc(JobServiceService.submitGroup, () => ({ jobs: [JOB, JOB] }))],
  },
  submitRecover: {
    same: [rpc(JobServiceService.recover, () => ({ requestId: UNKNOWN_REQUEST_ID }))],
  },
  receiptRelease: {
    same: [rpc(JobServiceService.releaseReceipts, () => ({ requestIds: [UNKNOWN_REQUEST_ID] }))],
  },
  orderKeysGet: {
    shows: [
      {
        ...rpc(JobServiceService.getOrderKeys, () => ({
          entries: [
            { kind: "event", name: "", options: JSON.stringify({ correlationId: APP_EVENT.name }) },
          ],
        })),
        // The key of the job that a subscription would start.
        sign: () => "~j",
      },
    ],
  },
  jobGet: {
    shows: [
      rest("GET /api/v1/jobs/{id}", { param: deadId }),
      rest("GET /api/v1/jobs/{id}/result", { param: deadId }),
      rest("GET /api/job-status/{id}", { param: deadId }),
      { ...rest("GET /job/{id}", { param: deadId }), sign: () => "failed" },
      rpc(JobServiceService.get, dead),
      rpc(MasterServiceService.getJobStatus, dead),
    ],
    others: [
      rpc(OrchestratorService.getJobStatus, dead),
      rpc(OrchestratorService.getTaskStatus, (theirs) => ({ taskId: theirs.deadId })),
    ],
  },
  jobFind: {
    shows: [
      rest("GET /api/v1/jobs/find", { query: `?task=t&idempotencyKey=${KEYS.idempotencyKey}` }),
      rpc(JobServiceService.find, () => ({ task: "t", idempotencyKey: KEYS.idempotencyKey })),
    ].map((call) => ({ ...call, sign: queuedId })),
  },
  jobSpecGet: { shows: [rest("GET /api/v1/jobs/{id}/spec", { param: queuedId })] },
  attemptList: { shows: [rest("GET /api/v1/jobs/{id}/attempts", { param: deadId })] },
  jobList: {
    shows: [
      rest("GET /api/v1/jobs", { query: "?includePayloads=true" }),
      rest("GET /api/v1/jobs", { query: "?includePayloads=true&queue=q&state=dead" }),
      rpc(JobServiceService.list, () => ListJobsRequest.fromPartial({ includePayloads: true })),
      rpc(MasterServiceService.listJobs, () => page),
      rpc(MasterServiceService.listDlq, () => page),
    ],
    others: [rpc(OrchestratorService.listJobs, nothing)],
  },
  jobCount: {
    shows: [
      { ...rest("GET /api/v1/jobs/count"), sign: () => '"dead":1' },
      {
        ...rpc(JobServiceService.count, () => CountJobsRequest.fromPartial({})),
        sign: () => '"state":"dead"',
      },
    ],
  },
  errorList: {
    shows: [
      rest("GET /api/v1/jobs/errors"),
      rpc(JobServiceService.listErrors, () => ListErrorsRequest.fromPartial({})),
    ],
  },
  search: {
    shows: [
      rest("GET /api/v1/search", { query: "?q=nobody&limit=1000" }),
      rpc(JobServiceService.search, () => ({ query: "nobody", kind: "", cursor: "" })),
    ],
  },
  errorMark: {
    changes: [
      rest("PUT /api/v1/jobs/errors/{fingerprint}/known", {
        param: fingerprint,
        body: { note: SECRET },
      }),
    ],
  },
  errorUnmark: {
    same: [rest("DELETE /api/v1/jobs/errors/{fingerprint}/known", { param: fingerprint })],
  },
  logList: {
    shows: [
      rest("GET /api/v1/jobs/{id}/logs", { param: deadId }),
      rpc(JobServiceService.listLogs, (theirs) => ListLogsRequest.fromPartial(dead(theirs))),
    ],
  },
  jobCounts: {
    shows: [
      {
        ...rpc(MasterServiceService.getClusterHealth, nothing),
        alsoNeeds: ["workers:read", "servers:read"],
        sign: () => '"pendingJobs":1,"runningJobs":1,"dlqJobs":1',
      },
    ],
  },
  watchJob: {
    shows: [
      events("GET /api/v1/jobs/{id}/events", (theirs) => `/api/v1/jobs/${theirs.deadId}/events?`),
      watch(JobServiceService.watch, (theirs) => WatchRequest.fromPartial(dead(theirs))),
    ],
  },
  watchEvents: {
    shows: [
      {
        ...events("GET /api/v1/events", () => "/api/v1/events?afterSequence=0&", untilOwnJob),
        sign: deadId,
      },
      {
        ...watch(
          JobServiceService.watch,
          () => WatchRequest.fromPartial({ filter: {}, afterSequence: 0 }),
          untilOwnJob,
        ),
        sign: deadId,
      },
    ],
  },
  cancel: {
    changes: [
      rest("POST /api/v1/jobs/{id}/cancel", { param: queuedId }),
      rest("POST /api/v1/jobs/{id}/cancel", { param: ({ runningId }) => runningId }),
      rpc(JobServiceService.cancel, (theirs) => CancelRequest.fromPartial(queued(theirs))),
      rpc(MasterServiceService.cancelJob, queued),
    ],
    renew: aQueuedJob,
  },
  jobChange: {
    changes: [
      rest("POST /api/v1/jobs/{id}/change", { param: queuedId, body: { priority: 1 } }),
      rpc(JobServiceService.change, (theirs) =>
        ChangeJobRequest.fromPartial({ ...queued(theirs), change: { priority: 2 } }),
      ),
    ],
    renew: aQueuedJob,
  },
  jobDelete: {
    changes: [
      rest("DELETE /api/v1/jobs/{id}", { param: deadId }),
      rpc(JobServiceService.delete, dead),
    ].map(withDeletable),
    renew: aDeadJob,
  },
  cancelMany: {
    changes: [
      rest("POST /api/v1/jobs/cancel", { body: { filter: { all: true } } }),
      rest("POST /api/v1/jobs/cancel", { body: { filter: { queue: "q", task: "t" } } }),
      rpc(JobServiceService.cancel, () => CancelRequest.fromPartial({ filter: { all: true } })),
    ],
    renew: aQueuedJob,
  },
  redrive: {
    changes: [
      rest("POST /api/v1/jobs/{id}/redrive", { param: deadId }),
      rpc(JobServiceService.redrive, (theirs) => RedriveRequest.fromPartial(dead(theirs))),
      rpc(MasterServiceService.retryFromDlq, dead),
    ],
    renew: aDeadJob,
  },
  redrivePlan: {
    shows: [
      rest("GET /api/v1/jobs/{id}/redrive-plan", { param: deadId }),
      rpc(RunServiceService.planRedrive, dead),
      // With a renewal of its own, a call is not tried on every job. Only a dead one has a plan.
    ].map((call) => ({ ...call, sign: () => "stepCount", renew: aDeadJob })),
  },
  jobSkip: {
    changes: [
      rest("POST /api/v1/jobs/{id}/skip", { param: deadId }),
      rpc(LimitServiceService.skip, dead),
    ],
    renew: aDeadJob,
  },
  redriveMany: {
    changes: [
      rest("POST /api/v1/jobs/redrive", { body: { filter: { all: true } } }),
      rpc(JobServiceService.redrive, () => RedriveRequest.fromPartial({ filter: { all: true } })),
    ],
    renew: aDeadJob,
  },
  jobHistory: {
    shows: [{ ...statistics("GET /api/v1/jobs/history"), sign: () => '"submitted":' }],
  },
  taskHealth: {
    shows: [{ ...statistics("GET /api/v1/statistics/tasks"), sign: () => '"succeeded":' }],
  },
  queueHealth: {
    shows: [{ ...rest("GET /api/v1/statistics/queues"), sign: () => '"dead":' }],
  },
  redrivePreview: {
    shows: [{ ...rest("GET /api/v1/jobs/redrive-preview"), sign: () => '"matchedCount":1' }],
  },
  jobExplain: {
    shows: [
      rest("GET /api/v1/jobs/{id}/explanation", { param: queuedId }),
      rpc(HoldServiceService.explain, (theirs) => ({ kind: "job", name: theirs.queuedId })),
    ].map((call) => ({ ...call, sign: () => '"kind":"job"' })),
  },
  bulkCancel: {
    changes: [
      rest("POST /api/v1/bulk-changes", { body: { kind: "cancel", filter: { queue: "none" } } }),
      rpc(BulkChangeServiceService.begin, () =>
        BeginBulkChangeRequest.fromPartial({ kind: "cancel", filter: { queue: "none" } }),
      ),
    ],
  },
  bulkRedrive: {
    changes: [
      rest("POST /api/v1/bulk-changes", { body: { kind: "redrive", filter: { queue: "none" } } }),
      rpc(BulkChangeServiceService.begin, () =>
        BeginBulkChangeRequest.fromPartial({ kind: "redrive", filter: { queue: "none" } }),
      ),
    ],
  },
  bulkChange: {
    changes: [
      rest("POST /api/v1/bulk-changes", {
        body: { kind: "change", filter: { queue: "none" }, change: { priority: 1 } },
      }),
      rpc(BulkChangeServiceService.begin, () =>
        BeginBulkChangeRequest.fromPartial({
          kind: "change",
          filter: { queue: "none" },
          change: { priority: 1 },
        }),
      ),
    ],
  },
  bulkDelete: {
    changes: [
      rest("POST /api/v1/bulk-changes", { body: { kind: "delete", filter: { queue: "none" } } }),
      rpc(BulkChangeServiceService.begin, () =>
        BeginBulkChangeRequest.fromPartial({ kind: "delete", filter: { queue: "none" } }),
      ),
    ],
  },
  bulkErase: {
    changes: [
      rest("POST /api/v1/bulk-changes", { body: { kind: "erase", filter: { tag: "none" } } }),
      rpc(BulkChangeServiceService.begin, () =>
        BeginBulkChangeRequest.fromPartial({ kind: "erase", filter: { tag: "none" } }),
      ),
    ],
  },
  bulkList: {
    shows: [rest("GET /api/v1/bulk-changes"), rpc(BulkChangeServiceService.list, nothing)],
  },
  bulkGet: {
    shows: [
      rest("GET /api/v1/bulk-changes/{id}", { param: ({ bulkChangeId }) => bulkChangeId }),
      rpc(BulkChangeServiceService.get, ({ bulkChangeId }) => ({ id: bulkChangeId })),
    ],
  },
  bulkStop: {
    // One that is over stays as it is.
    shows: [
      rest("POST /api/v1/bulk-changes/{id}/stop", { param: ({ bulkChangeId }) => bulkChangeId }),
      rpc(BulkChangeServiceService.stop, ({ bulkChangeId }) => ({ id: bulkChangeId })),
    ],
  },
} satisfies Cases;
