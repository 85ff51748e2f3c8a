/**
 * Writes all that a batch of decisions has produced: states, history, jobs, child runs, timers and events. It also cancels the work of
 * stopped steps, and passes on what a finished run frees: the tick of its schedule, and the permit of its limit.
 *
 * Most statements are sent through `tx.unawaited()`. They travel with the commit, and cost no round trip of their own.
 */
import { newJobId } from "../../../base/job-id.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import { valuesOwn, type Owned } from "../../../engine/jobs/store/value-owner.ts";
import { cancelJobsIn } from "../../../engine/changes/transactions/change-jobs.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import {
  reactToEnds,
  type EndedJob,
  type OwnedJob,
} from "../../../engine/jobs/transactions/job-owner.ts";
import type { JobDefaults, RunState } from "../../runs/domain/run-state.ts";
import { recordInsert } from "../../functions/store/function-record.ts";
import { entryWrite } from "../../interpreters/store/run-entry.ts";
import {
  runChildren,
  runDescendantsAdd,
  signalWaitInsert,
  type SignalWait,
} from "../../runs/store/run-tree.ts";
import { runsFailedNote } from "../../runs/store/run-risk.ts";
import { unresolvedPut } from "../../runs/store/run-unresolved.ts";
import { runValueSave } from "../../runs/store/run-value.ts";
import * as store from "../../runs/store/run.ts";
import {
  CANCELLED_AGAIN,
  FORCED,
  resumeTimer,
  timerDelete,
  timerInsert,
  type NewTimer,
} from "../../runs/store/timer.ts";
import { rootOf } from "./child-runs.ts";
import { releaseDeadTickets } from "../../limits/transactions/dead-tickets.ts";
import { lockForEnds, wakeWaiting } from "../../limits/transactions/run-limits.ts";
import type { DecidedRun, RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { subscribeRuns, unsubscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";
import { workExpiryPut, type ExpiringWork } from "../../../engine/changes/store/work-expiry.ts";

/**
 * @param runs locked, or new
 * @param options `isNew`: the caller has inserted the runs with their new states, so their rows need no update
 */
export async function writeRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  runs: readonly DecidedRun[],
  { isNew }: { readonly isNew: boolean },
): Promise<Effects> {
  const live = runs
    .filter(({ end }) => !isNew && end === undefined)
    .map(({ row, state, stateText }) => ({
      id: row.id,
      state: stateText,
      isEnding: state.ending !== undefined,
    }));
  const ended = runs.flatMap(({ row, stateText: state, end }) =>
    end === undefined
      ? []
      : [{ id: row.id, state, outcome: end.state, output: end.output, error: end.error }],
  );
  const endedRuns = runs.filter(({ end }) => end !== undefined);
  const endedRows = endedRuns.map(({ row }) => row);
  // The schedules and limit keys of ending runs are locked before any job is inserted or cancelled. That is the lock order of all
  // transactions, and another order could deadlock.
  await lockForEnds(tx, dependencies.owners, endedRows);
  const timedIds = endedRuns
    .filter(({ state }) => state.hasTimers === true)
    .map(({ row }) => row.id);
  const jobs = runs.flatMap((run) => run.interpreted?.jobs ?? jobsOf(dependencies, run));
  const journals = runs.flatMap(({ interpreted }) => interpreted?.journal ?? []);
  const histories = runs.flatMap(({ row, records = [] }) =>
    records.length === 0 ? [] : [{ runId: row.id, revision: row.revision + 1, records }],
  );
  const children = runs.flatMap((run) => run.children.started);
  const waits = runs.flatMap(waitsOf);
  const timers = [
    ...runs.flatMap(timersOf),
    ...toParents(runs),
    // An item that begins to wait for a signal wakes its owner, which may have buffered the signal already: see hand-signals.ts.
    ...new Set(waits.map(({ ownerId }) => ownerId)).values().map((id) => resumeTimer(id, "woken")),
  ];
  const steps = runs.flatMap(({ row, decided }) => {
    const changes = decided.flatMap((one) => one.changes);
    return changes.length === 0 ? [] : [{ runId: row.id, revision: row.revision + 1, changes }];
  });
  const values = runs.flatMap(({ row, decided }) =>
    decided.flatMap((one) => one.values.map((value) => ({ ...value, runId: row.id }))),
  );
  const events = eventsOf(
    runs.flatMap(({ row, end, children: { successorId: id } }) => {
      const ends = end === undefined ? [] : [{ kind: `run_${end.state}` as const, row }];
      // A successor is the new run that takes over the unique key and the unread messages of a run that ends.
      if (id !== undefined) return [...ends, { kind: "run_started" as const, row: { ...row, id } }];
      return isNew ? [{ kind: "run_started", row }, ...ends] : ends;
    }),
  );
  // The old count matters too: a run whose last unresolved step was resolved must leave the list.
  const unresolved = runs
    .filter(({ row, state }) => (row.state.unresolvedCount ?? state.unresolvedCount) !== undefined)
    .map(({ row, state }) => [row.id, state.unresolvedCount ?? 0] as const);
  if (unresolved.length > 0) await unresolvedPut(tx, new Map(unresolved));
  const unawaited = tx.unawaited();
  const [inserted] = await Promise.all([
    jobs.length === 0 ? NO_EFFECTS : dependencies.insertJobs(tx, jobs),
    // The new states share a statement with the history: `recordInsert` below writes them if there are function records, and otherwise
    // `runAdvance` does.
    live.length === 0 || histories.length > 0
      ? steps.length > 0 && store.runStepInsert(unawaited, steps)
      : store.runAdvance(unawaited, live, steps),
    ended.length === 0 ? undefined : store.runFinish(unawaited, ended),
    workExpiryPut(unawaited, "run", endedRuns.flatMap(expiryOf)),
    values.length === 0 ? undefined : runValueSave(unawaited, values),
    journals.length === 0 ? undefined : entryWrite(tx, journals),
    histories.length === 0 ? undefined : recordInsert(unawaited, histories, live),
    children.length === 0 ? undefined : store.runInsert(unawaited, children),
    timedIds.length === 0 ? undefined : timerDelete(unawaited, timedIds),
    timers.length === 0 ? undefined : timerInsert(unawaited, timers),
    waits.length === 0 ? undefined : signalWaitInsert(unawaited, waits),
    events.length === 0 ? undefined : store.runEventInsert(unawaited, events),
    valuesOwn(unawaited, payloadsOf(runs)),
  ]);
  // Failed runs are listed as a risk for operators. A rejected approval is not, because a person has chosen that outcome.
  const failedIds = ended
    .filter(({ outcome, error }) => outcome === "failed" && error?.code !== "rejected")
    .map(({ id }) => id);
  if (failedIds.length > 0) await runsFailedNote(unawaited, failedIds);
  if (children.length > 0) await subscribeRuns(tx, dependencies, children);
  await unsubscribeRuns(tx, endedRuns);
  tx.onCommit(() => dependencies.feed.publish(runs));
  const stopped = await stopWork(tx, dependencies, runs);
  const passed = await releaseDeadTickets(tx, runs);
  const settled = await reportToSchedules(tx, dependencies, endedRuns);
  const hasNext = await wakeWaiting(tx, endedRows);
  // This comes last because all runs of a tree update the same counter row, which stays locked until the commit.
  if (children.length > 0) await runDescendantsAdd(tx, descendantsOf(runs));
  const nowMs = runs[0]?.row.now_ms ?? 0;
  const timerInMs = timers.reduce(
    (least, { dueMs = nowMs }) => Math.min(least, dueMs - nowMs),
    Infinity,
  );
  return mergeEffects([
    inserted,
    stopped,
    passed,
    settled,
    ...runs.flatMap(({ effects }) => effects ?? []),
    {
      timerInMs: hasNext ? 0 : Number.isFinite(timerInMs) ? Math.max(0, timerInMs) : undefined,
      changedJobIds: runs.map((run) => run.row.id),
      endedRunIds: endedRows.map(({ id }) => id),
    },
  ]);
}

/**
 * The texts that runs store, and that may refer to large values. Each run becomes an owner of those values, so that they are not deleted
 * with the job that has produced them.
 */
function payloadsOf(runs: readonly DecidedRun[]): readonly Owned[] {
  const payloads: Owned[] = [];
  for (const { row, stateText, end, decided, records = [] } of runs) {
    const { id } = row;
    payloads.push({ id, input: stateText }, { id, input: end?.output });
    for (const { output } of records) payloads.push({ id, input: output });
    for (const { values } of decided)
      for (const { value } of values) payloads.push({ id, input: value });
  }
  return payloads;
}

/** Reports the ends of scheduled runs to their schedules, which are locked. For `overlap`, a tick counts as running until its run ends. */
async function reportToSchedules(
  tx: Transaction,
  { owners }: RunDependencies,
  runs: readonly DecidedRun[],
): Promise<Effects> {
  const ended = runs.flatMap(({ row, end }): EndedJob[] => {
    if (row.schedule_id === null || end === undefined) return [];
    const state = end.state === "failed" ? "dead" : end.state;
    const owner = { kind: "schedule", id: row.schedule_id } as const;
    return [{ jobId: row.id, attempt: 1, state, owner, error: end.error }];
  });
  if (ended.length === 0) return NO_EFFECTS;
  return reactToEnds(tx, owners, ended);
}

type RunEvent = Parameters<typeof store.runEventInsert>[1][number];

/** Groups the starts and ends of runs into rows of `baton.event`: one for each kind and namespace. */
function eventsOf(
  kinds: readonly { readonly kind: RunEvent["kind"]; readonly row: store.RunRow }[],
): readonly RunEvent[] {
  const groups = Map.groupBy(kinds, ({ kind, row }) => `${kind} ${row.namespace_id}`);
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const rows = group.map(({ row }) => row);
    return [
      {
        kind: first.kind,
        namespaceId: first.row.namespace_id,
        runIds: rows.map(({ id }) => id),
        workflows: rows.map(({ workflow }) => workflow),
      },
    ];
  });
}

