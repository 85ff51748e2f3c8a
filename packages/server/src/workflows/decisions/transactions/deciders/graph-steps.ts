/**
 * Reads the steps of a run whose program lists them, for views, repairs and approvals. That is a graph, or the outline of an interpreted
 * run. It also decides whether an approval link still belongs to the current request of its step.
 */
import * as runs from "../../../runs/store/run-read.ts";

import { RUN_HISTORY_MAX } from "../../../../base/limits.ts";
import { page, positionOf } from "../../../../base/pages.ts";
import type { Db } from "../../../../db/db.ts";
import { read } from "../../../../db/read.ts";
import { jobGet } from "../../../../engine/jobs/store/job-read.ts";
import { APPROVAL_LINK_MS, type Approval } from "../../../approvals/domain/approval-link.ts";
import { graphOf } from "../../../runs/domain/program-graph.ts";
import {
  approvalOf,
  childOf,
  isBlock,
  isOutputKept,
  packStep,
  unpackStep,
  type Program,
} from "../../../definitions/domain/program.ts";
import { executionsOf } from "../../../runs/domain/run-history.ts";
import { isLinkVoid, readState, requestOf, StepStates } from "../../../runs/domain/run-state.ts";
import type { StepView } from "../../../runs/domain/run-view.ts";
import { stepNumber, viewSteps, type StepBranches } from "../../../graphs/domain/view-steps.ts";
import { runIncidents, stepFailures, stepWorkList } from "../../../runs/store/run-history.ts";
import { runValueRead, runValueSizes } from "../../../runs/store/run-value.ts";
import { runEndRead, type RunRow } from "../../../runs/store/run.ts";
import { requireStep, type StepReader } from "./decider.ts";

/** The most failed branches that the view of one step lists. */
const FAILURES_MAX = 20;

export const GRAPH_STEPS: StepReader = {
  async steps(db, { row, program }) {
    const state = readState(row.state, program);
    const [entries, jobs, children, waits, branches] = await Promise.all([
      runs.runHistory(db, row.id, RUN_HISTORY_MAX),
      runs.runStepJobs(db, row.id, RUN_HISTORY_MAX),
      runs.runStepChildren(db, row.id, RUN_HISTORY_MAX),
      runs.runWaits(db, row.id, RUN_HISTORY_MAX),
      runs.runBranches(db, row.id, FAILURES_MAX),
    ]);
    const steps = viewSteps(program, state, {
      entries,
      jobs,
      children,
      branches: branches.map(branchesOf),
      timers: waits.map(({ step, due_at: dueAt }) => ({ step, dueAt })),
    });
    // No job or child run has the output of a wait. If that output was too large for the state, the view shows only its size.
    const inRows = program.steps.flatMap((one, step) =>
      state.hasRows &&
      isOutputKept(one) &&
      steps[step]?.state === "succeeded" &&
      !state.values[step]
        ? ({ step, what: "output" } as const)
        : [],
    );
    if (inRows.length === 0) return steps;
    const sizes = await runValueSizes(db, row.id, inRows);
    const bytesByStep = new Map(sizes.map(({ n, bytes }) => [inRows[n - 1]?.step, bytes]));
    return steps.map((step, number) => ({ ...step, outputBytes: bytesByStep.get(number) }));
  },

  stepDetails: async (db, row, step, index) => ({
    attempts: [],
    ...(step.state === "succeeded" && { output: await outputOf(db, row, step, index) }),
  }),

  async executions(reads, { row: run, program }, { name, limit, cursor }) {
    const step = requireStep(stepNumber(program, name), name);
    const list = ["executions", run.id, name];
    const position = positionOf(list, cursor);
    const entries = await read(reads, () => runs.runHistory(reads, run.id, RUN_HISTORY_MAX));
    const executions = executionsOf(program, step, entries);
    // Other kinds of steps have no jobs or child runs, so only the run's history lists their executions.
    if (!["job", "run", "each"].includes(program.steps[step]?.action.kind ?? "")) {
      const first = Number(position ?? 0);
      return page(list, [...executions.values()].slice(first), limit, () => String(first + limit));
    }
    const rows = await read(reads, () =>
      stepWorkList(reads, run.id, step, { afterId: position, limit: limit + 1 }),
    );
    const found = page(list, rows, limit, ({ id }) => id);
    const items = found.items.map((row) => ({
      iteration: executions.get(unpackStep(row.step).execution)?.iteration,
      branch: row.branch ?? undefined,
      state: row.state,
      [row.is_run ? "childId" : "jobId"]: row.id,
      startedAt: row.created_at,
      finishedAt: row.finished_at ?? undefined,
      error: row.error ?? undefined,
    }));
    return { ...found, items };
  },

  // A block fails whenever a step in it fails. It gets no entry, so that each failure is listed once.
  async incidents(db, { row: run, program }, count) {
    const changes = (await runIncidents(db, run.id, count))
      .toReversed()
      .flatMap(({ at, changes: own }) => own.map((change) => ({ at, ...change })))
      .filter(({ step, state, decision }) => {
        const action = program.steps[step]?.action;
        return (
          decision !== undefined || (state === "failed" && action !== undefined && !isBlock(action))
        );
      })
      .slice(-count);
    const failures = new Map(
      (await stepFailures(db, run.id, changes.map(packStep))).map((row) => [row.step, row]),
    );
    return changes.map(({ at, decision, ...change }) => {
      const entry = { at, step: program.steps[change.step]?.name, isEdited: false };
      if (decision !== undefined) {
        const { isApproved, by, comment, request } = decision;
        return {
          ...entry,
          ...request,
          kind: isApproved ? "approved" : "rejected",
          by,
          comment: comment || undefined,
        };
      }
      const failure = failures.get(packStep(change));
      const jobId = failure?.is_run === false ? failure.id : undefined;
      return {
        ...entry,
        kind: "failed",
        jobId,
        reason: failure?.error ?? undefined,
        ...change.failure,
      };
    });
  },

  workNames: (steps) => (_id, packed) => steps[unpackStep(packed).step]?.name ?? "",
  placeOf: (program, name) => ({ step: requireStep(stepNumber(program, name), name) }),
  commandedStep: ({ steps }, step, reason) => ({ step: steps[step ?? -1]?.name, reason }),
  isOrderKnown: true,
  parentSteps: ({ steps }, isAffected) =>
    steps.flatMap((step, number) => (isAffected(number) && childOf(step) ? number : [])),

  linkExecutions(program, { executions = 0 }, name) {
    const number = program.steps.findIndex((one) => one.name === name && approvalOf(one));
    requireStep(number, name);
    return executions;
  },

  async askedByLink(db, { row, program }, link) {
    const number = stepNumber(program, link.step) ?? -1;
    const step = program.steps[number];
    if (step === undefined || (await isStale(db, link, row, { program, number }))) return undefined;
    return {
      approvers: approvalOf(step)?.approvers,
      ...requestOf(row.state, number),
      isWaiting: new StepStates(row.state.steps ?? "").get(number) === "running",
    };
  },

  askedAt({ state, ...row }, program) {
    const step = program?.steps[row.step];
    const execution = state.open?.[row.step];
    const isWaiting = new StepStates(state.steps ?? "").get(row.step) === "running";
    if (step === undefined || execution === undefined || !isWaiting) return undefined;
    const times = { since: row.since, dueAt: row.due_at ?? undefined };
    return {
      step: step.name,
      execution,
      approvers: approvalOf(step)?.approvers,
      ...requestOf(state, row.step),
      ...times,
    };
  },
};

