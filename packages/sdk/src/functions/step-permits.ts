/** The records by which a limited step asks for its permits, and gives them back. See docs/protocol.md. */
import { refuse } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { checkOptionNames, optionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type { NewStepRecord } from "../gen/baton/v1/function.ts";
import { readOptions } from "../time/time-options.ts";
import { wireError } from "../worker/job-error.ts";
import type { History } from "./history.ts";
import type { Step } from "./step.ts";
import type { FunctionStepOptions, StepLimit } from "./workflow-context.ts";

const LIMIT_OPTIONS = optionNames<StepLimit>({
  name: true,
  key: true,
  count: true,
  rate: true,
  permits: true,
});
const RATE_OPTIONS = ["count", "perMs", "burst", "isWindowed"];

/** A server that knows no limits of steps carries out this request instead, so the step never runs unlimited. */
const ASK_AGAIN = '{"wait":{"forMs":10000}}';
const UNSUPPORTED =
  "A step with a limit has waited for a server that supports it. Upgrade all servers.";
/** As for jobs. The server cannot tell: to it, each request for permits is progress. */
const LOSSES_MAX = 10;

/** @returns JSON; undefined if there are none. The server checks their numbers. @throws BatonError invalid_argument */
export function limitsOf({
  limit,
  limits = [],
}: Pick<FunctionStepOptions<never>, "limit" | "limits">): string | undefined {
  const all = [limit ?? [], limits].flat().map((one) => {
    checkOptionNames(one, LIMIT_OPTIONS);
    const { key, count, rate } = one;
    if ((count ?? rate) === undefined) refuse("limit needs a count or a rate, got neither");
    if (key !== undefined && typeof key !== "string" && !Number.isFinite(key))
      refuse(`limit.key must be a string or a number, got ${shown(key)}`);
    return { ...one, key: key?.toString(), rate: rate && readOptions(rate, RATE_OPTIONS) };
  });
  return all.length === 0 ? undefined : jsonText("limit", all);
}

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
