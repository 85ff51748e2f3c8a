/**
 * Operations that show and watch one run, and the helpers by which other operations open a run. They take no lock on the run. Its decider
 * supplies the steps, because each kind of run stores them differently.
 */
import { isUuid } from "../../../base/job-id.ts";
import {
  LOG_LIST_LIMIT_DEFAULT,
  LOG_LIST_LIMIT_MAX,
  RUN_HISTORY_MAX,
} from "../../../base/limits.ts";
import { IN_NAMESPACE, itself, operation, stream } from "../../../base/operation.ts";
import type { Page } from "../../../base/page.ts";
import { checkLimit, page, positionOf, refuse, type PageOptions } from "../../../base/pages.ts";
import { nullText, omitted, type Payloads } from "../../../base/payloads.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import {
  MISSING_VERSION_REMEDY,
  missingVersionText,
} from "../../../engine/jobs/domain/code-versions.ts";
import { OF_WORKER, withoutOutput } from "../../../engine/jobs/operations/job-policy.ts";
import { codeVersionQueues } from "../../../engine/workers/store/code-version.ts";
import { SMALL_HISTORY_RECORDS_MAX } from "../dispatch/large-histories.ts";
import { PolledSteps, type PolledRun } from "../../interpreters/dispatch/polled-steps.ts";
import { generationOldest } from "../../functions/store/run-generation.ts";
import { rowOfGeneration } from "./earlier-generation.ts";
import { keylessWarning } from "../../definitions/domain/event-rules.ts";
import { readState, startsAtMs } from "../domain/run-state.ts";
import type {
  RunLogLine,
  RunSummary,
  RunView,
  StepRange,
  StepView,
  StepWorkView,
} from "../domain/run-view.ts";
import * as runs from "../store/run-read.ts";
import { runSubscriptionList } from "../../subscriptions/store/run-subscription.ts";
import { runOutcome } from "../store/run.ts";
import { runNotFound } from "../../decisions/transactions/change-runs.ts";
import { deciderOf } from "../../decisions/transactions/deciders/choose-decider.ts";
import type { Decider, StoredRun } from "../../decisions/transactions/deciders/decider.ts";
import { REQUEST_PAYLOADS, type WorkflowContext } from "../../context.ts";

export const SUMMARY_PAYLOADS = {
  input: omitted,
  output: omitted,
  error: withoutOutput,
} satisfies Payloads<RunSummary>;

const READS_RUN = {
  ...IN_NAMESPACE,
  permission: "runs:read",
  object: itself,
  payloads: {
    ...SUMMARY_PAYLOADS,
    input: nullText,
    variables: () => ({}),
    unresolved: { message: omitted },
    // A definition that a parent run has supplied can contain payloads, so a caller without `payloads:read` gets only its outline.
    origin: (origin, _caller, { outline }) => outline ?? origin,
    steps: {
      ...REQUEST_PAYLOADS,
      progress: omitted,
      output: omitted,
      error: withoutOutput,
      decision: { comment: () => "" },
    },
  } satisfies Payloads<RunView>,
} as const;

