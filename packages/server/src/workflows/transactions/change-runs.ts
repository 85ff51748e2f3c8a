/** What people do to runs. */
import type { RequestId } from "../../base/job-id.ts";
import { stepOf } from "../domain/decider/refusals.ts";
import { opaqueRefusal } from "../domain/opaque-input.ts";
import {
  runCommandInsert,
  runCommandSupersede,
  runIsSuperseded,
  type NewRunCommand,
} from "../store/run-command.ts";
import { runFull } from "../store/run-read.ts";
import { cutText, storableText } from "../../base/cut-text.ts";
import { REASON_CHARACTERS_MAX } from "../../base/limits.ts";
import { AppError } from "../../base/errors.ts";
import type { Database, Db } from "../../db/db.ts";
import type { Transaction } from "../../db/transaction.ts";
import { receiptInsert } from "../../engine/store/jobs/receipt.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/transactions/effects.ts";
import { approvedStep } from "../domain/approvals/approval-link.ts";
import type { Approver } from "../domain/approvals/approvers.ts";
import {
  CHILD_COMPENSATION_FAILED,
  COMPENSATION_FAILED,
  hasLeftovers,
} from "../domain/decider/compensate.ts";
import {
  ForbiddenChange,
  RefusedChange,
  UnchangedRun,
  type Command,
  type Happening,
} from "../domain/decision.ts";
import { impliedSchemaOf, type Program } from "../domain/program.ts";
import { limitOfRun } from "../domain/run-limit.ts";
import {
  StepStates,
  hasStarted,
  initialState,
  writeState,
  type Repair,
} from "../domain/run-state.ts";
import { decisionsText, namesOwnStep, undecidedText } from "../domain/repairs/decisions.ts";
import type { Retry } from "../domain/repairs/retry-plan.ts";
import { isAsListed, type ListedStep } from "../domain/repairs/dismissal.ts";
import { setUnresolved } from "../domain/repairs/unresolved.ts";
import { runDescendantsForget, runsEndedWith } from "../store/run-tree.ts";
import * as store from "../store/run.ts";
import { timerDeleteTimeouts } from "../store/timer.ts";
import { workflowFind } from "../store/workflow.ts";
import { advanceRuns, isItem } from "./advance-runs.ts";
import { childEnded } from "./child-runs.ts";
import { batchBudget, decideRun } from "./decide-run.ts";
import { deciderOf } from "./deciders/choose-decider.ts";
import type { LockedRun } from "./deciders/decider.ts";
import { guardRepair, guardRestart } from "./guard-repair.ts";
import { handSignals, lockWaitingItem } from "./hand-signals.ts";
import { planChildren } from "./plan-children.ts";
import { programOf } from "./programs.ts";
import { lockForEnds, requireRoom, wakeWaiting } from "./run-limits.ts";
import type { DecidedRun, RunParts } from "./run-parts.ts";
import { resumeEventsOrRefuse } from "./messages/missed-events.ts";
import { reclaimUniqueKey } from "./messages/unique-keys.ts";
import { resubscribeRuns, subscribeRuns } from "./messages/subscribe-runs.ts";

/** The run that a caller changes. */
export interface ChangedRun {
  readonly db: Database;
  readonly parts: RunParts;
  readonly namespaceId: number;
  readonly runId: string;
}

/** Tells a live run of something. @param requestId of a receipt to commit with it @throws AppError run_not_found, run_finished, change_refused */
export function changeRun(
  run: ChangedRun,
  happening: Happening,
  requestId?: RequestId,
): Promise<Effects> {
  const { db, parts, namespaceId, runId } = run;
  return db
    .transaction(async (tx) => {
      const row = await lockLive(tx, run);
      if (requestId !== undefined)
        await receiptInsert(tx, [{ namespaceId, requestId, items: [row] }], false);
      if (happening.kind === "cancelled")
        await runCommandInsert(tx, [runId], {
          kind: happening.isForced === true ? "force_cancelled" : "cancelled",
          by: happening.by,
          reason: happening.reason,
        });
      const mayBeForItem = happening.kind === "signalled" && row.state.forks !== undefined;
      if (!mayBeForItem) return advanceRuns(tx, parts, [row], () => [happening]);
      // A decision about an approval is never buffered.
      const { signal } = happening;
      const item =
        approvedStep(signal) === undefined ? undefined : await lockWaitingItem(tx, runId, signal);
      const effects = await advanceRuns(tx, parts, [item ?? row], () => [happening]);
      return mergeEffects([effects, await handSignals(tx, parts, runId)]);
    })
    .catch(async (error: unknown) => {
      const isOver = error instanceof AppError && error.code === "run_finished";
      if (isOver && (await hasSeen(run, happening))) return NO_EFFECTS;
      return unlessRefused(error, runId);
    });
}

