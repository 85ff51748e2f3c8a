/** The validator of a workflow's input. The server has only its JSON Schema, so what that cannot express is reported. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { isDeepStrictEqual } from "../base/runtime.ts";
import { invalidInput, jsonSchemaOf, validate, type Validation } from "../base/schema.ts";
import { warn } from "../base/template-check.ts";
import type { Task } from "../jobs/task.ts";
import { integerProblem, readValue } from "../values/large-integers.ts";

const ONLY_HERE =
  "only client.runs.start(workflow, …) runs the validator, not schedules, parent runs or starts by name. " +
  "Use the validator as the input of the first task instead";

/** The JSON Schema that the server checks inputs with. Warns when the validator does more. */
export function inputSchemaOf(workflow: string, validator: StandardSchemaV1): unknown {
  const [first, second] = [jsonSchemaOf(validator), jsonSchemaOf(validator)];
  if (first === undefined) warn(workflow, `its input has no JSON Schema; ${ONLY_HERE}`);
  else if (runsCode(validator, new Set())) {
    warn(workflow, `its input has a refinement or a transform; ${ONLY_HERE}`);
  }
  if (isDeepStrictEqual(first, second)) return first;
  warn(workflow, "its input has a computed default, which is not applied; compute it in a step");
  return commonPart(first, second);
}

/** The JSON Schema of a validator, without computed defaults. */
export function stableSchemaOf(validator: StandardSchemaV1): unknown {
  return commonPart(jsonSchemaOf(validator), jsonSchemaOf(validator));
}

/**
 * The input of a run as JSON text, normalised by the validator, as by `trim()`. Steps may pass it to tasks with the same validator,
 * so a transform is applied only when a second application changes nothing.
 *
 * @param functionTask of a durable function. Its worker runs the validator itself, so the input stays as it is
 * @throws BatonError invalid_input
 */
export async function validatedInput(
  workflow: string,
  validator: StandardSchemaV1,
  input: string,
  functionTask?: Pick<Task, "largeIntegers">,
): Promise<string> {
  const { largeIntegers } = functionTask ?? {};
  const problem =
    functionTask && integerProblem("input", input, { largeIntegers, owner: "the function" });
  if (problem !== undefined) throw new BatonError("invalid_input", problem, { task: workflow });
  const check = async (json: string): Promise<Validation> => {
    const exact = await validate(validator, readValue(json, largeIntegers));
    // The steps of a graph get all digits, so a validator that wants a number may check the rounded one, as the JSON Schema does.
    const mayRound = exact.kind === "invalid" && functionTask === undefined;
    return mayRound ? validate(validator, readValue(json, "round")) : exact;
  };
  const first = await check(input);
  if (first.kind === "invalid") throw invalidInput(workflow, first);
  const normalised = functionTask ? input : withChanges(input, first.value);
  if (normalised === input) return input;
  const second = await check(normalised);
  if (second.kind === "valid" && withChanges(normalised, second.value) === normalised) {
    return normalised;
  }
  // The warning of `inputSchemaOf` says that this call runs the validator.
  if (!warned.has(validator)) {
    warn(workflow, "its steps get the input as it was before the validator's transform");
    warned.add(validator);
  }
  return input;
}

const warned = new WeakSet<StandardSchemaV1>();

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
  // Unchanged text keeps all digits of its numbers.
  return isDeepStrictEqual(merged, given) ? input : jsonText("input", merged);
}

/** The kinds of zod's schemas and checks that run code. */
const CODE_KINDS: readonly unknown[] = ["custom", "overwrite", "transform", "pipe", "catch"];

/** Whether a zod schema does more than its JSON Schema says. Converters of other libraries throw in that case. */
function runsCode(part: unknown, seen: Set<unknown>): boolean {
  // A lazy schema may make new parts without end.
  if (!isObject(part) || seen.has(part) || seen.size > PARTS_MAX) return false;
  seen.add(part);
  const { _zod: zod } = part;
  if (!isObject(zod) || !isObject(zod["def"])) {
    return Object.values(part).some((member) => runsCode(member, seen));
  }
  const { type, check, coerce, defaultValue: _, ...members } = zod["def"];
  if (CODE_KINDS.includes(type) || CODE_KINDS.includes(check) || coerce === true) return true;
  return runsCode(type === "lazy" ? zod["innerType"] : members, seen);
}

const PARTS_MAX = 2_000;

/** A schema without the defaults that differ in another conversion of its validator. */
function commonPart(first: unknown, second: unknown): unknown {
  if (!isObject(first) || !isObject(second)) return first;
  if (Array.isArray(first)) return first.map((item, index) => commonPart(item, second[index]));
  return Object.fromEntries(
    Object.entries(first)
      .filter(([key, value]) => key !== "default" || isDeepStrictEqual(value, second[key]))
      .map(([key, value]) => [key, commonPart(value, second[key])]),
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
