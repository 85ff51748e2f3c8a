/**
 * The decider of durable functions. The rules are in functions/domain, and have no I/O. This file reads what they need, applies the run
 * events to a `FunctionDraft`, starts a job for the function's code if that has something to react to, and writes what only functions have.
 */
import { fingerprintOf } from "../../../../base/json/fingerprints.ts";
import { nextStepForget } from "../../../../engine/lease/store/time-fit.ts";
import { newJobId } from "../../../../base/job-id.ts";
import type { Transaction } from "../../../../db/transaction.ts";
import { valuesOwn } from "../../../../engine/jobs/store/value-owner.ts";
import { mergeEffects } from "../../../../engine/jobs/transactions/effects.ts";
import {
  CHILD_COMPENSATION_FAILED,
  COMPENSATION_FAILED,
  hasOnlyDoubts,
} from "../../../graphs/domain/compensate.ts";
import {
  activate,
  isDue,
  isRepair,
  needsHistory,
  takeEvent,
} from "../../../functions/domain/decide-function.ts";
import { close } from "../../../functions/domain/endings.ts";
import { FunctionDraft, type FunctionFacts } from "../../../functions/domain/function-draft.ts";
import { WAITS_MAX } from "../../../functions/domain/function-state.ts";
import { resetsOf, stepsOf } from "../../../functions/domain/history.ts";
import { listUnresolved } from "../../../functions/domain/ledger.ts";
import { routeJob, startCheck, updatePin } from "../../../functions/domain/pins.ts";
import { wakeLimitedSteps } from "../../../functions/domain/waits.ts";
import { endOwnPause, pauseItself } from "../own-pause.ts";
import { breakOff, copyState, readState } from "../../../runs/domain/run-state.ts";
import {
  isSameDeployment,
  recordInsert,
  recordListForDecider,
  runIsMismatched,
} from "../../../functions/store/function-record.ts";
import {
  generationInsert,
  generationTakeRecords,
} from "../../../functions/store/run-generation.ts";
import { outgoingInsert } from "../../../mailboxes/store/run-outgoing.ts";
import { runDescendantsForget, runsEndedWith } from "../../../runs/store/run-tree.ts";
import { runEndRead, runInput, runRestart, type RunRow } from "../../../runs/store/run.ts";
import { claimTakeDue } from "../../../limits/store/step-claim.ts";
import { timerDeleteTimeouts, timerDeleteWaits } from "../../../runs/store/timer.ts";
import { startChildren, startFollower } from "../child-runs.ts";
import { offerMessages, restoreMessages } from "../../../mailboxes/transactions/read-messages.ts";
import { settleMessages } from "../../../mailboxes/transactions/settle-messages.ts";
import type { Children, RunDependencies } from "../../../runs/transactions/run-dependencies.ts";
import { leaveQueues } from "../../../limits/transactions/step-limits.ts";
import type { Decider, LockedRun } from "./decider.ts";
import { FUNCTION_STEPS } from "./function-steps.ts";
import { pinToWorker, writePin } from "./pin-runs.ts";
import { subscribeRuns } from "../../../subscriptions/transactions/subscribe-runs.ts";
import { skipDeadJob } from "../../../../engine/limits/transactions/wake-ordered-keys.ts";

