/**
 * The limits of a step as its worker sends them, and the records that answer its request for permits.
 *
 * They come from the options `limit` and `limits` of a step whose code runs in the function's worker. The call of a task is limited like
 * any other job, and does not come here.
 */
import { z } from "zod";

import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { checkText } from "../../../base/names.ts";
import { checkTaskLimits, hasPermits } from "../../../engine/limits/domain/job-limit.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import type { CheckedRecord, StepLimit } from "./checked-record.ts";

const LIMITS = z.array(
  z.strictObject({
    name: z.string().optional(),
    key: z.string().optional(),
    count: z.number().optional(),
    permits: z.number().optional(),
    rate: z
      .strictObject({
        count: z.number(),
        perMs: z.number(),
        burst: z.number().optional(),
        isWindowed: z.boolean().optional(),
      })
      .optional(),
    breaker: z
      .strictObject({
        failures: z.number(),
        probeMs: z.number(),
        probeMaxMs: z.number(),
        giveUpMs: z.number(),
      })
      .partial()
      .optional(),
    maxAttempts: z.number().optional(),
  }),
);

/** Bounds the text that names a step's limits, because a run's state has it for each of up to 1,000 waits. */
const SHOWN_CHARACTERS_MAX = 200;

/** @throws StepProblem invalid_argument */
export function readStepLimits(given: unknown): readonly StepLimit[] {
  const read = LIMITS.safeParse(given);
  if (!read.success) {
    const [issue] = read.error.issues;
    const field = ["limit", ...(issue?.path.slice(1) ?? [])].join(".");
    throw new StepProblem("invalid_argument", `${field}: ${issue?.message}`);
  }
  const limits = read.data;
  if (limits.some(({ count, rate, breaker }) => !hasPermits({ count, rate, breaker })))
    throw new StepProblem("invalid_argument", "limit needs a count, a rate or a breaker, got none");
  const problem =
    checkTaskLimits(
      limits.map(({ name = "limit", count, rate, breaker, permits = 1 }) => {
        return { name, count, rate, breaker, permits: String(permits) };
      }),
    ) ?? limits.map(({ key = "" }) => checkText("key", key, KEY_CHARACTERS_MAX)).find(Boolean);
  if (problem !== undefined) throw new StepProblem("invalid_argument", `limit: ${problem.message}`);
  return limits;
}

/** The identity of a limit's key within a namespace. */
export function keyOf({ name, key }: StepLimit): string {
  return JSON.stringify([name, key]);
}

export type Grant = Pick<CheckedRecord["record"], "excusedWaitMs">;

/**
 * The record that is appended for a request for permits. If they are granted, the step is recorded as running in the same commit, and its
 * worker must start it. Otherwise the step waits, and `waitsFor` names its limits.
 */
export function answerTo(
  { record, limits = [], returned, warning }: CheckedRecord,
  grant: Grant | undefined,
): CheckedRecord {
  const attempts = (record.attempts ?? 0) + 1;
  if (grant !== undefined)
    return { record: { ...record, ...grant, state: "running", attempts }, returned, warning };
  const names = limits.map(
    ({ name = "limit", key }) => `the limit "${name}"${key === undefined ? "" : ` for "${key}"`}`,
  );
  const waitsFor = names.join(" and ").slice(0, SHOWN_CHARACTERS_MAX).toWellFormed();
  return { record, request: { waitsFor }, returned, warning };
}