/** Whether a signal is a repeat. The first one may have ended the run, and its answer been lost. */
async function hasSeen(
  { db, namespaceId, runId }: ChangedRun,
  happening: Happening,
): Promise<boolean> {
  if (happening.kind !== "signalled" || happening.id === undefined) return false;
  if (approvedStep(happening.signal) !== undefined) return false;
  return (await runFull(db, namespaceId, runId))?.state.signalIds?.includes(happening.id) === true;
}

/**
 * The same for a run that may be over: it goes on then.
 *
 * @param by absent: no approver
 */
export function repairRun(
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair,
  by?: Approver,
): Promise<Effects> {
  return refusable(run, (tx) => repairIn(tx, run, repairOf, by));
}

export interface RunCommand {
  readonly runId: string;
  readonly command: object;
}

/** Gives commands to the interpreters of runs, in this order and in one transaction. @param run is named in a refusal */
export function commandRuns(
  run: ChangedRun,
  commands: readonly RunCommand[],
  by?: Approver,
): Promise<Effects> {
  return refusable(run, async (tx) => {
    const effects: Effects[] = [];
    for (const { runId: id, command } of commands)
      effects.push(
        await repairIn(tx, { ...run, runId: id }, () => ({ kind: "commanded", command }), by),
      );
    return mergeEffects(effects);
  });
}

async function repairIn(
  tx: Transaction,
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair | Command,
  by?: Approver,
): Promise<Effects> {
  const { parts, namespaceId, runId } = run;
  const { row, program, repair } = await admitRepair(tx, run, repairOf, by);
  const { questions = [], retry } =
    repair.kind === "retried" ? await planChildren(tx, row, repair) : {};
  if (questions.length > 0) throw new RefusedChange(undecidedText(questions));
  const failedSteps = failedStepsOf(row.state, program);
  await runCommandInsert(tx, [runId], commandOf(repair, by));
  const effects = await advanceRuns(tx, parts, [row], () => [retry ?? repair]);
  if (repair.kind === "rerun" || repair.kind === "skipped") {
    const still = failedStepsOf((await runFull(tx, namespaceId, runId))?.state ?? {}, program);
    await runCommandSupersede(tx, runId, [repair.step, ...failedSteps.difference(still)]);
  }
  return mergeEffects([effects, await reopenParent(tx, run, row, by)]);
}

/** Locks and revives a run for a repair. @throws the refusals that do not come from its decider */
async function admitRepair(
  tx: Transaction,
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair | Command,
  by: Approver | undefined,
): Promise<LockedRun & { readonly repair: Repair | Command }> {
  const { parts, runId } = run;
  const isSuperseded = await runIsSuperseded(tx, runId);
  const { row, wasOver } = await lockRevived(tx, run);
  const program = await parts.programs.get(tx, row.program_id);
  const repair = repairOf({ row, program });
  const guard = { tx, programs: parts.programs, row, by };
  const { decisions = [], isBulk = false } = repair.kind === "retried" ? repair : {};
  if (
    !isBulk &&
    row.state.function === undefined &&
    decisions.some(({ step }) => namesOwnStep(step))
  )
    throw new RefusedChange(
      "Only the steps of functions take decisions. Rerun or skip the step of a graph.",
    );
  // A command or a decision can do as much as a restart with another input.
  await (repair.kind === "commanded" || decisions.length > 0
    ? guardRestart(guard, true)
    : guardRepair(guard, program, repair));
  // Otherwise it only runs the rest of its compensations, which nothing may hold up.
  if (!hasLeftovers(row.state)) {
    requireIndependent(row, program);
    // A rerun asks for the repetition, and Conductor allows it.
    const mayRepeat =
      repair.kind === "rerun" || deciderOf(row.state, program).reopensParent(parts, program);
    if (isSuperseded && !mayRepeat)
      throw new RefusedChange(
        `Run ${runId} is superseded: its parent ${row.parent_id}, or a run above it, has repeated or skipped its work. To do that work again, rerun a step or restart the run.`,
      );
    await resumeEventsOrRefuse(tx, parts, { row, program });
    await reclaimUniqueKey(tx, row);
    if (wasOver) await requireOwnRoom(tx, parts, row);
    if (repair.kind === "rerun" || repair.kind === "skipped") await requireChildrenUndone(tx, row);
  }
  return { row, program, repair };
}

