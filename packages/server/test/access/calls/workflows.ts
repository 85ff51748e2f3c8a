/** Calls of the operations on workflows, runs and approvals. */
import { randomUUID } from "node:crypto";

import {
  ChangeRunsRequest,
  HoldServiceService,
  ListRunsRequest,
  MoveRunsRequest,
  RunServiceService,
  StartRunRequest,
  StartRunsRequest,
  WorkflowServiceService,
} from "@baton/sdk/contract";

import { marker, markerJson } from "../markers.ts";
import {
  approvalTokenOf,
  aRun,
  haveWorkflow,
  unresolvedKeyOf,
  type BusyTenant,
} from "../two-namespaces.ts";
import {
  again,
  events,
  named,
  refused,
  multiplexed,
  rest,
  rpc,
  watch,
  type Cases,
  type Renew,
} from "./call.ts";

const inRun = (which: keyof BusyTenant["runIds"]) => ({
  param: ({ runIds }: BusyTenant) => runIds[which],
});
const ofRun =
  <Fields extends object>(which: keyof BusyTenant["runIds"], fields: Fields) =>
  ({ runIds }: BusyTenant): Fields & { runId: string } => ({ ...fields, runId: runIds[which] });

const listedSteps = ({ runIds: { unresolved: runId }, unresolvedKey }: BusyTenant) => {
  const step = { runId, workflow: "", step: "book", reason: "not_compensated" };
  return { steps: [{ ...step, idempotencyKey: unresolvedKey }] };
};

const byLink = { param: ({ approvalToken }: BusyTenant): string => approvalToken };

function another(which: keyof BusyTenant["runIds"]): Renew {
  return async ({ operations, runIds }) => ({
    runIds: { ...runIds, [which]: await aRun(operations, which) },
  });
}

const anotherApproval: Renew = async ({ operations, runIds }) => {
  const approving = await aRun(operations, "approving");
  return {
    runIds: { ...runIds, approving },
    approvalToken: await approvalTokenOf(operations, approving),
  };
};

const aFirstVersion: Renew = ({ operations }) =>
  again(operations.workflowPut({ name: "w", steps: { a: { pass: 1 } } }, { version: 1 }));

const UNKNOWN_REQUEST_ID = randomUUID();