function branchesOf(row: runs.StepBranchesRow): StepBranches {
  const { step, started, running, failed, are_runs: areRuns } = row;
  const failures = (row.failed_ids ?? []).map((id, index) => ({
    branch: row.failed_branches?.[index] ?? 0,
    jobId: areRuns ? undefined : id,
    childId: areRuns ? id : undefined,
  }));
  return { step, started, running, failed, failures };
}

/**
 * The output of a succeeded step, from the run's state, its value row, its job or its child run. An `each` has none here: together, the
 * outputs of its items can exceed the size of any response.
 */
async function outputOf(
  db: Db,
  row: runs.RunFullRow,
  { jobId, childId }: StepView,
  step: number,
): Promise<string | undefined> {
  const kept = row.state.values?.[step];
  if (kept !== undefined) return "value" in kept ? JSON.stringify(kept.value) : undefined;
  const [saved] = await runValueRead(db, row.id, [{ step, what: "output" }]);
  if (saved !== undefined) return saved.value;
  if (jobId !== undefined) return (await jobGet(db, row.namespace_id, jobId))?.result;
  return childId && ((await runEndRead(db, [childId]))[0]?.output ?? undefined);
}

/** Whether the step has made a new request since the link was made. A stale link would approve something that its holder has not seen. */
async function isStale(
  db: Db,
  { executions, generation, expiresMs }: Approval,
  row: RunRow,
  { program, number }: { readonly program: Program; readonly number: number },
): Promise<boolean> {
  // `isLinkVoid` finds the resets and restarts that the run's state records, and the decision checks it again under the run's lock. The
  // generation, which each restart raises, is a second guard for restarts. It and the history below are checked only here.
  if (isLinkVoid(row.state, number, executions)) return true;
  if (generation !== undefined) return generation !== row.generation;
  // A link without a generation comes from a server of 0.1.0, which recorded no resets in the run's state either. So the history is
  // searched for a restart, a reset of the step, or a new iteration of a loop around it, after the time when the link was made.
  const issuedMs = expiresMs - APPROVAL_LINK_MS;
  if (row.generation > 1 && issuedMs < row.started_ms) return true;
  const { end } = graphOf(program);
  const history = await runs.runHistory(db, row.id, RUN_HISTORY_MAX);
  const since = history.filter(({ at }) => at.getTime() > issuedMs);
  const isReset = since
    .flatMap(({ changes }) => changes)
    .some(({ step, state, iteration = 1 }) =>
      step === number
        ? state === "pending"
        : iteration > 1 && step < number && number < (end[step] ?? 0),
    );
  // A history that was cut off may hide such a change, so the link counts as stale.
  return isReset || history.length === RUN_HISTORY_MAX;
}