/** Decides about a retry, and rolls it back. @returns undefined if an interpreter decides about the run */
export async function planRetry(
  run: ChangedRun,
  retry: Retry,
  by: Approver,
): Promise<DecidedRun["plan"]> {
  const { parts } = run;
  let plan: DecidedRun["plan"] = [];
  await refusable(run, async (tx) => {
    const { row, program } = await admitRepair(tx, run, () => retry, by);
    const below = await planChildren(tx, row, { ...retry, isDryRun: true });
    const { plan: own } = await decideRun(
      tx,
      parts,
      { row, program },
      [below.retry],
      batchBudget(),
    );
    plan = own && [...below.questions, ...own];
    throw new UnchangedRun();
  });
  return plan;
}

/**
 * Undoes or dismisses an unresolved step. A run that has ended is revived for it. It does no new work, so it needs no room in its
 * limit, and its parent stays as it is.
 *
 * @param listed the step as the caller has seen it
 * @throws AppError run_not_found, step_not_found, change_refused
 */
export function resolveStep(
  run: ChangedRun,
  resolved: Extract<Happening, { readonly kind: "resolved" }>,
  by: string,
  listed?: ListedStep,
): Promise<Effects> {
  const { parts, namespaceId, runId } = run;
  const { name, action } = resolved;
  return refusable(run, async (tx) => {
    let endedAt: Date | undefined;
    const row = await lockRun(tx, run, async () => {
      endedAt = (await runFull(tx, namespaceId, runId))?.finished_at ?? undefined;
      await store.runReopen(tx, namespaceId, runId);
    });
    const found = row.state.unresolved?.find(({ step }) => step === name);
    if (found === undefined)
      throw new AppError(
        "step_not_found",
        `Run ${runId} lists no unresolved step ${JSON.stringify(name)}.`,
        { name },
      );
    if (listed !== undefined && !isAsListed(found, listed))
      throw new RefusedChange(`Step ${name} has changed since it was listed.`);
    const kind = action === "undo" ? "undone" : "dismissed";
    await runCommandInsert(tx, [runId], { kind, by, reason: storableText(name), endedAt });
    return advanceRuns(tx, parts, [row], () => [resolved]);
  });
}

function failedStepsOf(
  { steps = "" }: { readonly steps?: string },
  program: Program,
): ReadonlySet<number> {
  const states = new StepStates(steps);
  return new Set(program.steps.keys().filter((step) => states.get(step) === "failed"));
}

function commandOf(repair: Repair | Command, by: Approver | undefined): NewRunCommand {
  const command = { kind: repair.kind, by: by?.name };
  if (repair.kind === "commanded") return command;
  if (repair.kind === "retried" && repair.decisions !== undefined)
    return {
      ...command,
      reason: storableText(cutText(decisionsText(repair.decisions), REASON_CHARACTERS_MAX)),
    };
  const input = repair.kind === "rerun" ? repair.input : undefined;
  return {
    ...command,
    step: stepOf(repair),
    // The step of a function has no number.
    reason: "name" in repair ? repair.name : undefined,
    input: input === undefined ? undefined : JSON.stringify(input),
  };
}

