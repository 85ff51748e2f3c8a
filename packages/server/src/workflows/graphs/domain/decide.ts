/**
 * Decides what follows from what happened to a run: which steps start, and whether the run ends. Pure: the caller stores the new
 * state and carries out the rest in one transaction. docs/workflow-reference.md has the rules.
 *
 * A decision first records the happenings. Then it advances the steps that may be affected, always the first in the program, until
 * none can go on or its budget is spent. Nothing but the states of steps says what is left to do, so any later decision can do it.
 */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { advanceRun, close } from "./advance-run.ts";
import { advanceStep } from "./advance-step.ts";
import { attemptTimedOut, nextAttempt } from "./attempts.ts";
import { begin } from "./begin.ts";
import { cancel, repeat, restart } from "./commands.ts";
import { undoAll, withdrawEntry } from "./compensate.ts";
import { countRunning } from "./count-running.ts";
import { repairGraph, retryForParent } from "./decided-repair.ts";
import { prepareDoubt } from "./doubts.ts";
import { advanceResolving, resolve, showUnresolved } from "./resolve.ts";
import { passedState } from "./readiness.ts";
import { NOT_YET, RunDraft } from "./run-draft.ts";
import { UnknownValue } from "./run-values.ts";
import { handed, signalled, waitOver } from "./wait.ts";
import { workEnded } from "./work-ended.ts";
import {
  RefusedChange,
  type Decided,
  type RunEvent,
  type KnownValues,
  type Needs,
  type TimerKind,
} from "../../runs/domain/decision.ts";
import type { DialectFacts } from "../../definitions/domain/dialect.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { breakOff, copyState, type RunState } from "../../runs/domain/run-state.ts";
import { setUnresolved } from "../../runs/domain/unresolved.ts";

/** Happenings that are not commands. */
const EVENTS: ReadonlySet<RunEvent["kind"]> = new Set([
  "started",
  "woken",
  "resumed",
  "ended",
  "due",
  "signalled",
  "handed",
]);

/**
 * @param state is changed and becomes that of the answer, unless the answer is that values are needed
 * @param known values that an earlier answer asked for
 * @throws RefusedChange, UnchangedRun
 */
export function decide(
  program: Program,
  facts: DialectFacts,
  state: RunState,
  happenings: readonly RunEvent[],
  known: KnownValues = () => undefined,
): Decided | Needs {
  // Only of runs with values in rows may the decision have to begin once more.
  const mayNeed = state.hasRows === true || facts.input === undefined;
  const draft = mayNeed ? copyState(state) : state;
  const run = new RunDraft(program, facts, draft, known);
  try {
    if (draft.timeoutAtMs === NOT_YET) run.limitTime();
    for (const happening of happenings) take(run, happening);
    const isIdle = run.spent().changes === 0 && happenings.every(({ kind }) => EVENTS.has(kind));
    if (draft.resolving === undefined) {
      if (draft.isClosed !== true || !isIdle) goOn(run);
    } else if (advanceResolving(run, draft.resolving.entries)) {
      delete draft.resolving;
      close(run);
    }
    if (run.end === undefined) showUnresolved(run);
    draft.running = countRunning(run);
    if (draft.kept !== undefined)
      draft.keptWaiting = draft.kept.filter(
        (step) => run.isKept(step) && passedState(run, step) !== "succeeded",
      );
    return run.result();
  } catch (error) {
    if (error instanceof UnknownValue) return { kind: "needs", values: error.refs };
    throw error;
  }
}

/** Ends a run about which {@link decide} throws. It evaluates nothing, and only names the steps that stay unresolved. */
export function decideBroken(
  program: Program,
  facts: DialectFacts,
  state: RunState,
  error: JobError,
  known: KnownValues,
): Decided | Needs {
  const before = new RunDraft(program, facts, copyState(state), known);
  for (const step of before.runningSteps()) prepareDoubt(before, step, { canUndo: false })?.();
  if (before.state.undo !== undefined) withdrawEntry(before, before.state.undo);
  delete before.state.resolving;
  before.state.repeat &&= "cancelled";
  const run = new RunDraft(
    program,
    facts,
    { ...breakOff(before.state, error), isClosed: true },
    known,
  );
  try {
    showUnresolved(run);
  } catch (cause) {
    if (cause instanceof UnknownValue) return { kind: "needs", values: cause.refs };
    // The undo log itself may be what is broken.
    setUnresolved(
      run.state,
      [...run.graph.compensations.keys()].map((step) => ({
        step: run.stepAt(step).name,
        reason: "in_doubt",
        canUndo: false,
      })),
    );
    run.state.abandoned = [...(run.state.abandoned ?? []), ...(run.state.unresolved ?? [])];
    delete run.state.undo;
  }
  run.end = { state: "failed", output: undefined, error };
  return run.result();
}

function take(run: RunDraft, happening: RunEvent): void {
  const onStart = (): void => {
    run.limitTime();
    run.touchAll();
  };
  if (run.state.isStarted !== true && !begin(run, happening, onStart)) return;
  switch (happening.kind) {
    case "started":
    case "woken":
    case "resumed":
      return run.touchAll();
    case "broken":
      return run.stop({ state: "failed", error: happening.error });
    case "ended":
      return workEnded(run, happening);
    case "due":
      return timerDue(run, happening.step, happening.what);
    case "signalled":
      return signalled(run, happening);
    case "handed":
      return void handed(run, happening.signal);
    case "cancelled":
      return cancel(run, happening);
    case "repeated":
      return repeat(run);
    case "restarted":
      return restart(run);
    case "continued":
      return retryForParent(run);
    case "undone":
      return undoAll(run);
    case "retried":
    case "redriven":
    case "rerun":
    case "skipped":
      run.plan = repairGraph(run, happening);
      return;
    case "resolved":
      return resolve(run, happening);
    case "checkpointed":
    case "commanded":
      throw new RefusedChange("The run has no interpreter.");
  }
}

function timerDue(run: RunDraft, packed: number, what: TimerKind): void {
  if (what === "run_timeout") {
    if ((run.state.timeoutAtMs ?? 0) > run.facts.nowMs) return;
    const message = `The run took longer than ${run.program.timeoutMs} ms.`;
    return run.stop({ state: "failed", error: { code: "run_timed_out", message } });
  }
  const step = run.runningStep(packed);
  if (step === undefined) return;
  if (what === "step_timeout") attemptTimedOut(run, step);
  else if (what === "step_retry") nextAttempt(run, step);
  else if (what === "wait") waitOver(run, step);
  else run.touch(step);
}

function goOn(run: RunDraft): void {
  if (run.state.isClosed === true) delete run.state.isClosed;
  const before = run.spent().changes;
  while (run.state.isStarted === true && run.end === undefined && !run.isHeld()) {
    if (run.isSpent() && (run.spent().changes > before || run.facts.budget.changes <= 0)) {
      return void run.timers.push({ step: 0, what: "wake", dueMs: run.facts.nowMs });
    }
    const step = run.nextTouched();
    if (step !== undefined) advanceStep(run, step);
    else if (!advanceRun(run)) return;
  }
}
