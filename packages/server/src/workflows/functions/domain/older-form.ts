/** Stored runs of the older form of functions, `workflow({ run })`, which the SDKs had up to release 0.5. */
import type { FunctionState } from "./function-state.ts";
import { FAILURE } from "./history.ts";

/** Workers of 0.6 give this advice when `durable` cannot continue a run of the older form. But this server refuses the workers of 0.5. */
const OLD_ADVICE = "A worker with the SDK of 0.5 and the old code can finish it.";
const ADVICE = "See docs/upgrading.md#runs-of-the-older-function-form.";

/** Corrects what a worker says about a history that does not fit. Migration 0394 does the same for the stored reasons. */
export function withoutOldAdvice(reason: string): string {
  return reason.replace(OLD_ADVICE, ADVICE);
}

/**
 * Whether a worker can replay a run, as an undo needs. `durable` refuses a run of the older form that has failed, or that it has refused
 * before. And if such a run is pinned, its code version has no worker.
 */
export function canReplay(own: FunctionState, steps: ReadonlyMap<string, unknown>): boolean {
  if (own.isDurable === true) return true;
  return !steps.has(FAILURE) && own.needsOlderForm !== true && own.pin === undefined;
}