export const WORKFLOW_CASES = {
  workflowList: {
    shows: [
      rest("GET /api/v1/workflows"),
      rpc(WorkflowServiceService.list, () => ({ limit: undefined, cursor: "" })),
    ],
  },
  workflowGet: {
    shows: [
      rest("GET /api/v1/workflows/{name}", named("w")),
      rpc(WorkflowServiceService.get, () => ({ name: "w", version: undefined })),
    ],
  },
  workflowPut: {
    changes: [
      rest("PUT /api/v1/workflows/{name}", {
        ...named("w"),
        body: { steps: { other: { pass: 1 } } },
      }),
      rpc(WorkflowServiceService.put, () => ({
        definition: '{"name":"w","steps":{"other":{"pass":2}}}',
        isNewOnly: false,
      })),
    ],
  },
  workflowVersionList: { shows: [rest("GET /api/metadata/workflow")] },
  workflowVersionNumbers: {
    shows: [
      { ...rest("GET /api/v1/workflows/{name}/versions", named("w")), sign: () => "createdAt" },
    ],
  },
  workflowDelete: {
    changes: [
      rest("DELETE /api/metadata/workflow/{name}/{version}", { param: () => "w", step: "1" }),
      rest("DELETE /api/v1/workflows/{name}", { ...named("w"), query: "?version=1" }),
      rpc(WorkflowServiceService.delete, () => ({ name: "w", version: 1 })),
    ],
    renew: aFirstVersion,
  },
  runWorkList: { shows: [rest("GET /api/workflow/{id}", inRun("waiting"))] },
  runList: {
    shows: [
      rest("GET /api/v1/runs"),
      rpc(RunServiceService.list, () => ListRunsRequest.fromPartial({})),
    ],
  },
  runCount: {
    shows: [
      rest("GET /api/v1/runs/count"),
      rpc(RunServiceService.count, () => ({ filter: undefined })),
    ].map((call) => ({ ...call, sign: () => "approving" })),
  },
  workflowHealth: {
    shows: [{ ...rest("GET /api/v1/statistics/workflows"), sign: () => '"succeeded":' }],
  },
  runChangeMany: {
    changes: [
      rest("POST /api/v1/runs/changes", { body: { kind: "cancel", filter: { workflow: "w" } } }),
      rpc(RunServiceService.changeMany, () =>
        ChangeRunsRequest.fromPartial({ kind: "cancel", filter: { workflow: "w" } }),
      ),
    ],
  },
  runMoveMany: {
    shows: [
      rest("POST /api/v1/runs/moves", {
        bodyOf: ({ runIds }) => ({ filter: { runIds: [runIds.waiting] }, to: "2" }),
      }),
      rpc(RunServiceService.moveMany, ({ runIds }) =>
        MoveRunsRequest.fromPartial({ filter: { runIds: [runIds.waiting] }, to: "2" }),
      ),
    ],
  },
  unresolvedStepList: {
    shows: [
      rest("GET /api/v1/runs/unresolved"),
      rpc(RunServiceService.listUnresolved, () => ({ filter: undefined, cursor: "" })),
    ].map((call) => ({ ...call, sign: () => "book" })),
  },
  runDismissMany: {
    changes: [
      rest("POST /api/v1/runs/dismissals", { bodyOf: listedSteps }),
      rpc(RunServiceService.dismissMany, listedSteps),
    ],
    renew: async ({ operations, runIds }) => {
      const unresolved = await aRun(operations, "unresolved");
      const unresolvedKey = await unresolvedKeyOf(operations, unresolved);
      return { runIds: { ...runIds, unresolved }, unresolvedKey };
    },
  },
  stepRecordList: {
    shows: [
      {
        ...rpc(RunServiceService.listRecords, ofRun("paused", { revision: 0 })),
        alsoNeeds: ["runs:read"],
        sign: () => "hasMore",
      },
    ],
  },
  runHistoryGet: {
    shows: [
      rest("GET /api/v1/runs/{id}/history", inRun("paused")),
      rpc(RunServiceService.getHistory, ofRun("paused", {})),
    ],
  },
  stepGet: {
    shows: [
      rest("GET /api/v1/runs/{id}/steps/{step}", { ...inRun("approving"), step: "approve" }),
      rpc(RunServiceService.getStep, ofRun("approving", { step: "approve" })),
    ].map((call) => ({ ...call, sign: () => "running" })),
  },
  stepExecutionList: {
    shows: [
      {
        ...rest("GET /api/v1/runs/{id}/steps/{step}/executions", {
          ...inRun("approving"),
          step: "approve",
        }),
        sign: () => "running",
      },
    ],
  },
  approvalList: {
    shows: [
      rest("GET /api/v1/approvals"),
      rpc(RunServiceService.listApprovals, () => ({ cursor: "" })),
    ],
  },
  workflowCheck: {
    same: [
      rest("POST /api/v1/workflow-checks", {
        body: { text: "name: a\nsteps: { a: { pass: 1 } }" },
      }),
    ],
  },
  runGet: {
    shows: [
      rest("GET /api/v1/runs/{id}", inRun("waiting")),
      rpc(RunServiceService.get, ofRun("waiting", {})),
    ],
    others: [rest("GET /api/job-status/{id}", inRun("waiting"))],
  },
  runExplain: {
    shows: [
      rest("GET /api/v1/runs/{id}/explanation", inRun("paused")),
      rpc(HoldServiceService.explain, (theirs) => ({ kind: "run", name: theirs.runIds.paused })),
    ],
  },
  runStart: {
    changes: [
      rest("POST /api/v1/runs", { body: { workflow: "w", input: marker("request") } }),
      rest("POST /api/v1/runs", { body: { definition: { name: "x", steps: { a: { pass: 1 } } } } }),
      rpc(RunServiceService.start, () =>
        StartRunRequest.fromPartial({ workflow: "w", input: markerJson("request") }),
      ),
      multiplexed("start", RunServiceService.start, () =>
        StartRunRequest.fromPartial({ workflow: "w", input: markerJson("request") }),
      ),
      rpc(RunServiceService.startEach, () => ({
        calls: [
          { run: StartRunRequest.fromPartial({ workflow: "w", input: markerJson("request") }) },
        ],
      })),
    ],
    others: [
      rest("POST /api/jobs", {
        body: { name: "dag", type: "dag", jobs: [{ name: "t", payload: marker("request") }] },
      }),
    ],
    renew: ({ operations }) => again(haveWorkflow(operations)),
  },
  runStartGroup: {
    changes: [
      rpc(RunServiceService.startGroup, () =>
        StartRunsRequest.fromPartial({ runs: [{ workflow: "w", input: markerJson("request") }] }),
      ),
    ],
    renew: ({ operations }) => again(haveWorkflow(operations)),
  },
  runStartMany: {
    changes: [
      rest("POST /api/v1/runs/bulk", {
        body: { runs: [{ workflow: "w", input: marker("request") }] },
      }),
      rpc(RunServiceService.startUnique, () =>
        StartRunsRequest.fromPartial({ runs: [{ workflow: "w" }] }),
      ),
      rpc(RunServiceService.startMany, () =>
        StartRunsRequest.fromPartial({ runs: [{ workflow: "w" }] }),
      ),
    ],
  },
  runStartRecover: {
    same: [rpc(RunServiceService.recover, () => ({ requestId: UNKNOWN_REQUEST_ID }))],
  },
  runPause: {
    changes: [
      rest("POST /api/v1/runs/{id}/pause", inRun("waiting")),
      rpc(RunServiceService.pause, ofRun("waiting", { reason: "" })),
    ],
    renew: another("waiting"),
  },
  runResume: {
    changes: [
      rest("POST /api/v1/runs/{id}/resume", inRun("paused")),
      rpc(RunServiceService.resume, ofRun("paused", {})),
    ],
    renew: another("paused"),
  },
  runCancel: {
    changes: [
      rest("POST /api/v1/runs/{id}/cancel", inRun("waiting")),
      rpc(RunServiceService.cancel, ofRun("waiting", { reason: "" })),
    ],
    renew: another("waiting"),
  },
  approvalGet: {
    // Who has a link has its run, whatever the namespace.
    same: [refused(rest("GET /approvals/{token}", named("made-up")))],
    others: [rest("GET /approvals/{token}", byLink)],
  },
  approvalDecide: {
    same: [refused(rest("POST /approvals/{token}", named("made-up")))],
    others: [
      rest("POST /approvals/{token}", {
        ...byLink,
        body: new URLSearchParams({ decision: "approve", comment: marker("approvalComment") }),
      }),
    ],
    renew: anotherApproval,
  },
  runApprovalLink: {
    shows: [
      {
        ...rest("GET /api/v1/runs/{id}/steps/{step}/approval-link", {
          ...inRun("approving"),
          step: "approve",
        }),
        sign: () => "/approvals/",
      },
      {
        ...rpc(RunServiceService.getApprovalLink, ofRun("approving", { step: "approve" })),
        sign: () => "/approvals/",
      },
    ],
    renew: anotherApproval,
  },
  watchRun: {
    shows: [
      events(
        "GET /api/v1/runs/{id}/events",
        ({ runIds }) => `/api/v1/runs/${runIds.waiting}/events?`,
      ),
      watch(RunServiceService.watch, ofRun("waiting", {})),
    ],
  },
  runLogList: {
    shows: [
      { ...rest("GET /api/v1/runs/{id}/logs", inRun("waiting")), sign: () => '"items":[]' },
      {
        ...rpc(RunServiceService.listLogs, ofRun("waiting", { limit: undefined, cursor: "" })),
        sign: () => '"lines":[]',
      },
    ],
  },
  runRestart: {
    changes: [
      rest("POST /api/v1/runs/{id}/restart", inRun("failed")),
      rpc(RunServiceService.restart, ofRun("failed", { input: markerJson("request") })),
    ],
    renew: another("failed"),
  },
  runDelete: {
    changes: [
      rest("DELETE /api/v1/runs/{id}", inRun("failed")),
      rpc(RunServiceService.delete, ofRun("failed", {})),
    ],
    renew: another("failed"),
  },
  runRemove: {
    changes: [rest("DELETE /api/workflow/{id}/remove", inRun("failed"))],
    renew: another("failed"),
  },
  runSignal: {
    changes: [
      rest("POST /api/v1/runs/{id}/signals/{name}", {
        ...inRun("waiting"),
        step: "go",
        body: { payload: marker("request") },
      }),
      rpc(
        RunServiceService.signal,
        ofRun("waiting", { name: "go", payload: markerJson("request"), signalId: "" }),
      ),
      ...["approve", "reject"].map((verb) => ({
        ...rest(`POST /api/v1/runs/{id}/steps/{step}/${verb}`, {
          ...inRun("approving"),
          step: "approve",
          body: {},
        }),
        alsoNeeds: ["runs:change"] as const,
      })),
    ],
    renew: async (tenant, doors) =>
      anotherApproval({ ...tenant, ...(await another("waiting")(tenant, doors)) }, doors),
  },
  runRetry: {
    changes: [
      rest("POST /api/v1/runs/{id}/retry", inRun("failed")),
      rpc(RunServiceService.retry, ofRun("failed", {})),
    ],
    renew: another("failed"),
  },
  runRetryPlan: {
    shows: [
      rest("GET /api/v1/runs/{id}/retry-plan", inRun("failed")),
      rpc(RunServiceService.planRetry, ofRun("failed", {})),
    ].map((call) => ({ ...call, sign: () => "stepCount" })),
    renew: another("failed"),
  },
  runRepairPlan: {
    shows: [
      rest("POST /api/v1/runs/{id}/repair-plan", { ...inRun("failed"), body: { kind: "retry" } }),
      rpc(RunServiceService.planRepair, ofRun("failed", { kind: "retry", step: "", input: "" })),
    ].map((call) => ({ ...call, sign: () => "stepCount" })),
    renew: another("failed"),
  },
  runUndo: {
    changes: [
      rest("POST /api/v1/runs/{id}/steps/{step}/undo", { ...inRun("unresolved"), step: "book" }),
      rpc(RunServiceService.undo, ofRun("unresolved", { step: "book" })),
    ],
    renew: another("unresolved"),
  },
  runDismiss: {
    changes: [
      rest("POST /api/v1/runs/{id}/steps/{step}/dismiss", { ...inRun("unresolved"), step: "book" }),
      rpc(RunServiceService.dismiss, ofRun("unresolved", { step: "book" })),
    ],
    renew: another("unresolved"),
  },
  runRerun: {
    changes: [
      rest("POST /api/v1/runs/{id}/steps/{step}/rerun", { ...inRun("failed"), step: "end" }),
      rpc(RunServiceService.rerun, ofRun("failed", { step: "end", input: "" })),
    ],
    renew: another("failed"),
  },
  runSkip: {
    changes: [
      rest("POST /api/v1/runs/{id}/steps/{step}/skip", { ...inRun("waiting"), step: "wait" }),
      rpc(RunServiceService.skip, ofRun("waiting", { step: "wait" })),
    ],
    renew: another("waiting"),
  },
} satisfies Cases;
