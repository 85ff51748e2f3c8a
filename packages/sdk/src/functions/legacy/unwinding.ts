/** Tells clean-up from a swallowed stop, in a function that is not strict and so declares neither. */
import { Cancelled } from "../../jobs/control-errors.ts";
import { lookToEnd } from "./look-ahead.ts";
import type { LegacyReplay } from "./replay.ts";
import { isWait } from "../core/step.ts";
import type { LegacyStep } from "./step.ts";
import { causesOf } from "../step-failed.ts";

export const STRICT_ADVICE =
  "Set strict: true in workflow(), so that only steps inside ctx.cleanup start after a stop.";

/** Compensations wait for clean-up, so a longer sleep does not count as that. */
const SLEEP_MS_MAX = 3_600_000;

export function isStopError(thrown: unknown): boolean {
  return causesOf(thrown).some((error) => error instanceof Cancelled);
}

/** @returns the steps that a stopped function runs on its way out; undefined if it is not on its way out */
export async function cleanUpOf(replay: LegacyReplay): Promise<readonly LegacyStep[] | undefined> {
  const { fork, assumed } = await lookToEnd(replay);
  const { kind, value } = fork.ending ?? {};
  const waits = assumed.filter(
    ({ cleanUp, spec }) => cleanUp === "undeclared" && isWait(spec.kind),
  );
  const isLeaving =
    replay.ending !== undefined || (kind === "threw" && (isStopError(value) || waits.length === 0));
  const isLong = ({ spec }: LegacyStep): boolean => (spec.forMs ?? Infinity) > SLEEP_MS_MAX;
  return isLeaving && fork.open.size === 0 && !waits.some(isLong) ? assumed : undefined;
}