/**
 * Cancels the jobs and child runs of stopped steps. Children get a timer, so they are not locked here.
 *
 * Call it after the states are written. A job that has not started ends at once, and its run decides about that end in this same
 * transaction, from the stored state. With the old state, the run would take the cancellation for a failure of the step.
 */
async function stopWork(
  tx: Transaction,
  dependencies: RunDependencies,
  runs: readonly DecidedRun[],
): Promise<Effects> {
  const stopped = runs.flatMap(({ row, decided }) =>
    decided.flatMap((one) => one.stopped.map((step) => ({ runId: row.id, step }))),
  );
  const named = runs.flatMap(({ interpreted }) => interpreted?.cancelledJobIds ?? []);
  for (const { row, decided } of runs) {
    const withdrawn = decided.flatMap((one) => one.withdrawn ?? []);
    if (withdrawn.length > 0) named.push(...(await store.runJobsUnbegun(tx, row.id, withdrawn)));
  }
  if (stopped.length === 0 && named.length === 0) return NO_EFFECTS;
  const ids = stopped.map(({ runId }) => runId);
  const steps = stopped.map(({ step }) => step);
  const [jobs, children] = await Promise.all([
    ids.length === 0 ? [] : store.runJobs(tx, ids, steps),
    ids.length === 0 ? [] : runChildren(tx, ids, steps),
  ]);
  if (children.length > 0) {
    const kinds = new Map(runs.map(({ row, state }) => [row.id, cancelKindOf(state)]));
    await timerInsert(
      tx,
      children.map(({ id, parent_id: parentId }) => ({
        runId: id,
        step: kinds.get(parentId) ?? 0,
        what: "cancel",
      })),
    );
  }
  const cancelled = await cancelJobsIn(
    tx,
    dependencies.owners,
    [...jobs.map(({ id }) => id), ...named],
    "Its run ends.",
  );
  return mergeEffects([cancelled, { timerInMs: children.length > 0 ? 0 : undefined }]);
}