/** Refuses to repair a finished item of a saga: its parent would not compensate what it does. @throws AppError change_refused */
function requireIndependent(
  { id, parent_id: parentId, is_parent_told: isTold }: store.RunRow,
  program: Program,
): void {
  if (program.isInSaga !== true || !isTold) return;
  const message = `Run ${id} is an item of a workflow with compensations, and has ended. Retry or rerun its parent ${parentId} instead.`;
  throw new AppError("change_refused", message, { runId: id });
}

/** A reset would forget the unfinished compensations of a child workflow. @throws AppError change_refused */
async function requireChildrenUndone(tx: Db, { id, state }: store.RunRow): Promise<void> {
  if (!Object.values(state.errors ?? {}).some(({ code }) => code === CHILD_COMPENSATION_FAILED))
    return;
  const [child] = await runsEndedWith(tx, id, COMPENSATION_FAILED, CHILD_COMPENSATION_FAILED);
  if (child === undefined) return;
  const message = `The child run ${child.id} has unfinished compensations. Retry that run or skip them first.`;
  throw new AppError("change_refused", message, { runId: id });
}

/** Continues the step that has failed with a run which now goes on. If the parent cannot, the run goes on alone. */
async function reopenParent(
  tx: Transaction,
  run: ChangedRun,
  row: store.RunRow,
  by: Approver | undefined,
): Promise<Effects> {
  const { parts, namespaceId } = run;
  const { parent_id: parentId, parent_step: step } = row;
  if (parentId === null || step === null || !row.is_parent_told) return NO_EFFECTS;
  const program = await parts.programs.get(tx, row.program_id);
  if (!isItem(row) && !deciderOf(row.state, program).reopensParent(parts, program))
    return NO_EFFECTS;
  const branch = row.parent_branch ?? undefined;
  const [end] = await store.runEndRead(tx, [row.id]);
  const failure = end &&
    end.outcome !== "succeeded" && { failure: childEnded(step, branch, row.id, end) };
  if (failure && !deciderOf((await runFull(tx, namespaceId, parentId))?.state ?? {}).hasJournal)
    return NO_EFFECTS;
  const redriven = { kind: "redriven", step, branch, childId: row.id, ...failure } as const;
  try {
    return await tx.savepoint((part) =>
      repairIn(part, { ...run, runId: parentId }, () => redriven, by),
    );
  } catch (error) {
    const isGoneOrFull =
      error instanceof AppError &&
      ["run_not_found", "run_limit_reached", "unique_conflict"].includes(error.code);
    if (error instanceof RefusedChange || isGoneOrFull) return NO_EFFECTS;
    throw error;
  }
}

/** A transaction in which the run's decider may refuse the change, or find nothing to do. */
function refusable(run: ChangedRun, work: (tx: Transaction) => Promise<Effects>): Promise<Effects> {
  return run.db.transaction(work).catch((error: unknown) => unlessRefused(error, run.runId));
}

/** @throws AppError change_refused, permission_denied, and any other error */
function unlessRefused(error: unknown, runId: string): Effects {
  if (error instanceof UnchangedRun) return NO_EFFECTS;
  const code = error instanceof ForbiddenChange ? "permission_denied" : "change_refused";
  throw error instanceof RefusedChange ? new AppError(code, error.message, { runId }) : error;
}

/**
 * Locks a run that goes on by hand, with its whole time before it.
 *
 * @throws AppError run_not_found
 */
async function lockRevived(
  tx: Transaction,
  run: ChangedRun,
): Promise<{ readonly row: store.RunRow; readonly wasOver: boolean }> {
  const { namespaceId, runId } = run;
  let wasOver = false;
  const row = await lockRun(tx, run, async () => {
    wasOver = await store.runReopen(tx, namespaceId, runId);
  });
  await timerDeleteTimeouts(tx, runId);
  if (wasOver) await subscribeRuns(tx, run.parts, [{ id: runId, programId: row.program_id }]);
  return { row, wasOver };
}

/** @throws AppError run_limit_reached when a run has no room beside those with its key */
async function requireOwnRoom(
  tx: Transaction,
  { owners }: RunParts,
  row: store.RunRow,
): Promise<void> {
  if (row.limit_key !== null) await requireRoom(tx, owners, row, row.limit_key);
}

