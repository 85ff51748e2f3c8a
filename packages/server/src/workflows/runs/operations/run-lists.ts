/**
 * Operations that list, count and change the runs that match a filter. A bulk change handles one page for each call, and each run in a
 * transaction of its own, so a run that refuses does not stop the others.
 */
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
import type { GivenDecision } from "../../repair-rules/domain/decisions.ts";
import type { RunOutcome, RunSummary } from "../domain/run-view.ts";
import type { SharedRead } from "../../../engine/background/dispatch/shared-reads.ts";
import type { HealthQuery, WorkHealthList } from "../../../engine/diagnosis/domain/work-health.ts";
import { HEALTH_BOUNDS } from "../../../engine/diagnosis/store/work-health.ts";
import { workflowHealthList } from "../store/workflow-health.ts";
import { lookUpByIndex, runCount, runList, type RunCountRow } from "../store/run-list.ts";
import { toSummary } from "../store/run-read.ts";
import { changeRun } from "../../decisions/transactions/change-runs.ts";
import { CHANGES_RUN, type WorkflowContext } from "../../context.ts";
import {
  answeredGroups,
  groupsOf,
  retryInGroup,
  SURVEYED_RUNS_MAX,
  type RetriedRun,
} from "../../repairs/operations/retry-groups.ts";
import { apply, refusalText, retryOf, RUN_CHANGES } from "../../repairs/operations/run-changes.ts";
import { SUMMARY_PAYLOADS } from "./run-reads.ts";
import { deleteWholeRun } from "./run-deletions.ts";

/** Counting stops at this many live runs, and at this many finished ones. */
const COUNTED_MAX = 100_000;
/** Runs that one call changes, each in a transaction of its own. */
export const CHANGED_MAX = 100;
/** The ids of groups, and the cursor of the list. */
const SURVEYED_CURSOR = /^([\da-f-]{0,100})~(.+)$/;

export interface RunListOptions extends PageOptions {
  readonly filter?: RunFilter | undefined;
  readonly includePayloads?: boolean | undefined;
}

