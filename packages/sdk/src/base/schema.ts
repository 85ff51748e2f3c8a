/** Validates inputs with the user's validator: zod, valibot, arktype, or any other that implements Standard Schema v1. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { BatonError } from "./errors.ts";
import { issueText } from "./issue-text.ts";
import { memberAt } from "./member-at.ts";

/** What a validator said. */
export type Validation<Value = unknown> =
  | { readonly kind: "valid"; readonly value: Value }
  | ({ readonly kind: "invalid" } & Refusal);

/** An input that a validator refuses, and why. */
export interface Refusal {
  readonly input: unknown;
  readonly issues: readonly StandardSchemaV1.Issue[];
}

/** One complaint about an input. */
export interface InputIssue {
  /** From the root of the input, e.g. `["items", 3, "name"]`. */
  readonly path: readonly (string | number)[];
  readonly message: string;
}

/** Runs a validator. It returns a promise only if the validator is asynchronous, which saves hot paths an `await`. */
export function validate<Schema extends StandardSchemaV1>(
  schema: Schema,
  value: unknown,
):
  | Validation<StandardSchemaV1.InferOutput<Schema>>
  | Promise<Validation<StandardSchemaV1.InferOutput<Schema>>> {
  const result = schema["~standard"].validate(value);
  if (result instanceof Promise)
    return result.then(async (settled) => {
      const widened = withBigInts(value, settled.issues);
      return widened === undefined ? toValidation(settled, value) : validate(schema, widened);
    });
  const widened = withBigInts(value, result.issues);
  return widened === undefined ? toValidation(result, value) : validate(schema, widened);
}

/**
 * JSON does not tell `5n` from `5`, so `z.bigint()` would refuse every small id.
 *
 * @returns a copy with a `bigint` for each safe integer in whose place the validator has expected one; undefined if there is none
 */
function withBigInts(input: unknown, issues?: readonly StandardSchemaV1.Issue[]): unknown {
  if (issues === undefined) return undefined;
  const paths = issues
    .filter((issue) => memberAt(issue, "expected") === "bigint")
    .map((issue) => ["input", ...toIssue(issue).path.map(String)])
    .filter((path) => Number.isSafeInteger(memberAt({ input }, ...path)));
  if (paths.length === 0) return undefined;
  const copy = structuredClone({ input });
  for (const path of paths) {
    const integer = BigInt(Number(memberAt(copy, ...path)));
    Reflect.set(Object(memberAt(copy, ...path.slice(0, -1))), path.at(-1) ?? "", integer);
  }
  return copy.input;
}

function toValidation<Value>(
  result: StandardSchemaV1.Result<Value>,
  input: unknown,
): Validation<Value> {
  return result.issues === undefined
    ? { kind: "valid", value: result.value }
    : { kind: "invalid", input, issues: result.issues };
}

/** Issues as the error that a caller sees: `invalid_input`, all issues in `details.issues`. */
export function invalidInput(
  task: string,
  { input, issues }: Refusal,
  details: Readonly<Record<string, unknown>> = {},
): BatonError {
  const texts = new Set(issues.slice(0, ISSUES_SHOWN_MAX).map((issue) => issueText(issue, input)));
  const moreCount = issues.length - ISSUES_SHOWN_MAX;
  const more = moreCount > 0 ? `; and ${moreCount} more` : "";
  return new BatonError("invalid_input", `${[...texts].join("; ")}${more}`, {
    ...details,
    task,
    issues: issues.slice(0, ISSUES_KEPT_MAX).map(toIssue),
  });
}

/**
 * The JSON Schema of a validator's input, if it can tell (Standard JSON Schema: zod 4, arktype, valibot through
 * `toStandardJsonSchema`). Undefined when it cannot, for instance because of a transformation.
 */
export function jsonSchemaOf(
  schema: StandardSchemaV1,
): Readonly<Record<string, unknown>> | undefined {
  const properties: object = schema["~standard"];
  if (!("jsonSchema" in properties) || !isConverter(properties.jsonSchema)) return undefined;
  try {
    return properties.jsonSchema.input({ target: "draft-2020-12" });
  } catch {
    // The specification lets a converter throw for what JSON Schema cannot express. The task then works without a schema.
    return undefined;
  }
}

/** Narrows a value to a Standard Schema; arktype's are functions. */
export function isStandardSchema(value: unknown): value is StandardSchemaV1 {
  if (value === null || (typeof value !== "object" && typeof value !== "function")) return false;
  if (!("~standard" in value)) return false;
  const properties = value["~standard"];
  return (
    typeof properties === "object" &&
    properties !== null &&
    "validate" in properties &&
    typeof properties.validate === "function"
  );
}

const ISSUES_SHOWN_MAX = 5;
const ISSUES_KEPT_MAX = 100;

interface Converter {
  readonly input: (options: { readonly target: string }) => Record<string, unknown>;
}

function isConverter(value: unknown): value is Converter {
  return (
    typeof value === "object" &&
    value !== null &&
    "input" in value &&
    typeof value.input === "function"
  );
}

export function toIssue(issue: StandardSchemaV1.Issue): InputIssue {
  const path = (issue.path ?? []).map((part) => {
    const key = typeof part === "object" ? part.key : part;
    return typeof key === "symbol" ? String(key) : key;
  });
  return { path, message: issue.message };
}
