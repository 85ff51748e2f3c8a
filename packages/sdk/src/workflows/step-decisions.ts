/** What an operator decides about steps in a retry. */
import { refuse } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type * as wire from "../gen/baton/v1/workflow.ts";
import { ANSWERS, FACTS } from "../portable/retry-dangers.ts";
import type { Services } from "../transport/services.ts";

export interface RetryDecision {
  /** The step's name, as `planRetry` gives it. A name that ends with `*` matches all undecided steps with that prefix. */
  readonly step: string;
  /**
   * Either a fact about the step's effect, or an instruction.
   *
   * - `happened`: the effect stands, so the step does not run.
   * - `never_happened`: the step runs under its old idempotency key.
   * - `reversed`: the effect was taken back, so the step runs under a new key.
   * - `again`: the step runs, even if that repeats its effect.
   * - `keep`: the step does not run, and the run reuses its result without asking again.
   * - `not_happened` leaves open whether the effect never happened or was reversed. Prefer one of those.
   */
  readonly answer: "happened" | "never_happened" | "reversed" | "again" | "keep" | "not_happened";
  /** If a step in doubt did have its effect: the result that it returns. Its compensation gets this result too. */
  readonly result?: unknown;
}

export interface RedriveOptions {
  /** The `repairCount` of a plan. The call is refused if the run has accepted another repair since, so a repeated call cannot apply twice. */
  readonly repairCount?: number | undefined;
}

export interface RetryOptions extends RedriveOptions {
  /**
   * Decisions about steps whose effects the retry could repeat or lose. If one is missing, the retry is refused: see
   * docs/troubleshooting.md#retry.
   */
  readonly decisions?: readonly RetryDecision[] | undefined;
  /** The `questionsId` of a plan. The call is refused if the run has other questions. */
  readonly questionsId?: string | undefined;
}

export interface DismissOptions {
  /** What happened to the step's effect. Without an answer, a later repair asks about the step. */
  readonly answer?: "happened" | "never_happened" | "reversed" | undefined;
}

/** The largest number of the wire's `int32`. */
const REPAIR_COUNT_MAX = 2 ** 31 - 1;

/** @throws BatonError invalid_argument */
function repairCountOf(options: RedriveOptions | undefined): number | undefined {
  const count = options?.repairCount;
  if (count !== undefined && !(Number.isInteger(count) && count >= 0 && count <= REPAIR_COUNT_MAX))
    refuse(`repairCount must be the repairCount of a plan, got ${shown(count)}`);
  return count;
}

/** What a redrive asks the job's run to check. @throws BatonError invalid_argument */
export function toRedriveChecks(
  options: RedriveOptions | undefined,
): Omit<wire.PlanRedriveRequest, "jobId"> {
  // `ids.map(client.redrive)` passes an index.
  if (typeof options === "object" && options !== null) checkOptionNames(options, ["repairCount"]);
  return { repairCount: repairCountOf(options) };
}

/** @throws BatonError invalid_argument */
export function factOf(options: DismissOptions = {}): string | undefined {
  checkOptionNames(options, ["answer"]);
  const { answer } = options;
  if (answer !== undefined && !FACTS.includes(answer))
    refuse(`answer must be one of ${FACTS.join(", ")}, got ${shown(answer)}`);
  return answer;
}

/** The fields that the requests of all repairs have. @throws BatonError invalid_argument */
export async function toWireAnswers(
  services: Pick<Services, "values">,
  options: RetryOptions | undefined,
): Promise<Omit<wire.RetryRunRequest, "runId">> {
  const decisions = await toWireDecisions(services, options);
  const questionsId = options?.questionsId;
  if (questionsId !== undefined && typeof questionsId !== "string")
    refuse(`questionsId must be the questionsId of a plan, got ${shown(questionsId)}`);
  return { decisions, repairCount: repairCountOf(options), questionsId };
}

/** Converts decisions to their wire form, and seals their results like any other payload. @throws BatonError invalid_argument */
async function toWireDecisions(
  { values }: Pick<Services, "values">,
  options: RetryOptions = {},
): Promise<wire.RetryDecisions> {
  // `ids.map(runs.retry)` passes an index.
  if (typeof options !== "object") return { items: [] };
  checkOptionNames(options, ["decisions", "repairCount", "questionsId"]);
  const { decisions = [] } = options;
  if (!Array.isArray(decisions)) refuse(`decisions must be a list, got ${shown(decisions)}`);
  const items = await Promise.all(
    decisions.map(async (one: RetryDecision) => {
      checkOptionNames(one, ["step", "answer", "result"]);
      const { step, answer, result } = one;
      if (typeof step !== "string" || !ANSWERS.includes(answer))
        refuse(
          `a decision needs a step and an answer (${ANSWERS.join(", ")}), got ${shown({ step, answer })}`,
        );
      if (result === undefined) return { step, answer, result: "" };
      const [sealed] = await values.send([{ payload: jsonText("result", result) }], (all) =>
        Promise.resolve(all),
      );
      return { step, answer, result: sealed?.payload ?? "" };
    }),
  );
  return { items };
}
