/**
 * Reads the histories of the older form, `workflow({ run })`, which the SDKs had up to release 0.5. Their `rules` are `strict` or
 * `lenient`, or absent. Names, keys and the order of delivery are those of `durable`, so an ordinary history replays unchanged, and the next
 * record of a step gives it the rules `durable`. This file finds the records that the older form has made by other rules.
 *
 * Until a replay has reached every record without a problem, it writes nothing, and each problem pauses the run. So corrected code can
 * still adopt the run, and the ledger lists its effects after a forced cancel.
 */
import { FAILURE, HALT, isFinal, STOP, UNWIND } from "./fold-record.ts";
import type { History } from "./history.ts";
import type { Step } from "./step.ts";

/** This text comes first in the reason of a pause, because the server cuts off the end of a long reason. */
export const NOT_ADOPTED =
  "The run has begun with workflow({ run }), and durable cannot continue it. See docs/upgrading.md#runs-of-the-older-function-form.\n";

const ENDING = "It has begun to clean up or to compensate.";
const INFERRED = /^\((?:removed|threw after)\) /;

/** Why no code can follow this history. The steps that a repair has discarded do not count, because no replay gets their records. */
export function obstacleIn({ steps }: History): string | undefined {
  // A stop to which no code has reacted is no obstacle: the run is then where it would be if the stop had come after its adoption.
  const stop = steps.get(STOP)?.number ?? Infinity;
  const arrivals = new Set<number>();
  for (const {
    name,
    kind,
    state,
    number,
    after,
    compensates,
    isAdded,
    arrival,
  } of steps.values()) {
    // After a stop, the older form has given the code no results, and may have let any step start. It has also planned its own compensations.
    if (name === FAILURE || name === UNWIND || name === HALT || compensates !== "" || after >= stop)
      return ENDING;
    // The older form did not record a race's losers, so their effects would not be undone.
    if (kind === "race") return `It has recorded the race ${name}.`;
    if (state === "cancelled" && number < stop) return `It has cancelled the step ${name}.`;
    if (isAdded === true || INFERRED.test(name))
      return `It has gone on under changed code, which has left the record ${name}.`;
    if (kind !== "signal" || !arrival) continue;
    // Both waits would give the signal to the code.
    if (arrivals.has(arrival)) return `It has passed a signal on to ${name}.`;
    arrivals.add(arrival);
  }
  return undefined;
}

/**
 * Why this code cannot adopt a recorded step. The older form retries an attempt that was lost or has failed, unless the step forbids that.
 * `durable` retries a step with a compensation only if it is declared idempotent, so it would fail a run that the old code can finish.
 */
export function obstacleAt(history: History, { name, spec }: Step): string | undefined {
  const recorded = history.steps.get(name);
  const isRepeated = recorded?.kind === "step" && !isFinal(recorded) && history.isInDoubt(name);
  return isRepeated && spec.isIdempotent === false && recorded.isIdempotent !== false
    ? `Step ${name} needs another attempt, and is not declared idempotent.`
    : undefined;
}
