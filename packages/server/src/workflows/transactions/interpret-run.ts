/** Lets the interpreter decide about one locked run. */
import type { Transaction } from "../../db/transaction.ts";
import { hasServerOf010 } from "../../engine/store/old-server.ts";
import { begin } from "../domain/decider/begin.ts";
import type { Happening, RunEnd, StartedTimer } from "../domain/decision.ts";
import { isOutline, type Interpreter } from "../domain/interpreter.ts";
import type { Program } from "../domain/program.ts";
import { hasStarted, readState, type RunState } from "../domain/run-state.ts";
import type { RunRow } from "../store/run.ts";
import { LockedRunHost } from "./run-host.ts";
import type { BatchBudget, DecidedRun, RunParts } from "./run-parts.ts";
import { hasTranslatedParent } from "./translated-parent.ts";

/**
 * Stored in the state of every live interpreted run. A 0.1.0 server then treats any event as the run's start and fails it, so that it
 * can be retried. For a started run, that server would ignore the completion of an unknown job, and the run would be stuck.
 */
const FOR_OLD_SERVERS: Partial<RunState> = {
  isStarted: false,
  isClosing: true,
  ending: {
    state: "failed",
    error: { code: "run_broken", message: "The run needs a newer server. Retry it on one." },
  },
};

/**
 * The interpreter of a run. Programs that 0.1.0 translated can be run by either decider: their runs keep the one that they began
 * with, and begin with their steps as long as such a server may get them, or if their parent has.
 */
export async function interpreterOf(
  tx: Transaction,
  parts: RunParts,
  row: RunRow,
  program: Program,
): Promise<Interpreter | undefined> {
  const [{ interpreter }, { state }] = [parts, row];
  if (program.dialect === undefined || interpreter?.canRun(program) !== true) return undefined;
  if (state.journal !== undefined || isOutline(program)) return interpreter;
  const hasSteps =
    state.isStarted === true ||
    (await hasServerOf010(tx)) ||
    (await hasTranslatedParent(tx, parts, row));
  return hasSteps ? undefined : interpreter;
}

/** @param budget is reduced by what the run spends @throws RefusedChange, UnchangedRun */
export async function interpretRun(
  tx: Transaction,
  parts: RunParts & { readonly interpreter: Interpreter },
  { row, program }: Pick<DecidedRun, "row" | "program">,
  happenings: readonly Happening[],
  budget: BatchBudget,
): Promise<Omit<DecidedRun, "stateText">> {
  const { ending: _ending, isClosing: _isClosing, ...stored } = readState(row.state, program);
  const state: RunState = { ...stored, isStarted: hasStarted(stored) };
  const journal = await parts.journals.take(tx, row);
  const untilMs = performance.now() + budget.ms;
  const spend = (changes: number): boolean => {
    budget.changes -= changes;
    return budget.changes <= 0 || performance.now() > untilMs;
  };
  const host = new LockedRunHost(tx, parts, { row, program, state, journal, spend });
  const timers: StartedTimer[] = [];
  const { started_ms: startedMs, now_ms: nowMs, is_waiting: isWaiting } = row;
  const facts = { startedMs, nowMs, isWaiting, isPaused: row.is_paused };
  const applying = happenings.filter(
    (happening) => state.isStarted === true || begin({ state, facts, timers }, happening),
  );
  const end: RunEnd | undefined = await parts.interpreter.decide(host, applying);
  budget.ms = untilMs - performance.now();
  // A run that was ended without its interpreter has lost its timers.
  const isRevived = happenings.some(({ kind }) => kind === "retried" || kind === "continued");
  const setMs = isRevived ? undefined : row.state.journal?.wakeMs;
  const wakeMs = end === undefined ? host.setTimer(setMs) : undefined;
  const written = { runId: row.id, ...journal.takeChanges() };
  const stamp = parts.journals.keep(host.row, program, journal, end !== undefined);
  return {
    row: host.row,
    program,
    decided: [{ jobs: [], timers, values: [], stopped: [], changes: host.changes, awaited: [] }],
    children: host.children,
    interpreted: {
      journal: written,
      jobs: [...host.jobsToInsert.values()],
      cancelledJobIds: host.jobsToCancel,
    },
    state: {
      ...state,
      ...(timers.length > 0 && { hasTimers: true }),
      ...(end === undefined && FOR_OLD_SERVERS),
      steps: host.steps.toString(),
      journal: { stamp, wakeMs, memo: host.memo ?? {}, isStarted: state.isStarted },
    },
    end,
  };
}