export const RUN_READS = {
  runGet: operation({ ...READS_RUN, run: runGet }),
  /** The run as it is, then after changes, up to its end. @param isEndOnly skips the changes, whose views grow with the run */
  watchRun: stream({
    ...READS_RUN,
    run: (
      context: WorkflowContext,
      runId: string,
      signal: AbortSignal,
      isEndOnly?: boolean,
      range?: StepRange,
    ): AsyncIterable<RunView> => {
      const { db, namespaceId } = context;
      if (!isUuid(runId)) throw runNotFound(runId);
      return context.watchers.watch(
        runId,
        async () => {
          if (isEndOnly !== true) return runs.runGlance(db, namespaceId, runId);
          return (await runOutcome(db, namespaceId, runId)) === "running" ? "running" : undefined;
        },
        async () => {
          const view = await runGet(context, runId, range);
          return { view, isLast: view.state !== "running" };
        },
        signal,
      );
    },
  }),
  /** The jobs and child runs of all its steps, up to 20,000, in the order in which they were made. Only a compatibility API calls it. */
  runWorkList: operation({
    ...READS_RUN,
    payloads: "none",
    run: async (context: WorkflowContext, runId: string): Promise<readonly StepWorkView[]> => {
      const { reads } = context;
      const nameOf = await workNames(context, runId);
      const rows = await read(reads, () => runs.runStepWork(reads, runId, RUN_HISTORY_MAX));
      return rows.map(({ id, step, branch }) => ({
        id,
        step: nameOf(id, step),
        branch: branch ?? undefined,
      }));
    },
  }),
  /** Log lines of all steps, in the order in which they arrived. */
  runLogList: operation({
    ...IN_NAMESPACE,
    permission: "payloads:read",
    object: ({ runId }) => runId,
    payloads: "none",
    run: async (
      context: WorkflowContext,
      options: PageOptions & { readonly runId: string },
    ): Promise<Page<RunLogLine>> => {
      const { reads } = context;
      const { runId, limit = LOG_LIST_LIMIT_DEFAULT, cursor } = options;
      checkLimit(limit, LOG_LIST_LIMIT_MAX);
      const nameOf = await workNames(context, runId);
      const list = ["run logs", runId];
      const afterNumber = Number(positionOf(list, cursor) ?? 0);
      const rows = await read(reads, () =>
        runs.runLogList(reads, runId, { afterNumber, limit: limit + 1 }),
      );
      const found = page(list, rows, limit, (row) => String(row.number));
      const items = found.items.map((row) => ({
        step: nameOf(row.job_id, row.step),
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
  }),
  /**
   * For each running job, in order: its run, workflow and step; undefined if its run has ended. Only compatibility APIs call it, when a
   * worker polls, or to check a caller's namespace.
   *
   * @param jobs at most 10,000
   */
  polledSteps: operation({
    // Asked only for jobs that the caller's worker has.
    ...OF_WORKER,
    run: (
      context: WorkflowContext,
      jobs: readonly { readonly runId: string; readonly step: number }[],
    ) => {
      const { polledSteps, namespaceId } = context;
      const lookup =
        polledSteps.get(namespaceId) ?? new PolledSteps((ids) => readPolledRuns(context, ids));
      polledSteps.set(namespaceId, lookup);
      return lookup.find(jobs);
    },
  }),
};

/** @param generation absent: the current one @throws AppError run_not_found */
export async function runGet(
  context: WorkflowContext,
  runId: string,
  range: StepRange = {},
  generation?: number,
): Promise<RunView> {
  const { stepLimit = Infinity, stepOffset = 0 } = range;
  if (stepLimit < 0)
    refuse({ field: "stepLimit", message: `stepLimit must be at least 0, got ${stepLimit}` });
  const view = await readRun(context, runId, (run) => viewOfRun(context, run), generation);
  return { ...view, steps: view.steps.slice(stepOffset).slice(0, stepLimit) };
}

/** @throws AppError run_not_found */
export async function requireRun(
  { db, namespaceId }: WorkflowContext,
  runId: string,
  hasActivity = true,
): Promise<runs.RunFullRow> {
  const row = isUuid(runId)
    ? await withRetry(db, () => runs.runFull(db, namespaceId, runId, hasActivity))
    : undefined;
  if (row === undefined) throw runNotFound(runId);
  return row;
}

export interface OpenedRun extends StoredRun {
  readonly decider: Decider;
}

/** @param generation absent: the current one @throws AppError run_not_found */
export async function openRun(
  context: WorkflowContext,
  runId: string,
  generation?: number,
): Promise<OpenedRun> {
  const { db } = context;
  const row = await requireRun(context, runId);
  const program = await withRetry(db, () => context.runs.programs.get(db, row.program_id));
  const run = { row, program, decider: deciderOf(row.state, program) };
  if (generation === undefined || generation === row.generation) return run;
  return { ...run, row: await withRetry(db, () => rowOfGeneration(db, run, generation)) };
}

/**
 * Opens a run and calls `show`. Every read of a whole history for display must go through here: large histories are read one at a time,
 * because several at once could exhaust the server's heap.
 *
 * @throws AppError run_not_found, unavailable
 */
export async function readRun<Result>(
  context: WorkflowContext,
  runId: string,
  show: (run: OpenedRun) => Promise<Result>,
  generation?: number,
): Promise<Result> {
  const run = await openRun(context, runId, generation);
  // Only durable functions have records, so reads of other runs never wait here.
  if ((run.row.record_count ?? 0) <= SMALL_HISTORY_RECORDS_MAX) return show(run);
  // The run can change during the wait, so it is opened again. Otherwise an old state would be shown with a newer history.
  return context.largeHistories.inTurn(async () => show(await openRun(context, runId, generation)));
}

export function stepsOfRun({ db }: WorkflowContext, run: OpenedRun): Promise<readonly StepView[]> {
  return withRetry(db, () => run.decider.steps(db, run));
}

function workNames(
  context: WorkflowContext,
  id: string,
): Promise<ReturnType<Decider["workNames"]>> {
  return readRun(context, id, async (run) => run.decider.workNames(await stepsOfRun(context, run)));
}

async function viewOfRun(context: WorkflowContext, run: OpenedRun): Promise<RunView> {
  const { row, program } = run;
  const state = readState(row.state, program);
  const startMs = startsAtMs(state, row.created_at.getTime());
  const summary = runs.toSummary(row);
  // A child without a workflow version runs a definition that its parent has supplied.
  const isGiven = summary.parentId !== undefined && summary.workflowVersion === undefined;
  const { db } = context;
  const { stepsWithVersions } = run.decider;
  const { steps, codeVersions } =
    stepsWithVersions === undefined
      ? { steps: await stepsOfRun(context, run), codeVersions: [] }
      : await withRetry(db, () => stepsWithVersions(db, run));
  const { current_generation: currentGeneration } = row;
  const hasGenerations = program.isFunction === true && (currentGeneration ?? row.generation) > 1;
  const hasEventRules =
    currentGeneration === undefined && (program.eventRules ?? state.taken) !== undefined;
  return {
    ...summary,
    currentGeneration,
    oldestGeneration: hasGenerations
      ? await withRetry(db, () => generationOldest(db, row.id))
      : undefined,
    pinnedVersion: state.function?.pin?.version,
    codeVersions,
    input: row.input,
    output: row.output ?? undefined,
    variables: state.variables,
    startsAt: startMs === undefined ? undefined : new Date(startMs),
    origin: program.origin,
    outline: isGiven ? context.runs.outlineOf(program.origin) : undefined,
    jobDefaults: state.jobDefaults ?? {},
    steps,
    stepCount: steps.length,
    unresolved: state.unresolved ?? [],
    warnings: [
      ...(state.warnings ?? []),
      ...(await pinWarnings(context, summary)),
      // An optimisation: the query is saved if the run has no event rules, neither from its program nor `taken` from newly deployed code.
      ...(hasEventRules ? await keyWarnings(context, summary.id) : []),
    ],
    uniqueKey: state.uniqueKey,
    unreadCount: state.mailbox?.count || undefined,
  };
}

/** Warns if no worker has the code version to which a run is pinned. A sleeping run has no job whose wait reason could show that. */
async function pinWarnings(
  { db, namespaceId }: WorkflowContext,
  { workflow, pinnedVersion: version }: RunSummary,
): Promise<readonly string[]> {
  if (version === undefined) return [];
  const queues = await withRetry(db, () => codeVersionQueues(db, namespaceId, workflow, version));
  if (queues.length > 0) return [];
  return [`${missingVersionText(version)}, to which the run is pinned. ${MISSING_VERSION_REMEDY}`];
}

async function readPolledRuns(
  context: WorkflowContext,
  ids: readonly string[],
): Promise<readonly PolledRun[]> {
  const { db, namespaceId } = context;
  const rows = await withRetry(db, () => runs.runContexts(db, namespaceId, ids));
  const programIds = [...new Set(rows.map((row) => row.program_id))];
  const programs = await withRetry(db, () => context.runs.programs.read(db, programIds));
  return rows.flatMap((row) => {
    const program = programs.get(row.program_id);
    return program === undefined ? [] : [{ row, program }];
  });
}

/** Warns about each event rule for which the run has no key, because that app event can never reach the run. */
async function keyWarnings({ db }: WorkflowContext, runId: string): Promise<readonly string[]> {
  const rules = await withRetry(db, () => runSubscriptionList(db, runId));
  return rules.flatMap(({ key, definition }) => (key === null ? keylessWarning(definition) : []));
}
