/**
 * Lets the decider of one locked run decide, and prepares the run's new state for writing.
 *
 * The runs of one transaction share a budget of work. Without it, one run with a huge fork would keep all other runs of its batch locked.
 */
import { RUN_STATE_CHARACTERS_MAX } from "../../../base/limits.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { mergeEffects, NO_EFFECTS } from "../../../engine/jobs/transactions/effects.ts";
import type { RunEvent } from "../../runs/domain/decision.ts";
import { writeState, type RunState } from "../../runs/domain/run-state.ts";
import { runChildFailure } from "../../runs/store/run-tree.ts";
import { chooseDecider } from "./deciders/choose-decider.ts";
import { RUN_BUDGET_MIN, type LockedRun } from "./deciders/decider.ts";
import type {
  BatchBudget,
  DecidedRun,
  RunDependencies,
} from "../../runs/transactions/run-dependencies.ts";
import { closeMailbox } from "../../mailboxes/transactions/settle-messages.ts";

/** A new budget for all runs of one transaction. */
export function batchBudget(): BatchBudget {
  return { characters: 4 * 1024 * 1024, changes: 2_000, ms: 100 };
}

/** @param batch is reduced by what the run spends. @throws RefusedChange, UnchangedRun */
export async function decideRun(
  tx: Transaction,
  dependencies: RunDependencies,
  run: LockedRun,
  events: readonly RunEvent[],
  batch: BatchBudget,
): Promise<DecidedRun> {
  // Each run gets a minimum even when the batch has used up its budget, so that a small run behind a large one still makes progress.
  const budget = {
    characters: Math.max(batch.characters, RUN_BUDGET_MIN.characters),
    changes: Math.max(batch.changes, RUN_BUDGET_MIN.changes),
    ms: Math.max(batch.ms, RUN_BUDGET_MIN.ms),
  };
  const given = { ...budget };
  const decider = await chooseDecider(tx, dependencies, run);
  const decided = await decider.decide(tx, dependencies, run, events, budget);
  batch.characters -= given.characters - budget.characters;
  batch.changes -= given.changes - budget.changes;
  batch.ms -= given.ms - budget.ms;
  // The run ends, so its mailbox is closed. Otherwise its unread messages would get neither a successor nor a warning, and callers that
  // wait for a reply would not be woken.
  if (decided.end !== undefined && decided.state.mailbox !== undefined)
    Object.assign(decided, {
      effects: mergeEffects([
        decided.effects ?? NO_EFFECTS,
        await closeMailbox(tx, dependencies, decided),
      ]),
    });
  // `hasDeadTurns` says that dead jobs of the run may still block ordered keys, and `releaseDeadTickets` looks only at such runs. A graph
  // that is restarted or repeated gets a fresh state without the flag. It could then succeed and leave those keys blocked.
  if (run.row.state.hasDeadTurns === true) decided.state.hasDeadTurns = true;
  noteHooks(decided.state, events);
  await noteFailedStep(tx, decided);
  const stateText = writeState(decided.state);
  if (stateText.length > RUN_STATE_CHARACTERS_MAX) {
    throw new Error(`the state of a run must be at most ${RUN_STATE_CHARACTERS_MAX} characters`);
  }
  return Object.assign(decided, { stateText });
}

/** A repair waits for the hooks of this many dead jobs. Earlier hooks were queued before those. */
const HOOKED_JOBS_MAX = 100;

/** A failure hook can refund, so the next repair must know of it. */
function noteHooks(state: RunState, events: readonly RunEvent[]): void {
  for (const event of events)
    if (event.kind === "ended" && event.hasHook === true && event.jobId !== undefined)
      state.hookedJobIds = [...(state.hookedJobIds ?? []), event.jobId].slice(-HOOKED_JOBS_MAX);
}

/**
 * Sets `RunState.failure`, the innermost step that the run's error comes from. If the failed step ran a child, the name is copied from that
 * child, which has ended earlier and has recorded its own.
 */
async function noteFailedStep(
  tx: Transaction,
  { row, state, end }: Pick<DecidedRun, "row" | "state" | "end">,
): Promise<void> {
  delete state.failure;
  if (end?.error === undefined || end.failedStep === undefined) return;
  const { name = null, child } = end.failedStep ?? {};
  const [inner] = child === undefined ? [] : await runChildFailure(tx, row.id, child);
  // A child that ended before release 0.5 has no recorded step, so the innermost step is unknown.
  if (inner?.failure === null) return;
  state.failure = { step: inner?.failure.step ?? name, executions: state.executions };
}
