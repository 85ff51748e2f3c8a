/**
 * Operations that list, count and change the runs that match a filter. A bulk change handles one page for each call, and each run in a
 * transaction of its own, so a run that refuses does not stop the others.
 */
import { reasonOf } from "../../../base/error-reason.ts";
import { AppError } from "../../../base/errors.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../../base/limits.ts";
import { IN_NAMESPACE, operation, resultOfItems } from "../../../base/operation.ts";
import type { Page } from "../../../base/page.ts";
import {
  checkLimit,
  page,
  positionOf,
  refuse,
  withoutInstants,
  type PageOptions,
} from "../../../base/pages.ts";
import type { Database, Db } from "../../../db/db.ts";
import { read } from "../../../db/read.ts";
import { checkReason } from "../../../engine/jobs/domain/check-spec.ts";
import {
  checkNoneEmpty,
  checkRunFilter,
  type RunChangeKind,
  type RunChangesView,
  type RunCountsView,
  type RunFilter,
  type RunSelection,
} from "../domain/run-filter.ts";
import { undecidedText, type GivenDecision } from "../../repair-rules/domain/decisions.ts";
import type { Retry } from "../domain/retry-plan.ts";
import type { RunOutcome, RunSummary } from "../domain/run-view.ts";
import type { SharedRead } from "../../../engine/background/dispatch/shared-reads.ts";
import type { HealthQuery, WorkHealthList } from "../../../engine/diagnosis/domain/work-health.ts";
import { HEALTH_BOUNDS } from "../../../engine/diagnosis/store/work-health.ts";
import { workflowHealthList } from "../store/workflow-health.ts";
import { lookUpByIndex, runCount, runList, type RunCountRow } from "../store/run-list.ts";
import { runFull, toSummary } from "../store/run-read.ts";
import { changeRun } from "../../decisions/transactions/change-runs.ts";
import { CHANGES_RUN, type WorkflowContext } from "../../context.ts";
import {
  apply,
  planOf,
  retryOf,
  retryRun,
  RUN_CHANGES,
} from "../../repairs/operations/run-changes.ts";
import { SUMMARY_PAYLOADS } from "./run-reads.ts";

/** Counting stops at this many live runs, and at this many finished ones. */
const COUNTED_MAX = 100_000;
/** Runs that one call changes, each in a transaction of its own. */
export const CHANGED_MAX = 100;

export interface RunListOptions extends PageOptions {
  readonly filter?: RunFilter | undefined;
  readonly includePayloads?: boolean | undefined;
}

export interface RunChangeOptions extends PageOptions {
  readonly kind: RunChangeKind;
  readonly filter: RunFilter;
  /** The reason for a cancel or a pause. */
  readonly reason?: string | undefined;
  /** The operator's decisions for a retry. Each applies only to the runs whose plans ask about its step. */
  readonly decisions?: readonly GivenDecision[] | undefined;
  /** Changes nothing, and counts. */
  readonly isDryRun?: boolean | undefined;
  /** After this time, the page ends with the current run, and has a cursor for the rest. Absent: only `limit` ends it. */
  readonly pageMsMax?: number | undefined;
}

const READS = { ...IN_NAMESPACE, permission: "runs:read", object: "none" } as const;

