/** The records by which a limited step asks for its permits, and gives them back. See docs/protocol.md. */
import type { NewStepRecord } from "../../gen/baton/v1/function.ts";
import { wireError } from "../../worker/job-error.ts";
import type { History } from "./history.ts";
import type { Step } from "./step.ts";

/** A server that knows no limits of steps carries out this request instead, so the step never runs unlimited. */
const ASK_AGAIN = '{"wait":{"forMs":10000}}';
const UNSUPPORTED =
  "A step with a limit has waited for a server that supports it. Upgrade all servers.";
/** As for jobs. The server cannot tell: to it, each request for permits is progress. */
const LOSSES_MAX = 10;

/** @returns the failure of the step, if it was lost too often */
export function permitRequest(
  step: Step,
  limits: string,
  history: History,
  { isSupported, lossesMax = LOSSES_MAX }: { isSupported: boolean; lossesMax: number | undefined },
): NewStepRecord {
  const { state, attempts = 0, losses = 0 } = history.steps.get(step.name) ?? {};
  const isInDoubt = history.isInDoubt(step.name) || undefined;
  const isLost = state === "running";
  if (isLost && losses + 1 >= lossesMax) {
    const error = wireError("lost_too_often", `its worker was lost ${lossesMax} times`);
    return step.record({ state: "failed", attempts, error, isInDoubt });
  }
  return step.record(
    { state: "waiting", attempts: isLost ? attempts - 1 : attempts, isInDoubt },
    { limits, request: Buffer.from(ASK_AGAIN), ...(!isSupported && { warning: UNSUPPORTED }) },
  );
}

/** To a server that knows no limits of steps, it only says that the step has run. */
export function permitRelease(step: Step, attempts: number, closesMs = 0): NewStepRecord {
  const release = { closesMs: Math.ceil(closesMs) };
  return step.record({ state: "running", attempts, durationMs: 1 }, { release });
}
