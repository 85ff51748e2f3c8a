/** Decides whether changed code may go on with a run. docs/older-functions.md has the rules. */
import { messageOf } from "../../worker/job-error.ts";
import { baseOf } from "../core/cursor.ts";
import { isFinal } from "../core/fold-record.ts";
import type { RecordedStep } from "../core/history.ts";
import { explainOwner } from "../core/owners.ts";
import { offerToAccept, type KeptEffects } from "../core/kept-effects.ts";
import { anything, lookAhead, lookToEnd, type Outlook } from "./look-ahead.ts";
import type { LegacyReplay } from "./replay.ts";
import { isAction, isWait } from "../core/step.ts";
import type { LegacyStep } from "./step.ts";

export type Verdict =
  | { readonly kind: "mismatch"; readonly reason: string }
  | {
      readonly kind: "fits";
      /** Steps that must end before the code reaches recorded ones. */
      readonly added: ReadonlySet<string>;
      /** The code gets there even if they do not run. */
      readonly canSkip: boolean;
      readonly removed: readonly string[];
    };

/** A marker, before the name of a step. */
export const THREW_AFTER = "(threw after) ";
const PATCH = 'Keep the old path for such runs with if (ctx.patched("name")).';

/** For a replay that has missed recorded steps. @param isStopped added steps need not run */
export async function reviewCode(replay: LegacyReplay, isStopped: boolean): Promise<Verdict> {
  const withResult = async (result: unknown): Promise<Verdict> => {
    const canSkip = result === undefined;
    const isHarmless = (step: LegacyStep): boolean =>
      isWait(step.spec.kind) ? isStopped && canSkip : !mayBeRenumbered(replay, step);
    const assumed = (fork: LegacyReplay): readonly LegacyStep[] =>
      blockers(fork).filter(isHarmless);
    return verdictOf(await lookAhead(replay, { assumed, result }), canSkip);
  };
  const plain = await withResult(undefined);
  const verdict =
    plain.kind === "fits" || replay.unrecorded.size === 0 ? plain : await withResult(anything());
  const [added] = verdict.kind === "fits" && !(isStopped && verdict.canSkip) ? verdict.added : [];
  const reaction =
    added === undefined || replay.history.steps.has(added) ? undefined : reactionToError(replay);
  if (reaction === undefined) return verdict;
  const reason = `The code starts ${added} before the recorded step ${reaction}, which has reacted to an error. ${PATCH}`;
  return { kind: "mismatch", reason };
}

/** A missed step that has followed a failed step, or after which the code has thrown. It closes the past. */
function reactionToError({ history, cursor }: LegacyReplay): string | undefined {
  const failed = new Set(
    [...history.steps.values()]
      .filter(({ state }) => state === "failed")
      .map(({ number }) => number),
  );
  return [...cursor.missed()].find(
    ({ name, kind, after }) =>
      (isAction(kind) && failed.has(after)) || cursor.marker(`${THREW_AFTER}${name}`),
  )?.name;
}

/** Whether a step may be a recorded one, with a new step of the same name before it. */
function mayBeRenumbered({ history }: LegacyReplay, { spec }: LegacyStep): boolean {
  const first = history.steps.get(spec.name);
  return first !== undefined && first.isAdded !== true;
}

/** The new steps that stand where missed ones began; after a reordering, all in the run's past. */
function blockers({ cursor, unrecorded, history }: LegacyReplay): readonly LegacyStep[] {
  const places = new Set(
    [...cursor.missed()].flatMap(({ after, isAdded }) => (isAdded ? [] : after)),
  );
  const past = [...unrecorded].filter(({ after }) => places.size > 0 && after <= history.reactedTo);
  const inPlace = past.filter(({ after }) => places.has(after));
  return inPlace.length > 0 ? inPlace : past;
}

