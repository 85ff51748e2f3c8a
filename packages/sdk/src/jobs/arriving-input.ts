import { BatonError } from "../base/errors.ts";
import { withReferences } from "../base/secret.ts";
import { integerProblem, readValue } from "../values/large-integers.ts";
import type { Task } from "./task.ts";

/**
 * An input as the task's worker will read it, for the validator in a client. A `Date`, for instance, arrives as a string.
 *
 * @throws BatonError invalid_input: the worker would refuse a large integer
 */
export function arrivingInput(
  { name, largeIntegers }: Task,
  json: string,
  details: Readonly<Record<string, unknown>> = {},
): unknown {
  const problem = integerProblem("input", json, { largeIntegers, owner: "the task" });
  if (problem === undefined) return readValue(withReferences(json, true), largeIntegers);
  throw new BatonError("invalid_input", problem, { ...details, task: name });
}
