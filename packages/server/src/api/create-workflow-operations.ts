/** The part of {@link Operations} that is about workflows. */

import { checkReason, checkWorkName } from "../domain/check-spec.ts";
import { cutText } from "../domain/cut-text.ts";
import { readJson } from "../domain/exact-json.ts";
import { isUuid } from "../domain/job-id.ts";
import {
  LIST_LIMIT_DEFAULT,
  LIST_LIMIT_MAX,
  LOG_LIST_LIMIT_DEFAULT,
  LOG_LIST_LIMIT_MAX,
} from "../domain/limits.ts";
import type { Scope } from "../domain/scope.ts";
import type { WorkflowDefinition } from "../domain/workflow/definition.ts";
import { initialState, readState, startsAtMs } from "../domain/workflow/run-state.ts";
import type { RunView, WorkflowView } from "../domain/workflow/run-view.ts";
import {
  NO_HISTORY,
  stepNumber,
  type StepBranches,
  viewSteps,
} from "../domain/workflow/view-steps.ts";
import { unpackStep } from "../domain/workflow/program.ts";
import type { Watchers } from "../dispatch/watchers.ts";
import { AppError } from "../errors.ts";
import * as change from "../operations/change-runs.ts";
import type { Effects } from "../operations/effects.ts";
import { putWorkflow, storedBefore } from "../operations/put-workflow.ts";
import type { Database } from "../store/db.ts";
import { runRemove } from "../store/run-remove.ts";
import { withConflictRetry, withRetry } from "../store/retry.ts";
import * as runs from "../store/run-read.ts";
import {
  workflowDelete,
  workflowFind,
  workflowList,
  workflowVersionList,
  type WorkflowRow,
} from "../store/workflow.ts";
import { checkLimit, page, positionOf, refuse } from "./pages.ts";
import { StepPlaces } from "./step-places.ts";
import {
  readDefinition,
  refuseWorkflow,
  runStarting,
  type RunStartingParts,
} from "./run-starting.ts";
import type { WorkflowOperations } from "./workflow-operations.ts";

/** Changes of steps, jobs and child runs that a look at one run reads. */
const RUN_HISTORY_MAX = 20_000;
/** Failed branches that a step names. */
const FAILURES_MAX = 20;

export interface WorkflowOperationsParts extends RunStartingParts {
  /** For lists, with a bound on how long a statement takes. */
  readonly reads: Database;
  readonly watchers: Watchers;
}