export interface RunChangeOptions extends PageOptions {
  readonly kind: RunChangeKind;
  readonly filter: RunFilter;
  /** The reason for a cancel or a pause. */
  readonly reason?: string | undefined;
  /** The operator's decisions for a retry. They apply to one group of runs, see retry-groups.ts. */
  readonly decisions?: readonly GivenDecision[] | undefined;
  /** The group to retry. Absent: the only one that the decisions answer completely, and the runs without questions. */
  readonly questionsId?: string | undefined;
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
    alsoNeeds: (_context, { kind }) =>
      kind === "delete" ? ["runs:read", "jobs:delete"] : ["runs:read"],
    object: ({ kind, filter, isDryRun }) =>
      `${kind}${isDryRun === true ? " (dry run)" : ""} ${JSON.stringify(filter)}`,
    auditResult: resultOfItems,
    run: changeRuns,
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
 * workflow, a parent or run ids. A pause or a resume does not reach child workflows, so it selects them too.
 *
 * @throws AppError invalid_argument
 */
function selectionOf(kind: RunChangeKind, filter: RunFilter): RunSelection {
  const isPassedOn = kind !== "pause" && kind !== "resume";
  const isRoot = isPassedOn && (filter.workflow ?? filter.parentId ?? filter.runIds) === undefined;
  return { ...filter, isRoot, states: statesOf(kind, filter) };
}

/** Cancelled runs were stopped on purpose, so a retry includes them only on request, like the running ones that have paused to ask. @throws AppError invalid_argument */
function statesOf(kind: RunChangeKind, { states = [] }: RunFilter): readonly RunOutcome[] {
  const possible: readonly RunOutcome[] =
    kind === "delete"
      ? ["succeeded", "failed", "cancelled"]
      : kind === "retry"
        ? ["failed", "cancelled", "running"]
        : ["running"];
  const bad = states.find((state) => !possible.includes(state));
  refuse(
    bad && {
      field: "filter.states",
      message: `Cannot ${kind} runs in state ${bad}. Possible states: ${possible.join(", ")}.`,
    },
  );
  if (states.length > 0) return states;
  return kind === "delete" ? possible : possible.slice(0, 1);
}

/** Handles one page of a bulk change. */
async function changeRuns(
  context: WorkflowContext,
  options: RunChangeOptions,
): Promise<RunChangesView> {
  const { kind, reason, questionsId, limit = CHANGED_MAX, isDryRun = false } = options;
  checkLimit(limit, CHANGED_MAX);
  refuse(checkReason(reason));
  refuse(checkNoneEmpty({ questionsId }));
  const retry = { ...(await retryOf(context, options.decisions)), isBulk: true, questionsId };
  if (kind !== "retry" && (retry.decisions ?? questionsId) !== undefined)
    refuse({ field: "decisions", message: "Only a retry takes decisions and a questionsId." });
  const filter = selectionOf(kind, options.filter);
  // The first page finds the groups that the decisions answer, and its cursor passes them on. Otherwise every page would plan all runs
  // again, and could find other groups once the first runs have been retried.
  const isSurveyed = retry.decisions !== undefined && questionsId === undefined;
  const [, found, cursor = options.cursor] = SURVEYED_CURSOR.exec(options.cursor ?? "") ?? [];
  const listed = await listRuns(context, { filter, limit, cursor });
  const groupIds = isSurveyed
    ? (found?.split("-").filter(Boolean) ??
      (await answeredGroups(context, await surveyedRuns(context, filter), retry)))
    : [questionsId ?? []].flat();

  const endsAtMs = performance.now() + (options.pageMsMax ?? Infinity);
  const items = [];
  const retried: RetriedRun[] = [];
  for (const run of listed.items) {
    const item = { runId: run.id, workflow: run.workflow, correlationId: run.correlationId };
    if (kind === "retry") {
      const one = await retryInGroup(context, run, { retry, groupIds, isDryRun });
      const warning = one.warnings?.join(" ") || undefined;
      retried.push(one);
      items.push({ ...item, refusal: one.refusal, questionsId: one.questionsId, warning });
    } else if (isDryRun && kind !== "delete") items.push(item);
    else {
      const changed =
        kind === "delete"
          ? deleteWholeRun(context, run.id, { deletesInDoubt: false, isDryRun })
          : change(context, run.id, kind, reason);
      items.push({ ...item, refusal: await changed.then(() => undefined, refusalText) });
    }
    if (performance.now() >= endsAtMs) break;
  }
  // If the time limit has ended the loop early, the cursor must follow the last handled run. Otherwise the rest of the page would be
  // skipped.
  const handled = page(listOf(filter), listed.items, items.length, ({ id }) => id);
  const next = handled.nextCursor ?? listed.nextCursor;
  const nextCursor = next && isSurveyed ? `${groupIds.join("-")}~${next}` : next;
  if (!isDryRun) return { items, nextCursor };
  const { counts } = await countRuns(context, filter);
  const matchedCount = Object.values(counts).reduce((sum, count) => sum + count);
  return {
    items,
    nextCursor,
    matchedCount,
    ...(kind === "retry" && { groups: groupsOf(retried) }),
  };
}

/** All runs that match, or more than a bulk retry surveys. */
async function surveyedRuns(context: WorkflowContext, filter: RunFilter): Promise<RunSummary[]> {
  const runs: RunSummary[] = [];
  let cursor: string | undefined;
  do {
    const listed = await listRuns(context, { filter, limit: LIST_LIMIT_MAX, cursor });
    runs.push(...listed.items);
    cursor = listed.nextCursor;
  } while (cursor !== undefined && runs.length <= SURVEYED_RUNS_MAX);
  return runs;
}

function change(
  context: WorkflowContext,
  runId: string,
  kind: Exclude<RunChangeKind, "retry" | "delete">,
  reason: string | undefined,
): Promise<void> {
  switch (kind) {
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
