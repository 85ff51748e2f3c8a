/** Operations that show the past of a run. All throw AppError run_not_found. */
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX, RUN_HISTORY_MAX } from "../../base/limits.ts";
import { IN_NAMESPACE, itself, operation } from "../../base/operation.ts";
import type { Page } from "../../base/page.ts";
import { checkLimit, page, positionOf, type PageOptions } from "../../base/pages.ts";
import { omitted } from "../../base/payloads.ts";
import { read } from "../../db/read.ts";
import { withRetry } from "../../db/retry.ts";
import type { Db } from "../../db/sql.ts";
import { isBlock, packStep, unpackStep, type Program } from "../domain/program.ts";
import {
  executionsOf,
  type RunHistoryEntryView,
  type RunHistoryView,
  type StepExecutionView,
} from "../domain/run-history.ts";
import { stepNumber } from "../domain/view-steps.ts";
import { runCommandList } from "../store/run-command.ts";
import { runIncidents, stepFailures, stepWorkList } from "../store/run-history.ts";
import { runHistory, type RunFullRow } from "../store/run-read.ts";
import { requireStep } from "../transactions/change-runs.ts";
import { REQUEST_PAYLOADS, type WorkflowContext } from "./context.ts";
import { incidentsIn } from "../domain/functions/view-function.ts";
import { recordList } from "../store/function-record.ts";
import { readRun, requireRun, runGet } from "./run-reads.ts";

const ENTRIES_MAX = 200;

const READS = { ...IN_NAMESPACE, permission: "runs:read", object: itself } as const;

export const RUN_HISTORIES = {
  /** Who paused, repaired and approved it, and which steps failed. */
  runHistoryGet: operation({
    ...READS,
    payloads: { items: { ...REQUEST_PAYLOADS, input: omitted, comment: omitted } },
    run: (context: WorkflowContext, runId: string): Promise<RunHistoryView> =>
      readRun(context, runId, async (row) => {
        const { reads } = context;
        const program = await programOfRun(context, row);
        const [commands, incidents] = await read(reads, () =>
          Promise.all([
            runCommandList(reads, runId, ENTRIES_MAX + 1),
            incidentsOf(reads, runId, program),
          ]),
        );
        const commanded = commands.toReversed().map(({ at, kind, by, step, reason, input }) => ({
          ...{ at, kind, by: by ?? undefined },
          ...((program.isFunction === true && step !== null) ||
          kind === "undone" ||
          kind === "dismissed"
            ? { step: reason ?? undefined }
            : { step: program.steps[step ?? -1]?.name, reason: reason ?? undefined }),
          isEdited: input !== null,
          input: input || undefined,
        }));
        const all = [...commanded, ...incidents].toSorted(
          (a, b) => a.at.getTime() - b.at.getTime(),
        );
        return { items: all.slice(-ENTRIES_MAX), isPartial: all.length > ENTRIES_MAX };
      }),
  }),

  /** Every iteration, branch and repetition of a step, oldest first. @throws AppError step_not_found */
  stepExecutionList: operation({
    ...READS,
    payloads: "none",
    run: async (
      context: WorkflowContext,
      runId: string,
      name: string,
      { limit = LIST_LIMIT_DEFAULT, cursor }: PageOptions,
    ): Promise<Page<StepExecutionView>> => {
      const { reads } = context;
      checkLimit(limit, LIST_LIMIT_MAX);
      const program = await programOfRun(context, await requireRun(context, runId));
      if (program.isFunction === true) {
        const { steps } = await runGet(context, runId);
        const index = steps.findIndex((one) => one.name === name);
        const shown = steps[requireStep(index, name)];
        const {
          state = "",
          jobId,
          childId,
          startedAt = new Date(0),
          finishedAt,
          error,
        } = shown ?? {};
        return { items: [{ state, jobId, childId, startedAt, finishedAt, error: error?.message }] };
      }
      const step = requireStep(stepNumber(program, name), name);
      const list = ["executions", runId, name];
      const position = positionOf(list, cursor);
      const entries = await read(reads, () => runHistory(reads, runId, RUN_HISTORY_MAX));
      const executions = executionsOf(program, step, entries);
      if (!["job", "run", "each"].includes(program.steps[step]?.action.kind ?? "")) {
        const first = Number(position ?? 0);
        return page(list, [...executions.values()].slice(first), limit, () =>
          String(first + limit),
        );
      }
      const rows = await read(reads, () =>
        stepWorkList(reads, runId, step, { afterId: position, limit: limit + 1 }),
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
  }),
};

function programOfRun({ db, runs }: WorkflowContext, row: RunFullRow): Promise<Program> {
  return withRetry(db, () => runs.programs.get(db, row.program_id));
}

/** The latest failures and decisions, oldest first. A block that fails with a step in it has no entry of its own. */
async function incidentsOf(
  db: Db,
  runId: string,
  program: Program,
): Promise<readonly RunHistoryEntryView[]> {
  if (program.isFunction === true) return incidentsIn(await recordList(db, runId));
  const changes = (await runIncidents(db, runId, ENTRIES_MAX + 1))
    .toReversed()
    .flatMap(({ at, changes: own }) => own.map((change) => ({ at, ...change })))
    .filter(({ step, state, decision }) => {
      const action = program.steps[step]?.action;
      return (
        decision !== undefined || (state === "failed" && action !== undefined && !isBlock(action))
      );
    })
    .slice(-ENTRIES_MAX - 1);
  const failures = new Map(
    (await stepFailures(db, runId, changes.map(packStep))).map((row) => [row.step, row]),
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
}
