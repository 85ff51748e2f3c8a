/** Tells clean-up from a swallowed stop, in a function that is not strict and so declares neither. */
import { Cancelled } from "../jobs/control-errors.ts";
import { lookToEnd } from "./look-ahead.ts";
import type { Replay } from "./replay.ts";
import { isWait, type Step } from "./step.ts";
import { causesOf } from "./unhandled-failures.ts";

export const STRICT_ADVICE =
  "Set strict: true in workflow(), so that only steps inside ctx.cleanup start after a stop.";

/** Compensations wait for clean-up, so a longer sleep does not count as that. */
const SLEEP_MS_MAX = 3_600_000;

export function isStopError(thrown: unknown): boolean {
  return causesOf(thrown).some((error) => error instanceof Cancelled);
}

/** @returns the steps that a stopped function runs on its way out; undefined if it is not on its way out */
export async function cleanUpOf(replay: Replay): Promise<readonly Step[] | undefined> {
  const { fork, assumed } = await lookToEnd(replay);
  const { kind, value } = fork.ending ?? {};
  const waits = assumed.filter(
    ({ cleanUp, spec }) => cleanUp === "undeclared" && isWait(spec.kind),
  );
  const isLeaving =
    replay.ending !== undefined || (kind === "threw" && (isStopError(value) || waits.length === 0));
  const isLong = ({ spec }: Step): boolean => (spec.forMs ?? Infinity) > SLEEP_MS_MAX;
  return isLeaving && fork.open.size === 0 && !waits.some(isLong) ? assumed : undefined;
}