export const RUN_LISTS = {
  /** Newest first. */
  runList: operation({ ...READS, payloads: { items: SUMMARY_PAYLOADS }, run: listRuns }),

  /** By state and activity, in all and for each workflow. */
  runCount: operation({ ...READS, payloads: "none", run: countRuns }),

  /** The figures of each workflow, for the dashboard. @throws AppError invalid_argument */
  workflowHealth: operation({ ...READS, payloads: "none", run: readHealth }),

  /** Changes one page of the runs that match, newest first. A run that refuses does not stop the others. */
  runChangeMany: operation({
    ...CHANGES_RUN,
    alsoNeeds: () => ["runs:read"],
    object: ({ kind, filter, isDryRun }) =>
      `${kind}${isDryRun === true ? " (dry run)" : ""} ${JSON.stringify(filter)}`,
    auditResult: resultOfItems,
    run: async (context: WorkflowContext, options: RunChangeOptions): Promise<RunChangesView> => {
      const { kind, reason, cursor, limit = CHANGED_MAX, isDryRun = false } = options;
      const endsAtMs = performance.now() + (options.pageMsMax ?? Infinity);
      checkLimit(limit, CHANGED_MAX);
      refuse(checkReason(reason));
      const retry = { ...(await retryOf(context, options.decisions)), isBulk: true };
      if (kind !== "retry")
        refuse(retry.decisions && { field: "decisions", message: "Only a retry takes decisions." });
      const filter = selectionOf(kind, options.filter);
      const listed = await listRuns(context, { filter, limit, cursor });
      const mayWarn = kind === "retry";
      const items = [];
      for (const { id: runId, workflow, correlationId, parentId } of listed.items) {
        // A bulk retry refuses child runs, which match only if the filter names a workflow, a parent or run ids. `retryRun` accepts most of
        // them, even if the parent has since done the work in another way, as with a fallback step; the child would then do it a second
        // time. The effect on the parent varies too: it stays failed, except that an item of an `each` or a child under Conductor's rules
        // also continues its parent, which the filter may not match (`reopenParent`).
        let refusal =
          kind === "retry" && parentId !== undefined
            ? `It is a step of run ${parentId}. Retry that run.`
            : undefined;
        let warnings: readonly string[] = [];
        if (refusal === undefined && !isDryRun) {
          refusal = await change(context, runId, kind, reason, retry).then(
            () => undefined,
            refusalText,
          );
          if (mayWarn && refusal === undefined) warnings = await warningsOf(context, runId);
        } else if (refusal === undefined && kind === "retry")
          ({ refusal, warnings = [] } = await previewRetry(context, runId, retry));
        const warning = mayWarn && warnings.length > 0 ? warnings.join(" ") : undefined;
        items.push({ runId, workflow, correlationId, refusal, warning });
        if (performance.now() >= endsAtMs) break;
      }
      // If the time limit has ended the loop early, the cursor must follow the last handled run. Otherwise the rest of the page would be
      // skipped.
      const handled = page(listOf(filter), listed.items, items.length, ({ id }) => id);
      const nextCursor = handled.nextCursor ?? listed.nextCursor;
      if (!isDryRun) return { items, nextCursor };
      const { counts } = await countRuns(context, filter);
      return {
        items,
        nextCursor,
        matchedCount: Object.values(counts).reduce((sum, count) => sum + count),
      };
    },
  }),
};

export async function listRuns(
  { reads, namespaceId }: WorkflowContext,
  options: RunListOptions,
): Promise<Page<RunSummary>> {
  const { filter = {}, includePayloads, limit = LIST_LIMIT_DEFAULT, cursor } = options;
  checkLimit(limit, LIST_LIMIT_MAX);
  refuse(checkRunFilter(filter));
  const list = listOf(filter);
  const wanted = {
    beforeId: positionOf(list, cursor),
    limit: limit + 1,
    hasPayloads: includePayloads,
  };
  const rows = await readRuns(reads, (tx) => runList(tx, namespaceId, filter, wanted));
  return page(list, rows.map(toSummary), limit, ({ id }) => id);
}

/** The identity of a list, to which its cursors are bound. */
function listOf(filter: RunFilter): unknown {
  return ["runs", withoutInstants(filter)];
}

async function countRuns(
  { reads, namespaceId }: WorkflowContext,
  filter: RunFilter,
): Promise<RunCountsView> {
  refuse(checkRunFilter(filter));
  const rows = await readRuns(reads, (tx) => runCount(tx, namespaceId, filter, COUNTED_MAX));
  const { counts, activities } = sumsOf(rows);
  const groups = [...Map.groupBy(rows, ({ workflow }) => workflow)].slice(0, LIST_LIMIT_MAX);
  return {
    counts,
    activities,
    workflows: groups.map(([workflow, own]) => ({ workflow, ...sumsOf(own) })),
    isPartial:
      Math.max(counts.running, counts.succeeded + counts.failed + counts.cancelled) >= COUNTED_MAX,
  };
}

