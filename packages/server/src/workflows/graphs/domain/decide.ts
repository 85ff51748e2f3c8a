/**
 * Decides what follows from the run events of a graph: which steps start, and whether the run ends. It has no I/O: the caller stores the
 * new state and carries out the rest in one transaction. docs/workflow-reference.md has the rules. The items of an `each` with `steps`, and
 * workflows that were translated into steps, are graphs too. Durable functions and interpreted runs have other deciders.
 *
 * A decision first records the events. Then it advances the touched steps, always the first in the program, until none can go on or its
 * budget is spent. The stored states of the steps alone say what is left to do, so any later decision can do it.
 */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { advanceRun, close } from "./advance-run.ts";
import { advanceStep } from "./advance-step.ts";
import { attemptTimedOut, nextAttempt } from "./attempts.ts";
import { begin } from "./begin.ts";
import { cancel, restart } from "./commands.ts";
import { undoAll, withdrawEntry } from "./compensate.ts";
import { repairGraph, retryForParent } from "./graph-repairs.ts";
import { rememberFailure } from "./failed-runs.ts";
import { prepareDoubt } from "./doubts.ts";
import { advanceResolving, resolve, showUnresolved } from "./resolve.ts";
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

/** The run events that are not commands. They do not make a run that has ended go on. */
const NON_COMMANDS: ReadonlySet<RunEvent["kind"]> = new Set([
  "started",
  "woken",
  "resumed",
  "ended",
  "due",
  "signalled",
  "handed",
]);

/**
 * @param state is changed and becomes the state of the answer, unless the answer is that values are needed
 * @param known the stored values that earlier answers have asked for
 * @throws RefusedChange, UnchangedRun
 */
export function decide(
  program: Program,
  facts: DialectFacts,
  state: RunState,
  events: readonly RunEvent[],
  known: KnownValues = () => undefined,
): Decided | Needs {
  // A decision that needs a stored value is abandoned, and called again with that value. It works on a copy, so that the second call does
  // not apply the events twice. Leaving the copy out is an optimisation for a run that cannot need a value: it has no value rows
  // (`hasRows`), and its input was small enough to come with its row (`facts.input`).
  const mayNeed = state.hasRows === true || facts.input === undefined;
  const draft = mayNeed ? copyState(state) : state;
  const run = new RunDraft(program, facts, draft, known);
  try {
    // The run was repaired while it waited for its limit. Its timeout begins when it has a permit.
    if (draft.timeoutAtMs === NOT_YET) run.limitTime();
    rememberFailure(run);
    for (const event of events) take(run, event);
    const isIdle = run.spent().changes === 0 && events.every(({ kind }) => NON_COMMANDS.has(kind));
    if (draft.resolving === undefined) {
      // A closed run is live if its parent has reopened it, and the parent's command is still on its way. A stray timer or signal must not
      // end the run again, or the parent would take the old failure for the result of its retry.
      if (draft.isClosed !== true || !isIdle) goOn(run);
    } else if (advanceResolving(run, draft.resolving.entries)) {
      delete draft.resolving;
      close(run);
    }
    if (run.end === undefined) showUnresolved(run);
    return run.result();
  } catch (error) {
    if (error instanceof UnknownValue) return { kind: "needs", values: error.refs };
    throw error;
  }
}

/**
 * Fails a run about which {@link decide} throws. It evaluates no template and starts nothing. It only lists the steps that stay unresolved,
 * so that an operator learns which effects may remain.
 */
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
    // The undo log itself may be what is broken. Then every step with a compensation is listed as in doubt, and the log is dropped.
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

function take(run: RunDraft, event: RunEvent): void {
  const onStart = (): void => {
    run.limitTime();
    run.touchAll();
  };
  if (run.state.isStarted !== true && !begin(run, event, onStart)) return;
  switch (event.kind) {
    case "started":
    case "woken":
    case "resumed":
      return run.touchAll();
    case "broken":
      return run.stop({ state: "failed", error: event.error });
    case "ended":
      return workEnded(run, event);
    case "due":
      return timerDue(run, event.step, event.what);
    case "signalled":
      return signalled(run, event);
    case "handed":
      return void handed(run, event.signal);
    case "cancelled":
      return cancel(run, event);
    case "restarted":
      return restart(run);
    case "continued":
    case "repeated":
      return retryForParent(run, event.kind === "repeated");
    case "undone":
      return undoAll(run);
    case "retried":
    case "redriven":
    case "rerun":
    case "skipped":
      run.plan = repairGraph(run, event);
      return;
    case "resolved":
      return resolve(run, event);
    case "checkpointed":
    case "commanded":
      throw new RefusedChange("The run has no interpreter.");
  }
}

function timerDue(run: RunDraft, packed: number, what: TimerKind): void {
  if (what === "run_timeout") {
    // A repair has restarted the timeout since this timer was set, so the timer is outdated.
    if ((run.state.timeoutAtMs ?? 0) > run.facts.nowMs) return;
    const message = `The run took longer than ${run.program.timeoutMs} ms.`;
    return run.stop({ state: "failed", error: { code: "run_timed_out", message } });
  }
  const step = run.runningStep(packed);
  // The timer belongs to an execution that has ended or was reset.
  if (step === undefined) return;
  if (what === "step_timeout") attemptTimedOut(run, step);
  else if (what === "step_retry") nextAttempt(run, step);
  else if (what === "wait") waitOver(run, step);
  else run.touch(step);
}

/** Advances the touched steps, and then the run as a whole, until nothing can go on. */
function goOn(run: RunDraft): void {
  if (run.state.isClosed === true) delete run.state.isClosed;
  const before = run.spent().changes;
  while (run.state.isStarted === true && run.end === undefined && !run.isHeld()) {
    // The budget is spent, so a timer that is due at once continues in another transaction. If only its time or characters are spent, the
    // decision first makes one change. Otherwise a run with large values would wake for ever without progress.
    if (run.isSpent() && (run.spent().changes > before || run.facts.budget.changes <= 0)) {
      return void run.timers.push({ step: 0, what: "wake", dueMs: run.facts.nowMs });
    }
    const step = run.nextTouched();
    if (step !== undefined) advanceStep(run, step);
    else if (!advanceRun(run)) return;
  }
}
