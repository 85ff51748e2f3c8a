/** Reads a value from outside with a zod schema, and turns all of zod's issues into problems in Baton's wording. */
import { issueText } from "@baton/sdk/internal";
import { withMilliseconds } from "@baton/sdk/time";
import { z } from "zod";

import { isJsonObject, isNested, rounded } from "../json/exact-json.ts";
import { problemAt, show, type SpecProblem } from "../names.ts";
import { nearestName } from "../nearest-name.ts";

export interface Shaped<Value> {
  /** Undefined if there are problems. */
  readonly value: Value | undefined;
  /**
   * What could be read, to find problems of meaning at once. At any depth, a refused field is undefined even if it is required,
   * and a refused item is a hole. Only for the schemas of shapes.ts.
   */
  readonly readable: Partial<Value>;
  readonly problems: readonly SpecProblem[];
}

interface ReadOptions {
  /** Where the value stands in its request. Default: fields have no prefix. */
  readonly path?: string;
  /** For values that are sent on as protobuf, where an empty list is absent. */
  readonly allowsEmptyLists?: boolean;
}

/** Lets a refinement run after other issues. */
export const ALWAYS = { when: (): boolean => true };

/** Number of unknown fields for which a name is suggested: each is compared with all known ones. */
const GUESSES_MAX = 100;

/** The value as a schema reads it, or everything that is wrong with it. */
export function readShape<Value extends object>(
  schema: z.ZodType<Value>,
  given: unknown,
  { path = "", allowsEmptyLists = false }: ReadOptions = {},
): Shaped<Value> {
  const { data } = schema.safeParse(given);
  if (data !== undefined) return { value: data, readable: data, problems: [] };
  // zod returns no value when a parse fails. So the value is parsed again, with a refinement that captures what could be read.
  const seen: Value[] = [];
  const { error } = schema
    .superRefine((value) => void seen.push(value), ALWAYS)
    .safeParse(given, { reportInput: true, error: defaultMessage });
  const read = seen.find((value) => isJsonObject(value));
  const issues = (error?.issues ?? []).filter((issue) => !(allowsEmptyLists && isEmptyList(issue)));
  return {
    value: issues.length === 0 ? read : undefined,
    readable: read ?? {},
    problems: problemsOf(issues, path),
  };
}

/** Example: `must be text, got 5`. The content of objects and lists is not quoted, because it may hold a secret. */
export function mustBe(expected: string, value: unknown): string {
  return `must be ${expected}, got ${shown(value)}`;
}

/** Whether an issue is that of a `list` without items. */
export function isEmptyList(issue: z.core.$ZodIssue | z.core.$ZodRawIssue): boolean {
  return issue.code === "custom" && issue.params?.["isEmptyList"] === true;
}

function shown(value: unknown): string {
  if (typeof value === "string" || typeof value === "number") return show(value);
  if (isNested(value) && Object.keys(value).length > 0)
    return Array.isArray(value) ? "a list" : "an object";
  return JSON.stringify(value) ?? "nothing";
}

/** Words an issue whose schema has no message. For unknown fields it lists the known ones, which `problemsOf` splits again. */
function defaultMessage(issue: z.core.$ZodRawIssue): string {
  if (issue.code === "unrecognized_keys" && issue.inst instanceof z.ZodObject)
    return Object.keys(issue.inst.shape).join(", ");
  const unnamed = { ...issue, path: [], message: "is invalid" };
  return issueText(unnamed, issue.input, "").replace(/^:? /, "");
}

/** Unknown fields come first. A field that one of them was meant to be is not reported as missing too. */
function problemsOf(issues: readonly z.core.$ZodIssue[], root: string): readonly SpecProblem[] {
  const problems: SpecProblem[] = [];
  const meant = new Set<string>();
  for (const issue of issues.filter((one) => one.code === "unrecognized_keys")) {
    const around = issue.path.reduce(within, root);
    const names = issue.message.split(", ");
    const durations = new Map<string, string>();
    const given = Object.entries(issue.input ?? {}).map(
      ([key, one]) => [key, rounded(one)] as const,
    );
    withMilliseconds(Object.fromEntries(given), names, (one) =>
      durations.set(one.field, one.problem),
    );
    for (const key of issue.keys) {
      const guess = problems.length < GUESSES_MAX ? nearestName(key, names) : undefined;
      const name = durations.has(key) ? `${key}Ms` : guess;
      if (name !== undefined) meant.add(within(around, name));
      const help = name === undefined ? `fields are ${issue.message}` : `did you mean ${name}?`;
      const problem = durations.get(key) ?? `is not a known field: ${help}`;
      problems.push(problemAt(within(around, key), problem));
    }
  }
  for (const issue of issues.filter((one) => one.code !== "unrecognized_keys")) {
    const field = issue.path.reduce(within, root);
    const missing: unknown = issue.code === "custom" && issue.params?.["missing"];
    const isMisspelt = Array.isArray(missing)
      ? missing.some((name) => meant.has(within(field, String(name))))
      : issue.input === undefined && meant.has(field);
    if (!isMisspelt) problems.push(problemAt(field, issue.message));
  }
  return problems;
}

function within(field: string, key: PropertyKey): string {
  if (typeof key === "number") return `${field}[${key}]`;
  return field === "" ? String(key) : `${field}.${String(key)}`;
}
