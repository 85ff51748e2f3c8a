/** Plays a scenario on Conductor. */
import { setTimeout as sleep } from "node:timers/promises";

import { listedBug } from "./listed-differences.ts";
import { differencesOf } from "./mismatches.ts";
import { outlineOf, type Outline } from "./outline.ts";
import { perform } from "./perform.ts";
import { nextAction } from "./policy.ts";
import type { Recording, Step } from "./recording.ts";
import type { Action, Scenario } from "./scenario.ts";
import { Session, type Target } from "./session.ts";
import { pendingChange, runningTimer, undecided } from "./settled.ts";
import { executionsOf, isOpen, type State } from "./state.ts";

/** Of a state that does not change although something is pending. */
const STILL_MS_MAX = 10_000;
const SETTLE_MS_MAX = 60_000;
const PAUSE_MS = 400;
/** Longer than a `JOIN` waits between two evaluations. */
const REPAIR_AFTER_MS = 2500;

export async function record(target: Target, scenario: Scenario): Promise<Recording> {
  const session = new Session(target);
  const outline = outlineOf(scenario);
  const steps: Step[] = [];
  let before: State = {};
  let action: Action | undefined = { kind: "start" };
  while (action !== undefined) {
    const answer = await perform(session, scenario, before, action);
    const settled = await settle(session, outline, "execution" in action);
    const { state } = settled;
    session.keep();
    steps.push({ action, answer, ...settled });
    if (settled.unsettled !== undefined) break;
    if (listedBug({ outline, action, before, after: state }) !== undefined) break;
    const { taskKeys } = session;
    action = nextAction({ policy: scenario.policy, outline, state, taskKeys, step: steps.length });
    before = state;
  }
  // What stays open would keep Conductor's threads busy.
  for (const { key, fields } of executionsOf(steps.at(-1)?.state ?? {}).filter(isOpen)) {
    // Ending a child while its parent ends can wait a minute for a lock.
    if (!("parentWorkflowId" in fields))
      await session.call("DELETE", `/workflow/${session.idOf(key)}`);
  }
  // With Redis, Conductor reads all task definitions again whenever one is registered.
  for (const name of outline.taskDefinitions.keys())
    await session.call("DELETE", `/metadata/taskdefs/${name}`);
  return steps;
}

/**
 * Reads until nothing is pending and two states in a row are equal. Conductor leaves timeouts, some decisions and
 * lost messages to its sweeper, which can take a minute; `decide` and `verifyAndRepair` do the same at once.
 *
 * @param decidesAll whether every running execution is decided, or only those that look as if they needed it
 */
async function settle(
  session: Session,
  outline: Outline,
  decidesAll: boolean,
): Promise<Pick<Step, "state" | "unsettled">> {
  const deadline = Date.now() + SETTLE_MS_MAX;
  let changedAt = Date.now();
  let previous: State | undefined;

  for (;;) {
    const state = await session.read();
    const pending = pendingChange(outline, state);
    const isSame = previous !== undefined && isEqual(previous, state);
    const behind = undecided(state).map(({ key }) => key);
    if (isSame && pending === undefined && behind.length === 0) return { state };
    if (!isSame) changedAt = Date.now();
    if (Date.now() > Math.min(deadline, changedAt + STILL_MS_MAX)) {
      return { state, unsettled: pending ?? `no decision in [${behind.join(", ")}]` };
    }
    const hasTimer = runningTimer(outline, state) !== undefined;

    if (pending !== undefined || isSame) await sleep(PAUSE_MS);
    const isStuck = isSame && !hasTimer && Date.now() > changedAt + REPAIR_AFTER_MS;
    for (const execution of executionsOf(state)) {
      const id = session.idOf(execution.key);
      const isDue =
        isOpen(execution) &&
        pending === undefined &&
        (decidesAll || behind.includes(execution.key));
      if (isStuck) await session.call("POST", `/admin/consistency/verifyAndRepair/${id}`);
      if (isDue || hasTimer || isStuck) await session.call("PUT", `/workflow/decide/${id}`);
    }
    previous = state;
  }
}

function isEqual(one: State, other: State): boolean {
  return differencesOf({ answer: {}, state: one }, { answer: {}, state: other }).length === 0;
}