function readHealth(
  { reads, namespaceId, sharedWorkHealth }: WorkflowContext,
  query: HealthQuery,
  shared?: SharedRead,
): Promise<WorkHealthList> {
  refuse(checkRunFilter({ workflow: query.name }));
  return sharedWorkHealth.read([namespaceId, "workflows", query], shared, () =>
    read(reads, () => workflowHealthList(reads, namespaceId, query, HEALTH_BOUNDS)),
  );
}

function readRuns<Rows>(reads: Database, query: (tx: Db) => Promise<Rows>): Promise<Rows> {
  return read(reads, () => reads.transaction((tx) => lookUpByIndex(tx).then(() => query(tx))));
}

function sumsOf(rows: readonly RunCountRow[]): Pick<RunCountsView, "counts" | "activities"> {
  const counts = { running: 0, succeeded: 0, failed: 0, cancelled: 0 };
  const activities = { active: 0, waiting: 0, paused: 0, stopping: 0 };
  for (const { state, activity, count } of rows) {
    counts[state] += count;
    if (activity !== null) activities[activity] += count;
  }
  return { counts, activities };
}

/**
 * The runs that a bulk change selects. A change of a root run reaches the runs below it, so child runs match only if the filter names a
 * workflow, a parent or run ids.
 *
 * @throws AppError invalid_argument
 */
function selectionOf(kind: RunChangeKind, filter: RunFilter): RunSelection {
  refuse(checkNoneEmpty(filter, "filter."));
  const isRoot = (filter.workflow ?? filter.parentId ?? filter.runIds) === undefined;
  return { ...filter, isRoot, states: statesOf(kind, filter) };
}

/** Cancelled runs were stopped on purpose, so a retry includes them only on request. @throws AppError invalid_argument */
function statesOf(kind: RunChangeKind, { states = [] }: RunFilter): readonly RunOutcome[] {
  const possible: readonly RunOutcome[] = kind === "retry" ? ["failed", "cancelled"] : ["running"];
  const bad = states.find((state) => !possible.includes(state));
  refuse(
    bad && {
      field: "filter.states",
      message: `Cannot ${kind} runs in state ${bad}. Possible states: ${possible.join(", ")}.`,
    },
  );
  return states.length > 0 ? states : possible.slice(0, 1);
}

/**
 * The dry run of one run's retry. It reports a refusal if steps need a decision. Other refusals, such as a full limit, can be over by the
 * time of the retry, and are reported only if the caller has sent decisions.
 */
async function previewRetry(
  context: WorkflowContext,
  runId: string,
  retry: Retry,
): Promise<{ readonly refusal?: string | undefined; readonly warnings?: readonly string[] }> {
  try {
    const { steps, warnings } = await planOf(context, runId, () => retry);
    const questions = steps.filter(({ action }) => action === "decide");
    return questions.length === 0 ? { warnings } : { refusal: undecidedText(questions) };
  } catch (error) {
    const refusal = refusalText(error);
    return retry.decisions === undefined ? {} : { refusal };
  }
}

/** The retry is already committed, so a failed read must not fail the call. The run keeps its warnings either way. */
async function warningsOf(
  { db, namespaceId }: WorkflowContext,
  runId: string,
): Promise<readonly string[]> {
  const run = await runFull(db, namespaceId, runId).catch(() => undefined);
  return run?.state.warnings ?? [];
}

function change(
  context: WorkflowContext,
  runId: string,
  kind: RunChangeKind,
  reason: string | undefined,
  retry: Retry,
): Promise<void> {
  switch (kind) {
    case "retry":
      return retryRun(context, runId, retry);
    case "pause":
      return RUN_CHANGES.runPause.run(context, runId, reason);
    case "resume":
      return RUN_CHANGES.runResume.run(context, runId);
    case "cancel":
      // A bulk call can be repeated. With `isForced: false`, the repeat does not end a function that is still handling the first cancel.
      return apply(context, runId, changeRun, {
        kind: "cancelled",
        reason,
        by: context.caller.name,
        isForced: false,
      });
  }
}

/** The text for the refusal of one run. It rethrows `unavailable`, which is not that run's fault and must fail the whole call. */
export function refusalText(error: unknown): string {
  if (error instanceof AppError && error.code === "unavailable") throw error;
  return reasonOf(error);
}
