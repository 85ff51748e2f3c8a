/**
 * Keeps a repaired run from repeating an effect under another name.
 *
 * Suppose that `charge` has timed out, an operator retries the run, and a deployment has meanwhile renamed the step to `pay`. The reset of
 * `charge` keeps its key, but `pay` has another key, and would charge the card again. The check for missed steps does not see this, because
 * after a repair the code may rightly take another path.
 *
 * So this file tracks the effects that lie ahead: discarded steps whose effects may stay, and steps that are kept ahead. A new step that
 * could be one of them waits. If no branch is on its way to the effect, the run pauses until the code fits or an operator accepts it.
 *
 * This applies only once a repair has discarded a step of the run.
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
  /** The effects that the code has not reached. */
  #ahead = new Set<Effect>();
  /** The number of the latest reset at the time when `#ahead` was filled. */
  #listedAt = 0;

  constructor(replay: Replay, isCodeChanged: (discarded: string) => boolean) {
    [this.#replay, this.#isCodeChanged] = [replay, isCodeChanged];
  }

  /** The effects that a step could repeat. */
  *displacedBy(step: Step): Generator<Effect, undefined> {
    if (!this.#isNew(step)) return;
    // `passed` is how far the step's branch has come, in the record numbers from before the repairs. The code counts as changed for an
    // effect if this code version has never run or replayed that step.
    const passed = this.#replay.history.passedAt(step.after);
    // If the step's branch has not gone past the point where the effect was created, the step may be that effect. Beyond that point, new
    // results can have led unchanged code around it, and that is no reason to pause. But changed code may have renamed a succeeded step
    // and moved it further down. Only the second test catches that step, which would otherwise charge again under its new key.
    for (const one of this.#unreached())
      if (one.after >= passed || (one.state === "succeeded" && this.#isCodeChanged(one.name)))
        yield one;
  }

  /** Whether a step must not start yet, because it could repeat an effect that lies ahead. */
  mustWait(step: Step): boolean {
    return this.#replay.history.lastReset > 0 && this.displacedBy(step).next().done !== true;
  }

  /** A step that must wait, with the effect that it could repeat, if waiting cannot help. The run must then pause. */
  deadEnd(): readonly [Effect, Step] | undefined {
    const { history, open } = this.#replay;
    if (history.lastReset === 0 || this.#unreached().next().done === true) return undefined;
    let found: readonly [Effect, Step] | undefined;
    for (const step of open.values()) {
      const { state } = history.discarded.get(step.name) ?? {};
      // This open step repeats a step that had ended before the repair. Its result may still lead the code to the effect. Without this
      // return, a retry of parallel branches could pause just because one branch is slower than another.
      if (state === "succeeded" || state === "failed") return undefined;
      const [effect] = found ? [] : this.displacedBy(step);
      found ??= effect && [effect, step];
    }
    return found;
  }

  /** Whether a step is about to have an effect under a name that has never begun. Clean-up is exempt. */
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

  /** The effects ahead, without those that the code has reached or declares as removed, or that an operator has accepted. */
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

/** The reason of a pause that an operator can end by accepting this effect. @param problem ends with a space or a line break */
export function offerToAccept(replay: Replay, problem: string, { name }: Effect): string {
  return replay.offer(`${problem}Only if the new path does not repeat its effect:`, name);
}

/**
 * Why the run must pause, if the steps of a loop share a name and the loop's list has changed in a repair. Such steps are matched by
 * position, so one item would get the key or result of another (see `History.behindOtherList`).
 *
 * The server's plan of the repair cannot see this beforehand: a loop that has failed at its first item looks like a single step.
 */
export function shiftedLoop(replay: Replay): string | undefined {
  const { history, cursor } = replay;
  const { behindOtherList, steps, discarded } = history;
  // A run that is ending starts no further item, and a pause would only block its clean-up.
  if (behindOtherList.size === 0 || steps.has(STOP) || steps.has(FAILURE)) return undefined;
  for (const [name, list] of behindOtherList) {
    const [base, second] = [baseOf(name), `${baseOf(name)}~2`];
    // Only a second step of the name shows a loop, and a loop that has failed at its first item runs that item before it creates the second
    // step. So any step that the code has reached pauses the run.
    const isLoop = cursor.hasReached(second) || steps.has(second) || discarded.has(second);
    const mayShift = isLoop || cursor.hasReached(name);
    const { kind = "" } = steps.get(name) ?? discarded.get(name) ?? {};
    if (mayShift && isAction(kind) && !steps.has(ACCEPTED + name))
      return replay.offer(
        `Step ${list} has returned another list than before the retry, so the key or result of ${name} may go to another item. Cancel the run, and start one for the work that is left.\n` +
          "Only if the earlier items have kept their positions:",
        `${base}*`,
      );
  }
  return undefined;
}