export const FUNCTION_DECIDER: Decider = {
  ...FUNCTION_STEPS,
  hasJournal: false,
  canReply: true,
  reopensParent: () => false,

  async decide(tx, dependencies, { row, program }, events) {
    // An optimisation: most events need only the run's state, so the history is read only for those that need it.
    const stored = events.some((one) => needsHistory(row.state.function, one))
      ? await recordListForDecider(tx, row.id)
      : undefined;
    const retriedJobId = events.some(({ kind }) => kind === "retried")
      ? row.state.function?.jobId
      : undefined;
    const run = draftOf(
      dependencies,
      { row, program },
      {
        steps: stepsOf(stored ?? []),
        resets: resetsOf(stored ?? []),
        isSameCode: retriedJobId !== undefined && (await isSameDeployment(tx, retriedJobId)),
        leftoverChildId: events.some(isRepair) ? await leftoverChild(tx, row.id) : undefined,
        isMismatched: row.is_paused && (await runIsMismatched(tx, row.id)),
      },
    );
    const children: Children = { started: [], adopted: [], timers: [] };
    for (const event of events) {
      // A checkpoint may begin a wait for a message that is already in the mailbox. Nothing else would deliver that message.
      if (run.state.mailbox?.count && event.kind === "checkpointed")
        await offerMessages(tx, row, run, event.records);
      if (run.own.awaitsPin && event.kind === "checkpointed" && event.records.length > 0)
        await pinToWorker(tx, dependencies, row, run);
      takeEvent(run, event);
    }
    if (run.runs.length > 0) await callWorkflows(tx, dependencies, row, run, children);
    // A wake-up may mean that a step has reached the front of its limit's queue.
    if (run.own.hasLimits === true && events.some(({ kind }) => kind === "woken"))
      wakeLimitedSteps(run, await claimTakeDue(tx, row.id, row.now_ms));
    // The function's queued job may be restricted to workers that have time for its next step. New records lift that restriction, because
    // any worker can react to them. Otherwise a signal that wins a race would wait for ever behind a step that fits no worker.
    if (run.own.job?.hasNextStep === true && run.records.length > 0)
      await nextStepForget(tx, run.own.job.id);
    const mustRun = isDue(run);
    const mustCheck = updatePin(run);
    if (mustRun || mustCheck) {
      const input = run.anew?.input ?? (await runInput(tx, row));
      const generation = row.generation + (run.anew?.input === undefined ? 0 : 1);
      if (mustCheck) startCheck(run, () => activate(run, input, generation));
      else activate(run, input, generation);
      routeJob(run, row.workflow);
    }
    // The run ends, and may leave effects that are neither kept nor undone. Only the history shows them.
    if (run.closing !== undefined)
      listUnresolved(run, stored ?? (await recordListForDecider(tx, row.id)));
    const isFirst = row.generation === (run.own.firstGeneration ?? 1);
    if (run.anew?.input !== undefined && row.parent_id !== null && isFirst)
      run.own.firstInput = fingerprintOf(await runInput(tx, row));
    await writeAtOnce(tx, row, run);
    // `continueAsNew` has replaced the input, from which the keys of `cancelOn` and `signalOn` are computed. Without new subscriptions,
    // events for the old input would cancel or signal the run, and those for the new one would miss it.
    if (run.anew?.input !== undefined)
      await subscribeRuns(tx, dependencies, [
        { id: row.id, programId: row.program_id, taken: row.state.taken },
      ]);
    await writePin(tx, row, run);
    let effects = run.state.mailbox && (await settleMessages(tx, dependencies, row, run));
    for (const [id, request] of run.outgoing) {
      await outgoingInsert(tx.unawaited(), row, id, request);
      effects = { ...effects, dueInMs: 0 };
    }
    // When an operator decides the outcome of a call, no new job follows its dead job. That job would block its ordered key for ever.
    for (const { isDecided, kind, workId } of run.records)
      if (isDecided === true && kind === "task" && workId !== undefined)
        effects = mergeEffects([
          effects ?? {},
          (await skipDeadJob(tx, row.namespace_id, workId)) ?? {},
        ]);
    if (run.own.hasLimits === true) await leaveQueues(tx, run);
    const { state, end, jobs, timers, stopped, withdrawn, records, plan } = run;
    if (timers.length > 0) state.hasTimers = true;
    // A run that was only reopened to resolve a step, or has refused its parent's retry, has started its `onFailure` run at its first end.
    if (end !== undefined && !run.isEndedAgain)
      await startFollower(tx, dependencies, row, program, end, { children, state });
    const decided = [{ jobs, timers, stopped, withdrawn, values: [], changes: [], awaited: [] }];
    const isContinuedAsNew = run.anew?.input !== undefined;
    return {
      row,
      program,
      decided,
      children,
      records,
      state,
      end,
      plan,
      effects,
      isContinuedAsNew,
    };
  },

  async breakOff(tx, dependencies, locked, error) {
    const unread = {
      steps: stepsOf([]),
      resets: resetsOf([]),
      leftoverChildId: undefined,
      isMismatched: false,
    };
    const run = draftOf(dependencies, locked, unread);
    Object.assign(run.own, { job: undefined, waits: {}, undoing: undefined });
    close(run, { state: "failed", output: undefined, error });
    listUnresolved(run, await recordListForDecider(tx, locked.row.id));
    await restoreMessages(tx, locked.row, run);
    return { state: breakOff(run.state, error), end: run.end };
  },
};

