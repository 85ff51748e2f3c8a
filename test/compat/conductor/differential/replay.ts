/** Repeats the actions of a recording on Baton. */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

import { isRecovery, listedBug, occasionalBug, type Move } from "./listed-differences.ts";
import { listedValue, scriptErrors } from "./listed-values.ts";
import { differencesOf, type Difference } from "./mismatches.ts";
import { outlineOf } from "./outline.ts";
import { perform } from "./perform.ts";
import { isOvertaken, OVERTAKEN } from "./races.ts";
import type { Recording, Step } from "./recording.ts";
import type { Scenario } from "./scenario.ts";
import { Session, type Target } from "./session.ts";
import { pendingChange } from "./settled.ts";
import { executionsOf, isOpen, tasksOf, type State } from "./state.ts";

/** How long an unequal state is read again while something is pending in it. */
const WAIT_MS_MAX = 20_000;

export const UNSETTLED = "Conductor did not settle";

interface Options {
  /** Names of fields that are not compared. */
  readonly ignored?: readonly string[];
  /** How long an unequal state is read again in which nothing is pending. */
  readonly stillMsMax?: number;
}

export type Verdict = {
  /** The number of steps that were equal. */
  readonly steps: number;
  /** Reasons of the listed values that differed in them. */
  readonly listed: readonly string[];
} & (
  | { readonly outcome: "equal" }
  | { readonly outcome: "cut"; readonly reason: string }
  | {
      readonly outcome: "different";
      readonly differences: readonly Difference[];
      /** Baton's. */
      readonly state: State;
    }
);

export async function replay(
  target: Target,
  scenario: Scenario,
  recording: Recording,
  { ignored = [], stillMsMax = 4000 }: Options = {},
): Promise<Verdict> {
  const session = new Session(target);
  const outline = outlineOf(scenario);
  const listed = new Set<string>();
  const errors = new Set<string>();
  let before: State = {};
  for (const [steps, step] of recording.entries()) {
    const { action } = step;
    const move = { outline, action, before, after: step.state };
    const reason = reasonToCut(move, step);
    if (reason !== undefined) return { outcome: "cut", reason, steps, listed: [...listed] };
    const answer = await perform(session, scenario, before, action);
    const actions = recording.slice(0, steps + 1).map((one) => one.action);
    const wasRerun = actions.some(({ kind }) => kind === "rerun");
    const situation = {
      action,
      state: step.state,
      wasRerun,
      wasRetried: (key: string): boolean =>
        recording
          .slice(0, steps + 1)
          .some(({ state }) => state[key]?.["retried"] === true && state[key]["executed"] === true),
      wasRecovered: actions.some(isRecovery),
    };
    const deadline = Date.now() + WAIT_MS_MAX;
    let movedAt = Date.now();
    let previous: State = {};
    for (let pauseMs = 10; ; pauseMs = Math.min(pauseMs * 2, 400)) {
      const readAt = Date.now();
      const state = await session.read();
      for (const error of [step.state, state].flatMap(scriptErrors)) errors.add(error);
      const all = differencesOf(step, { answer, state }, ignored);
      const differences = all.filter((one) => listedValue(one, errors, situation) === undefined);
      if (differences.length === 0) {
        for (const one of all) listed.add(listedValue(one, errors, situation) ?? "");
        break;
      }
      const isIdle = executionsOf(state).every(
        ({ key, status }) =>
          status !== "RUNNING" ||
          tasksOf(state, key).some((task) => isOpen(task) && task.type !== "DO_WHILE"),
      );
      if (
        !isIdle ||
        pendingChange(outline, state) !== undefined ||
        !isDeepStrictEqual(state, previous)
      )
        movedAt = Date.now();
      previous = state;
      if (readAt > Math.min(deadline, movedAt + stillMsMax)) {
        const bug = occasionalBug(move);
        if (bug !== undefined) return { outcome: "cut", reason: bug, steps, listed: [...listed] };
        return { outcome: "different", differences, state, steps, listed: [...listed] };
      }
      await sleep(pauseMs);
    }
    session.keep();
    before = step.state;
  }
  return { outcome: "equal", steps: recording.length, listed: [...listed] };
}

/** @returns why a step of Conductor is not compared, if so */
function reasonToCut(move: Move, { unsettled }: Step): string | undefined {
  if (isOvertaken(move)) return OVERTAKEN;
  return listedBug(move) ?? (unsettled === undefined ? undefined : UNSETTLED);
}