/** The `step` column of a cancel timer, which passes a forced or repeated cancel on to the child. */
function cancelKindOf({ isForced, isCancelledAgain }: RunState): number {
  if (isForced === true) return FORCED;
  return isCancelledAgain === true ? CANCELLED_AGAIN : 0;
}

function jobsOf(
  { dialectOf }: RunDependencies,
  { row, program, decided, end }: DecidedRun,
): readonly OwnedJob[] {
  const dialect = dialectOf(program);
  const { jobDefaults, traceParent, shares } = row.state;
  const jobs: OwnedJob[] = decided.flatMap((one) =>
    one.jobs.map(
      ({ id = newJobId(row.now_ms), step, branch, job, delayMs, isAgain, idempotencyKey }) => ({
        id,
        isAgain,
        shares,
        effectKey: idempotencyKey,
        hasStreams: row.has_streams ?? undefined,
        namespaceId: row.namespace_id,
        owner: { kind: "run", id: row.id, step, branch },
        taskDefaults: dialect.taskDefaults(branch !== undefined),
        spec: { ...withDefaults(job, jobDefaults), delayMs, traceParent },
      }),
    ),
  );
  // A translated workflow starts its failure workflow through a job. That job has no owner, because the run has ended.
  const spec = end && dialect.failureJob(program, end, row);
  if (spec !== undefined)
    jobs.push({ id: newJobId(row.now_ms), namespaceId: row.namespace_id, owner: undefined, spec });
  return jobs;
}