export function workflowOperations(
  { namespaceId, caller }: Scope,
  parts: WorkflowOperationsParts,
): WorkflowOperations {
  const { db, reads, announce } = parts;
  const read = <Result>(work: (from: Database) => Promise<Result>): Promise<Result> =>
    withRetry(reads, () => work(reads));
  const workflowOf = async (name: string, version?: number): Promise<WorkflowRow> => {
    const found =
      checkWorkName("workflow", name) === undefined
        ? await withRetry(db, () => workflowFind(db, namespaceId, name, version))
        : undefined;
    return found ?? refuseWorkflow(name, version);
  };
  const tell = async (runId: string, work: () => Promise<Effects>): Promise<void> => {
    if (!isUuid(runId)) throw change.runNotFound(runId);
    announce(await withConflictRetry(db, work));
  };

  const runGet = async (runId: string): Promise<RunView> => {
    const row = isUuid(runId)
      ? await withRetry(db, () => runs.runFull(db, namespaceId, runId))
      : undefined;
    if (row === undefined) throw change.runNotFound(runId);
    const [program, entries, jobs, children, waits, branches] = await withRetry(db, () =>
      Promise.all([
        parts.runs.programs.get(db, row.program_id),
        runs.runHistory(db, runId, RUN_HISTORY_MAX),
        runs.runStepJobs(db, runId, RUN_HISTORY_MAX),
        runs.runStepChildren(db, runId, RUN_HISTORY_MAX),
        runs.runWaits(db, runId, RUN_HISTORY_MAX),
        runs.runBranches(db, runId, FAILURES_MAX),
      ]),
    );
    const state = readState(row.state, program);
    const startMs = startsAtMs(state, row.created_at.getTime());
    return {
      ...runs.toSummary(row),
      input: row.input,
      output: row.output ?? undefined,
      variables: state.variables,
      startsAt: startMs === undefined ? undefined : new Date(startMs),
      origin: program.origin,
      jobDefaults: state.jobDefaults ?? {},
      steps: viewSteps(program, state, {
        entries,
        jobs: jobs.map((job) => ({ ...job, startedAt: job.started_at ?? undefined })),
        children,
        branches: branches.map(branchesOf),
        timers: waits.map(({ step, due_at: dueAt }) => ({ step, dueAt })),
      }),
    };
  };

  const places = new StepPlaces(async (ids) => {
    const rows = await withRetry(db, () => runs.runPlaces(db, namespaceId, ids));
    const programIds = [...new Set(rows.map((row) => row.program_id))];
    const programs = await withRetry(db, () => parts.runs.programs.read(db, programIds));
    return rows.flatMap((row) => {
      const program = programs.get(row.program_id);
      return program === undefined ? [] : [{ row, program }];
    });
  });

  const starting = runStarting(namespaceId, parts);

  return {
    workflowPut: async (given, options = {}) => {
      let definition: WorkflowDefinition;
      try {
        definition = readDefinition(given);
        await parts.runInputs.requireUsable(namespaceId, definition.inputSchema);
      } catch (error) {
        // Workers send their definitions whenever they connect, also those that an earlier version accepted.
        const stored = await withRetry(db, () => storedBefore(db, namespaceId, given));
        if (stored === undefined) throw error;
        return { ...workflowView(stored), isNew: false };
      }
      const { workflow, isNew } = await withRetry(db, () =>
        putWorkflow(db, namespaceId, definition, options),
      );
      return { ...workflowView(workflow), isNew };
    },
    workflowGet: async (name, version) => {
      const row = await workflowOf(name, version);
      const program = await withRetry(db, () => parts.runs.programs.get(db, row.program_id));
      return {
        ...workflowView(row),
        steps: viewSteps(program, initialState(program), NO_HISTORY),
      };
    },
    workflowList: async ({ limit = LIST_LIMIT_DEFAULT, cursor }) => {
      checkLimit(limit, LIST_LIMIT_MAX);
      const afterName = positionOf("workflows", cursor) ?? "";
      const rows = await read((from) =>
        workflowList(from, namespaceId, { afterName, limit: limit + 1 }),
      );
      return page("workflows", rows.map(workflowView), limit, ({ name }) => name);
    },
    workflowVersionList: async ({ name, limit = LIST_LIMIT_DEFAULT, cursor }) => {
      checkLimit(limit, LIST_LIMIT_MAX);
      const list = ["workflow versions", name];
      const [afterVersion = "0", ...afterName] = (positionOf(list, cursor) ?? "0 ").split(" ");
      const after = [afterName.join(" "), Number(afterVersion)] as const;
      const rows = await read((from) =>
        workflowVersionList(from, namespaceId, name, { after, limit: limit + 1 }),
      );
      return page(list, rows.map(workflowView), limit, (row) => `${row.version} ${row.name}`);
    },
    workflowDelete: async (name, version) => {
      const isGone = await withRetry(db, () => workflowDelete(db, namespaceId, name, version));
      if (!isGone) refuseWorkflow(name, version);
    },
    runWorkList: async (runId) => {
      const { steps } = await runGet(runId);
      const rows = await read((from) => runs.runStepWork(from, runId, RUN_HISTORY_MAX));
      return rows.map(({ id, step, branch }) => ({
        id,
        step: steps[unpackStep(step).step]?.name ?? "",
        branch: branch ?? undefined,
      }));
    },
    stepPlaces: (jobs) => places.find(jobs),
    ...starting,
    watchRun: (runId, signal) => {
      if (!isUuid(runId)) throw change.runNotFound(runId);
      return parts.watchers.watch(
        runId,
        () => runs.runGlance(db, namespaceId, runId),
        async () => {
          const view = await runGet(runId);
          return { view, isLast: view.state !== "running" };
        },
        signal,
      );
    },
    runLogList: async ({ runId, limit = LOG_LIST_LIMIT_DEFAULT, cursor }) => {
      checkLimit(limit, LOG_LIST_LIMIT_MAX);
      const { steps } = await runGet(runId);
      const list = ["run logs", runId];
      const afterNumber = Number(positionOf(list, cursor) ?? 0);
      const rows = await read((from) =>
        runs.runLogList(from, runId, { afterNumber, limit: limit + 1 }),
      );
      const found = page(list, rows, limit, (row) => String(row.number));
      const items = found.items.map((row) => ({
        step: steps[unpackStep(row.step).step]?.name ?? "",
        branch: row.branch ?? undefined,
        jobId: row.job_id,
        attempt: row.attempt,
        at: row.at,
        level: row.level,
        message: row.message,
        fields: row.fields ?? undefined,
      }));
      return { ...found, items };
    },
    runRestart: (runId, input, options = {}) =>
      tell(runId, () =>
        change.restartRun(db, parts.runs, namespaceId, runId, { input, ...options }),
      ),
    runRemove: async (runId) => {
      const { state } = await runGet(runId);
      if (state === "running") {
        const message = `Run ${runId} is still running. Cancel it first.`;
        throw new AppError("change_refused", message, { runId });
      }
      await withRetry(db, () => runRemove(db, namespaceId, runId));
    },
    runGet,
    runList: async ({ filter = {}, includePayloads, limit = LIST_LIMIT_DEFAULT, cursor }) => {
      checkLimit(limit, LIST_LIMIT_MAX);
      if (filter.parentId !== undefined && !isUuid(filter.parentId)) {
        const message = `parentId must be the id of a run, a UUID, got ${JSON.stringify(cutText(filter.parentId, 80))}`;
        throw new AppError("invalid_argument", message, { field: "parentId" });
      }
      const list = ["runs", filter];
      const beforeId = positionOf(list, cursor);
      const rows = await read((from) =>
        runs.runList(from, namespaceId, filter, {
          ...{ beforeId, limit: limit + 1, hasPayloads: includePayloads },
        }),
      );
      return page(list, rows.map(runs.toSummary), limit, ({ id }) => id);
    },
    runPause: async (runId, reason) => {
      refuse(checkReason(reason));
      if (!isUuid(runId)) throw change.runNotFound(runId);
      await withRetry(db, () =>
        change.pauseRun(db, namespaceId, runId, { by: caller.name, reason }),
      );
    },
    runResume: (runId) => tell(runId, () => change.resumeRun(db, parts.runs, namespaceId, runId)),
    runCancel: async (runId, reason) => {
      refuse(checkReason(reason));
      const happening = { kind: "cancelled", reason } as const;
      await tell(runId, () => change.changeRun(db, parts.runs, namespaceId, runId, happening));
    },
    runSignal: (runId, { name, payload, id, error }) => {
      const said: unknown = readJson(payload);
      const happening = { kind: "signalled", signal: name, payload: said, id, error } as const;
      return tell(runId, () => change.changeRun(db, parts.runs, namespaceId, runId, happening));
    },
    runRetry: (runId) =>
      tell(runId, () =>
        change.repairRun(db, parts.runs, namespaceId, runId, () => ({ kind: "retried" })),
      ),
    runRerun: (runId, step, input) => {
      const given: unknown = input === undefined ? undefined : readJson(input);
      return tell(runId, () =>
        change.repairRun(db, parts.runs, namespaceId, runId, (program) => ({
          kind: "rerun",
          step: change.requireStep(stepNumber(program, step), step),
          input: given,
        })),
      );
    },
    runSkip: (runId, step) =>
      tell(runId, () =>
        change.repairRun(db, parts.runs, namespaceId, runId, (program) => ({
          kind: "skipped",
          step: change.requireStep(stepNumber(program, step), step),
        })),
      ),
  };
}

function branchesOf(row: runs.StepBranchesRow): StepBranches {
  const { step, started, running, failed, are_runs: areRuns } = row;
  const failures = (row.failed_ids ?? []).map((id, index) => ({
    branch: row.failed_branches?.[index] ?? 0,
    jobId: areRuns ? undefined : id,
    childId: areRuns ? id : undefined,
  }));
  return { step, started, running, failed, failures };
}

function workflowView(row: WorkflowRow): WorkflowView {
  return {
    name: row.name,
    version: row.version,
    createdAt: row.created_at,
    definition: row.definition,
  };
}