export interface Restart {
  /** JSON text; absent: its own. */
  readonly input: string | undefined;
  /** With the latest version of its workflow: the run must have ended. */
  readonly isLatest?: boolean | undefined;
  /** Absent: its own. */
  readonly correlationId?: string | undefined;
  /** Absent: no approver. */
  readonly by?: Approver | undefined;
}

/** Begins a run anew, whatever its state is. @throws AppError run_not_found, change_refused, permission_denied, run_limit_reached */
export function restartRun(
  run: ChangedRun,
  { input: given, isLatest = false, correlationId, by }: Restart,
): Promise<Effects> {
  const { db, parts, namespaceId, runId } = run;
  return db.transaction(async (tx) => {
    const isLive = isLatest && (await store.runLock(tx, [runId])).length > 0;
    if (isLive) throw new AppError("change_refused", `Run ${runId} has not ended.`, { runId });
    const { row, wasOver } = await lockRevived(tx, run);
    await guardRestart(
      { tx, programs: parts.programs, row, by },
      given !== undefined || isLatest,
    ).catch((error: unknown) => unlessRefused(error, runId));
    await reclaimUniqueKey(tx, row);
    const before = { ...row, input: await store.runInput(tx, row) };
    const latest = isLatest ? await workflowFind(tx, namespaceId, row.workflow) : undefined;
    const { program_id: programId } = latest ?? row;
    const program = await parts.programs.get(tx, programId);
    requireIndependent(row, program);
    const inputs =
      given === undefined
        ? []
        : [{ workflow: row.workflow, schema: impliedSchemaOf(program), input: given }];
    const [checked] = await parts.checkInputs(namespaceId, inputs);
    const input = opaqueRefusal(program, row.workflow, given ?? "") ?? checked;
    if (input instanceof AppError) throw input;
    await store.runRestart(tx, runId, { input, correlationId });
    await runCommandInsert(tx, [runId], { kind: "restarted", by: by?.name, input });
    await runCommandSupersede(tx, runId);
    await runDescendantsForget(tx, runId);
    if (latest !== undefined) {
      // Executions go on counting: what is left of the old program belongs to none of these.
      const { executions = 0, hasRows = false, journal } = row.state;
      const own = row.state.function && { function: row.state.function };
      const kept = { executions, hasRows, ...(journal && { journal }), ...own, isStarted: true };
      const state = { ...initialState(program, row.state), ...kept };
      setUnresolved(
        state,
        (row.state.unresolved ?? []).map((one) => ({ ...one, canUndo: false })),
      );
      const { version } = latest;
      await store.runProgramSet(tx, runId, { programId, version, state: writeState(state) });
    }
    await resubscribeRuns(tx, parts, [runId]);
    await resumeEventsOrRefuse(tx, parts, { row, program });
    const [restarted = row] = await store.runLock(tx, [runId]);
    const moved = await withNewLimit(tx, parts, before, {
      ...restarted,
      input: input ?? before.input,
    });
    if (moved !== undefined) return restartWithLimit(tx, parts, row, moved, isLatest);
    if (wasOver) await requireOwnRoom(tx, parts, row);
    const effects = await advanceRuns(tx, parts, [restarted], () => [
      { kind: "restarted", isLatest },
    ]);
    return mergeEffects([effects, await reopenParent(tx, run, row, by)]);
  });
}

type RowWithInput = store.RunRow & { readonly input: string };

/** The restarted run with the limit that follows from its input and its program. @returns undefined when it keeps its limit */
async function withNewLimit(
  tx: Db,
  parts: RunParts,
  before: RowWithInput,
  after: RowWithInput,
): Promise<store.RunRow | undefined> {
  const programs = await parts.programs.read(tx, [before.program_id, after.program_id]);
  const limitOf = ({ program_id: programId, workflow, input }: RowWithInput) => {
    const limit = limitOfRun(programOf(programs, programId), workflow, input)?.limit;
    return { limit_key: limit?.key ?? null, limit_count: limit?.count ?? null };
  };
  const had = (limit: ReturnType<typeof limitOf>): boolean =>
    limit.limit_key === before.limit_key && limit.limit_count === before.limit_count;
  const isOfCall = !had(limitOf(before));
  const limit = limitOf(after);
  return isOfCall || had(limit) ? undefined : { ...after, ...limit, is_waiting: false };
}

