/** The records by which a limited step asks for its permits, and gives them back. See docs/protocol.md. */
import type { NewStepRecord, PermitRelease } from "../../gen/baton/v1/function.ts";
import { wireError } from "../../worker/job-error.ts";
import type { History } from "./history.ts";
import type { Step } from "./step.ts";

/** The protocol requires a request with each waiting record. The server ignores this one, because the record has `limits`. */
const ASK_AGAIN = '{"wait":{"forMs":10000}}';
/**
 * How often a limited step may lose its worker, as for jobs. The worker counts this itself: to the server, each request for permits is
 * progress, so it would restart a step that kills its workers for ever.
 */
const LOSSES_MAX = 10;

/** The record that asks for the permits of a step's next attempt. If the step was lost too often, the record fails it instead. */
export function permitRequest(
  step: Step,
  limits: string,
  history: History,
  lossesMax = LOSSES_MAX,
): NewStepRecord {
  const { state, attempts = 0, losses = 0 } = history.steps.get(step.name) ?? {};
  const isInDoubt = history.isInDoubt(step.name) || undefined;
  // The step is recorded as running and is starting again, so its attempt was lost. The new attempt gets the same number.
  const isLost = state === "running";
  if (isLost && losses + 1 >= lossesMax) {
    const error = wireError("lost_too_often", `its worker was lost ${lossesMax} times`);
    return step.record({ state: "failed", attempts, error, isInDoubt });
  }
  return step.record(
    { state: "waiting", attempts: isLost ? attempts - 1 : attempts, isInDoubt },
    { limits, request: Buffer.from(ASK_AGAIN) },
  );
}

/** The record that gives an attempt's permits back. */
export function permitRelease(
  step: Step,
  attempts: number,
  release: PermitRelease = { closesMs: 0 },
  durationMs = 1,
): NewStepRecord {
  return step.record({ state: "running", attempts, durationMs }, { release });
}
