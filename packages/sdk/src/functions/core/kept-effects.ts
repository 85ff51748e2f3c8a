/**
 * After a repair, the effects that were not undone lie ahead of the function. A new step that starts before the code has come back to
 * them may be one of them under another name, and so under another key.
 */
import { baseOf } from "./cursor.ts";
import { ACCEPTED, FAILURE, isMarker, STOP } from "./fold-record.ts";
import { hasBegun, type RecordedStep } from "./history.ts";
import type { Replay } from "./replay.ts";
import { isAction, type Step } from "./step.ts";

type Effect = Pick<RecordedStep, "name" | "kind" | "after" | "state">;

export class KeptEffects {
  readonly #replay: Replay;
  readonly #isCodeChanged: (discarded: string) => boolean;
  #ahead = new Set<Effect>();
  #listedAt = 0;

  constructor(replay: Replay, isCodeChanged: (discarded: string) => boolean) {
    [this.#replay, this.#isCodeChanged] = [replay, isCodeChanged];
  }

  /** The effects that a step could repeat. */
  *displacedBy(step: Step): Generator<Effect, undefined> {
    if (!this.#isNew(step)) return;
    const passed = this.#replay.history.passedAt(step.after);
    // Other results can lead unchanged code past a step. Changed code may have moved it.
    for (const one of this.#unreached())
      if (one.after >= passed || (one.state === "succeeded" && this.#isCodeChanged(one.name)))
        yield one;
  }

  mustWait(step: Step): boolean {
    return this.#replay.history.lastReset > 0 && this.displacedBy(step).next().done !== true;
  }

  /** A step that must wait, when no other branch is on its way to the effect. */
  deadEnd(): readonly [Effect, Step] | undefined {
    const { history, open } = this.#replay;
    if (history.lastReset === 0 || this.#unreached().next().done === true) return undefined;
    let found: readonly [Effect, Step] | undefined;
    for (const step of open.values()) {
      const { state } = history.discarded.get(step.name) ?? {};
      if (state === "succeeded" || state === "failed") return undefined;
      const [effect] = found ? [] : this.displacedBy(step);
      found ??= effect && [effect, step];
    }
    return found;
  }

  #isNew({ name, spec, state, isCleanUp, cancellation }: Step): boolean {
    const { steps, resets, discarded } = this.#replay.history;
    if (state !== "ready" || !isAction(spec.kind) || isCleanUp || cancellation !== undefined)
      return false;
    return (
      !hasBegun(steps.get(name)) &&
      !hasBegun(discarded.get(name)) &&
      resets.get(name)?.isInDoubt !== true
    );
  }

  *#unreached(): Generator<Effect, undefined> {
    const { history, cursor } = this.#replay;
    if (this.#listedAt !== history.lastReset) {
      this.#listedAt = history.lastReset;
      const open = [...history.discarded.values()].filter(
        ({ name }) => history.resets.get(name)?.isInDoubt,
      );
      const kept = [...history.steps.values()].filter((one) => history.isKeptAhead(one));
      this.#ahead = new Set(
        [...open, ...kept].filter(
          ({ name, kind, compensates }) => isAction(kind) && !compensates && !isMarker(name),
        ),
      );
    }
    for (const one of this.#ahead) {
      const { name } = one;
      if (cursor.hasReached(name) || cursor.isRemoved(name) || history.steps.has(ACCEPTED + name))
        this.#ahead.delete(one);
      else yield one;
    }
  }
}

/** @param problem ends with a space or a line break @returns the reason of the pause */
export function offerToAccept(replay: Replay, problem: string, { name }: Effect): string {
  return replay.offer(`${problem}Only if the new path does not repeat its effect:`, name);
}

/**
 * Why the run must pause, if the steps of a loop share a name and its list has changed. No plan can see this beforehand: a loop that
 * has failed at its first item looks like a single step.
 */
export function shiftedLoop(replay: Replay): string | undefined {
  const { history, cursor } = replay;
  const { behindOtherList, steps, discarded } = history;
  if (behindOtherList.size === 0 || steps.has(STOP) || steps.has(FAILURE)) return undefined;
  for (const [name, list] of behindOtherList) {
    const [base, second] = [baseOf(name), `${baseOf(name)}~2`];
    const isLoop = cursor.hasReached(second) || steps.has(second) || discarded.has(second);
    const { kind = "" } = steps.get(name) ?? discarded.get(name) ?? {};
    if (isLoop && isAction(kind) && !steps.has(ACCEPTED + name))
      return replay.offer(
        `Step ${list} has returned another list than before the retry, so the key or result of ${name} may go to another item. Cancel the run, and start one for the work that is left.\n` +
          "Only if the earlier items have kept their positions:",
        `${base}*`,
      );
  }
  return undefined;
}