/** Moves a run to its new limit, and leaves its room in the old one to the next run. */
async function restartWithLimit(
  tx: Transaction,
  parts: RunParts,
  before: store.RunRow,
  after: store.RunRow,
  isLatest: boolean,
): Promise<Effects> {
  await lockForEnds(tx, parts.owners, [before, after]);
  await requireOwnRoom(tx, parts, after);
  await store.runLimitSet(tx, after);
  const hasNext = await wakeWaiting(tx, [before]);
  const kind = hasStarted(before.state) ? "restarted" : "started";
  const effects = await advanceRuns(tx, parts, [after], () => [{ kind, isLatest }]);
  return mergeEffects([effects, { timerInMs: hasNext ? 0 : undefined }]);
}

/** @throws AppError run_not_found, run_finished */
export function pauseRun(
  run: ChangedRun,
  pause: { readonly by: string; readonly reason: string | undefined },
): Promise<Effects> {
  const { db, parts, runId } = run;
  return db.transaction(async (tx) => {
    const row = await lockLive(tx, run);
    await store.runPause(tx, runId, pause);
    await runCommandInsert(tx, [runId], { kind: "paused", ...pause });
    // An interpreter may have listeners to tell.
    const rows = deciderOf(row.state).hasJournal ? [{ ...row, is_paused: true }] : [];
    return advanceRuns(tx, parts, rows, () => [{ kind: "woken" }]);
  });
}

/** @throws AppError run_not_found, run_finished */
export function resumeRun(run: ChangedRun, by: string): Promise<Effects> {
  const { db, parts, runId } = run;
  return db.transaction(async (tx) => {
    const { is_paused: wasPaused } = await lockLive(tx, run);
    if (wasPaused) await runCommandInsert(tx, [runId], { kind: "resumed", by });
    await store.runResume(tx, runId);
    const rows = await store.runLock(tx, [runId]);
    return advanceRuns(tx, parts, rows, () => [{ kind: "resumed" }]);
  });
}

export function runFinished(runId: string, state: store.EndedRun["outcome"]): AppError {
  const message = `Run ${runId} has already finished: it has ${wordOf(state)}.`;
  return new AppError("run_finished", message, { runId, state });
}

export function runNotFound(runId: string): AppError {
  return new AppError("run_not_found", `Run ${runId} not found.`, { runId });
}

/** @throws AppError run_not_found, run_finished */
export function lockLive(tx: Db, run: ChangedRun): Promise<store.RunRow> {
  const { runId } = run;
  return lockRun(tx, run, (state) => {
    throw runFinished(runId, state);
  });
}

/** Each further try needs another transaction that ends or revives the run between two statements. */
const LOCK_TRIES_MAX = 20;

/**
 * Locks a run. Its row moves between two tables when it ends or is revived, so one look at each can miss it.
 *
 * @param whenFinished throws, or revives the run
 * @throws AppError run_not_found
 */
async function lockRun(
  tx: Db,
  { namespaceId, runId }: ChangedRun,
  whenFinished: (outcome: store.EndedRun["outcome"]) => Promise<void>,
): Promise<store.RunRow> {
  for (let tries = 0; tries < LOCK_TRIES_MAX; tries += 1) {
    const [row] = await store.runLock(tx, [runId]);
    if (row?.namespace_id === namespaceId) return row;
    const outcome = await store.runOutcome(tx, namespaceId, runId);
    if (outcome === undefined) throw runNotFound(runId);
    if (outcome !== "running") await whenFinished(outcome);
  }
  throw new AppError("unavailable", `Other calls keep changing run ${runId}. Try again.`, {
    runId,
  });
}

function wordOf(outcome: "succeeded" | "failed" | "cancelled"): string {
  return outcome === "cancelled" ? "been cancelled" : outcome;
}