function draftOf(
  { payloadBytesMax }: RunDependencies,
  { row, program }: LockedRun,
  read: Pick<FunctionFacts, "steps" | "resets" | "leftoverChildId" | "isMismatched" | "isSameCode">,
): FunctionDraft {
  const facts = {
    id: row.id,
    generation: row.generation,
    revision: row.revision + 1,
    startedMs: row.started_ms,
    nowMs: row.now_ms,
    isPaused: row.is_paused,
    isWaiting: row.is_waiting,
    payloadBytesMax,
    newId: () => newJobId(row.now_ms),
    ...read,
  };
  // The draft gets a copy of the state. After a rollback to a savepoint, the same row is decided again, and must be unchanged.
  return new FunctionDraft(program, facts, readState(copyState(row.state), program));
}

/** A descendant with unfinished compensations. Steps in doubt do not count: a retry runs them again under their keys. */
async function leftoverChild(tx: Transaction, id: string): Promise<string | undefined> {
  const found = await runsEndedWith(
    tx,
    id,
    COMPENSATION_FAILED,
    CHILD_COMPENSATION_FAILED,
    WAITS_MAX,
  );
  const ends =
    found.length === 0
      ? []
      : await runEndRead(
          tx,
          found.map((child) => child.id),
        );
  return ends.find(({ notices }) => !hasOnlyDoubts(notices ?? {}, COMPENSATION_FAILED))?.id;
}

/** Starts the child runs that the function calls, and records their ids in its waits. A child that cannot start fails its call at once. */
async function callWorkflows(
  tx: Transaction,
  dependencies: RunDependencies,
  row: RunRow,
  run: FunctionDraft,
  children: Children,
): Promise<void> {
  const ends = await startChildren(tx, dependencies, row, run.runs, children);
  const started = children.started.map(({ id, parent }) => ({ id, step: parent?.step ?? 0 }));
  for (const { id, step } of [...started, ...children.adopted]) {
    const wait = run.own.waits[step];
    if (wait !== undefined) wait.workId = id;
  }
  for (const end of ends) takeEvent(run, end);
}

/**
 * The writes that only functions need. They must precede `writeRuns`: a new generation archives the old history and deletes the old
 * timeouts here, and would otherwise take the new ones too.
 */
async function writeAtOnce(
  tx: Transaction,
  row: RunRow,
  { expired, pause, isResumed, anew, end, generation }: FunctionDraft,
): Promise<void> {
  const { id } = row;
  if (expired.length > 0 && end === undefined) await timerDeleteWaits(tx, id, expired);
  if (pause !== undefined) await pauseItself(tx, row, pause);
  if (isResumed) await endOwnPause(tx, id);
  if (anew === undefined) return;
  const { discarded: records } = anew;
  // Without the records of this decision, the archive would show a call as cancelled that has succeeded during a restart.
  if (records.length > 0) {
    await valuesOwn(
      tx,
      records.map(({ output }) => ({ id, input: output })),
    );
    await recordInsert(tx, [{ runId: id, revision: row.revision + 1, records }], []);
  }
  if (anew.input !== undefined)
    await generationInsert(tx, id, { outcome: "succeeded", jobId: row.state.function?.jobId });
  await Promise.all([
    generationTakeRecords(tx, id, generation),
    timerDeleteTimeouts(tx, id),
    anew.input !== undefined && runRestart(tx, id, anew),
    anew.input !== undefined && runDescendantsForget(tx, id),
  ]);
}