function verdictOf({ fork, assumed }: Outlook, canSkip: boolean): Verdict {
  const missed = [...fork.cursor.missed()];
  const reason = fork.mismatch ?? objectionTo(fork, missed, assumed);
  if (reason !== undefined) return { kind: "mismatch", reason };
  const added = new Set(assumed.map(({ name }) => name));
  return { kind: "fits", added, canSkip, removed: missed.map(({ name }) => name) };
}

function objectionTo(
  fork: LegacyReplay,
  missed: readonly RecordedStep[],
  assumed: readonly LegacyStep[],
): string | undefined {
  const shifted = missed.find(({ name }) => fork.owners.moved.has(baseOf(name)));
  if (shifted !== undefined) return explainOwner(baseOf(shifted.name));
  const [blocker] = blockers(fork);
  const added = [...assumed, blocker].find((step) => step && isAction(step.spec.kind));
  const worked = missed.find(({ kind, isAdded }) => isAction(kind) && isAdded !== true);
  if (added !== undefined && worked !== undefined) {
    // Its made-up result may have led the code away from the recorded steps.
    const isUnknown = fork.ending?.kind === "threw" && assumed.includes(added);
    return isUnknown
      ? `The code starts ${added.name} before the recorded step ${worked.name}, and its path depends on the result. ${PATCH} If it only has a new name, declare that in renamed.`
      : mayRepeat(added.name, worked.name);
  }
  const passed = passedSteps(fork, missed);
  const { name } = missed.find((step) => !passed.has(step)) ?? {};
  const { kind, value } = fork.ending ?? {};
  if (name !== undefined) {
    if (kind === "threw")
      return `The code throws before the recorded step ${name}: ${messageOf(value)}`;
    if (blocker !== undefined)
      return `The code waits for ${blocker.name} before the recorded step ${name}. ${PATCH}`;
    const instead = kind === undefined ? "skips" : "returns before";
    return `The code ${instead} the recorded step ${name}. ${PATCH} To drop the step, declare removed: ${JSON.stringify([name])}.`;
  }
  const undoable = missed.find((step) => step.isUndoable && step.state === "succeeded");
  return (
    undoable &&
    `Step ${undoable.name} may have to be compensated, but the code no longer has it. ${PATCH}`
  );
}

/** The missed steps that have ended, and beyond which the code has come: it has reached one that began with or after them. */
function passedSteps(
  { history, cursor }: LegacyReplay,
  missed: readonly RecordedStep[],
): Set<RecordedStep> {
  const reached = [...history.steps.values()].filter(
    ({ name, isAdded }) => cursor.hasReached(name) && isAdded !== true,
  );
  const places = new Set(reached.map(({ after }) => after));
  const passed = new Set<RecordedStep>();
  for (const step of [...missed.toReversed(), ...missed]) {
    const isPassed = step.isAdded === true || places.has(step.number) || places.has(step.after);
    if (!isPassed || !isFinal(step)) continue;
    passed.add(step);
    if (step.isAdded !== true) places.add(step.after).add(step.number);
  }
  return passed;
}

function mayRepeat(added: string, worked: string): string {
  return `The code starts ${added} and does not reach the recorded step ${worked}, so it may repeat that work. If it is the same step, declare renamed: ${JSON.stringify({ [worked]: added })}. ${PATCH}`;
}

/** After a retry: objects to a new step in the place of one whose effect may stay, unless the code comes back to that one. */
export async function reviewRetry(
  replay: LegacyReplay,
  effects: KeptEffects,
): Promise<string | undefined> {
  const added = [...replay.unrecorded].filter((step) => !step.cleanUp && effects.mustWait(step));
  if (added.length === 0) return undefined;
  const { fork } = await lookToEnd(replay);
  for (const step of added)
    for (const lost of effects.displacedBy(step))
      if (!fork.cursor.hasReached(lost.name))
        return offerToAccept(replay, `${mayRepeat(step.name, lost.name)} `, lost);
  return undefined;
}
