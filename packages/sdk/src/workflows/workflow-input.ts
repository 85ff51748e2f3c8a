/** Runs the validator of a workflow's input in the process that starts a run. The server has only its JSON Schema. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { isObject, memberAt } from "../base/member-at.ts";
import { isDeepStrictEqual } from "../base/runtime.ts";
import { invalidInput, jsonSchemaOf, validate, type Validation } from "../base/schema.ts";
import { integerProblem, readValue } from "../values/large-integers.ts";
import { WORKFLOW, type Workflow } from "./typed-workflow.ts";

/** How to write a graph that does not depend on where its validator runs. */
export const VALIDATE_IN_TASK =
  "Give the input to a first task that has the same validator, and let the other steps read that task's output";

/** The JSON Schema of a validator, without computed defaults. These are found by converting the validator twice and comparing. */
export function stableSchemaOf(validator: StandardSchemaV1): unknown {
  return commonPart(jsonSchemaOf(validator), jsonSchemaOf(validator));
}

/**
 * The input of a run as JSON text, normalised by the validator, as by `trim()`. Steps may pass it to tasks with the same validator,
 * so a transform is applied only when a second application changes nothing.
 * The worker of a durable function runs the validator itself, so that input stays as it is.
 *
 * @throws BatonError invalid_input: the validator refuses the input, or a step would read another value than the validator gives
 */
export async function validatedInput(workflow: Workflow, input: string): Promise<string> {
  const { name, inputSchema, needsValidator = false } = workflow;
  const { schema: validator, function: code, inputReads = [] } = workflow[WORKFLOW];
  if (validator === undefined) return input;
  const functionTask = code?.task;
  const { largeIntegers } = functionTask ?? {};
  const problem =
    functionTask && integerProblem("input", input, { largeIntegers, owner: "the function" });
  if (problem !== undefined) throw new BatonError("invalid_input", problem, { task: name });
  const check = async (json: string): Promise<Validation> => {
    const exact = await validate(validator, readValue(json, largeIntegers));
    // The steps of a graph get all digits of a large integer. So the validator may check the rounded number, as the JSON Schema does.
    const mayRound = exact.kind === "invalid" && functionTask === undefined;
    return mayRound ? validate(validator, readValue(json, "round")) : exact;
  };
  const first = await check(input);
  if (first.kind === "invalid") throw invalidInput(name, first);
  if (functionTask !== undefined) return input;
  const normalised = withChanges(input, first.value);
  if (normalised === input && !needsValidator) return input;
  const second = normalised === input ? first : await check(normalised);
  const isStable = second.kind === "valid" && withChanges(normalised, second.value) === normalised;
  const sent = isStable ? normalised : input;
  const [sentValue, wanted] = [readValue(sent), readValue(normalised)];
  const missed = inputReads.find((path) => {
    const value = memberAt(sentValue, ...path);
    if (value !== undefined) return !isDeepStrictEqual(value, memberAt(wanted, ...path));
    return memberAt(first.value, ...path) !== undefined && !mayHaveDefault(inputSchema, path);
  });
  if (missed === undefined) return sent;
  const field = ["input", ...missed].join(".");
  throw new BatonError(
    "invalid_input",
    `workflow "${name}" reads ${field}, and would not get the value that its validator computes. ${VALIDATE_IN_TASK}`,
    { task: name, field },
  );
}

/** Whether the server may fill in a default at this path, or at a parent of it. */
function mayHaveDefault(schema: unknown, [key, ...rest]: readonly string[]): boolean {
  if (!isObject(schema)) return false;
  if ("default" in schema || "$ref" in schema) return true;
  if (key === undefined) return false;
  return mayHaveDefault(memberAt(schema, "properties", key) ?? schema["items"], rest);
}

/** The input with the values that the validator changed. Unknown fields stay, and the server adds the defaults. */
function withChanges(input: string, output: unknown): string {
  const merge = (given: unknown, made: unknown): unknown => {
    if (made === undefined || typeof made === "bigint") return given;
    // The validator may have computed its value from the rounded integer.
    if (typeof given === "bigint" && made !== String(given)) return given;
    if (!isObject(given) || !isObject(made)) return made;
    if (Array.isArray(given)) {
      return Array.isArray(made) ? made.map((item, index) => merge(given[index], item)) : made;
    }
    return Object.fromEntries(
      Object.entries(given).map(([key, value]) => [
        key,
        Object.hasOwn(made, key) ? merge(value, made[key]) : value,
      ]),
    );
  };
  const given = readValue(input);
  const merged = merge(given, output);
  // If nothing changed, the original text is returned, so that its numbers keep all their digits.
  return isDeepStrictEqual(merged, given) ? input : jsonText("input", merged);
}

/** Compares two conversions of one validator, and returns the schema without the defaults that differ between them. */
function commonPart(first: unknown, second: unknown): unknown {
  if (!isObject(first) || !isObject(second)) return first;
  if (Array.isArray(first)) return first.map((item, index) => commonPart(item, second[index]));
  return Object.fromEntries(
    Object.entries(first)
      .filter(([key, value]) => key !== "default" || isDeepStrictEqual(value, second[key]))
      .map(([key, value]) => [key, commonPart(value, second[key])]),
  );
}