function withDefaults(job: JobTarget, { priority, queues = {} }: JobDefaults = {}): JobTarget {
  const queue = job.queue ?? (Object.hasOwn(queues, job.task) ? queues[job.task] : queues["*"]);
  return {
    ...job,
    ...(queue !== undefined && { queue }),
    ...(priority !== undefined && { priority: job.priority ?? priority }),
  };
}

function timersOf({ row, decided, children, end }: DecidedRun): readonly NewTimer[] {
  // A run that ends needs no timers of its own. The timers for its children, such as the start of its `onFailure` run, are still needed.
  const own = end === undefined ? decided.flatMap((one) => one.timers) : [];
  return [
    ...own.map(({ step, what, dueMs }) =>
      what === "wake" ? resumeTimer(row.id, "woken", dueMs) : { runId: row.id, step, what, dueMs },
    ),
    ...children.timers,
  ];
}

/** The timers that report the ends of runs to their parents. A parent that has received an earlier end gets no second one. */
function toParents(runs: readonly DecidedRun[]): readonly NewTimer[] {
  // A retried parent in this batch may just have adopted a live child that ends in this batch too. The child's row was read before that. It
  // has `is_parent_told`, or names the old execution of the step, whose end the parent ignores. Either way the parent would wait for ever,
  // so the address of the adoption comes first.
  const adopted = new Map(
    runs.flatMap(({ children }) => children.adopted.map((one) => [one.id, one])),
  );
  return runs.flatMap(({ row, end }): readonly NewTimer[] => {
    if (end === undefined || row.parent_id === null || row.parent_step === null) return [];
    const own = row.is_parent_told
      ? undefined
      : { step: row.parent_step, branch: row.parent_branch ?? undefined };
    const address = adopted.get(row.id) ?? own;
    return address === undefined
      ? []
      : [{ ...address, runId: row.parent_id, what: "child_ended", childId: row.id }];
  });
}

/** The signals that steps inside an `each` have begun to wait for, each with the run to which senders address it. */
function waitsOf({ row, decided }: DecidedRun): readonly SignalWait[] {
  const ownerId = row.state.ownerId ?? row.parent_id;
  if (ownerId === null) return [];
  return decided.flatMap(({ awaited }) =>
    awaited.map((wait) => ({ ownerId, runId: row.id, ...wait })),
  );
}

/** How many runs start, by root run. */
function descendantsOf(runs: readonly DecidedRun[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { row, children } of runs) {
    const { length } = children.started;
    if (length > 0) counts.set(rootOf(row), (counts.get(rootOf(row)) ?? 0) + length);
  }
  return counts;
}

/** A retried run still has the expiry of its failure, which must not decide about its new end. So each end replaces or clears it. */
function expiryOf({ row, program, end }: DecidedRun): readonly ExpiringWork[] {
  const { retentionMs, failedRetentionMs } = program;
  // A child run is deleted with its parent.
  if ((retentionMs ?? failedRetentionMs) === undefined || row.parent_id !== null) return [];
  const own = end?.state === "failed" ? failedRetentionMs : retentionMs;
  return [{ id: row.id, namespaceId: row.namespace_id, retentionMs: own }];
}
