/**
 * Finds out whether the steps of a graph depend on a part of its input validator that the server cannot run. They do not if a task with the
 * same validator checks the input first, and no other step reads a value that the validator may change.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { isObject, memberAt } from "../base/member-at.ts";
import { isDeepStrictEqual } from "../base/runtime.ts";
import { jsonSchemaOf } from "../base/schema.ts";
import type { StepDefinition, StepDefinitions, WorkflowDefinition } from "./workflow-definition.ts";

/** The parts of a reference: `["items", "0", "id"]`. */
type Path = readonly string[];

interface ValidatorUse {
  /** The input paths whose values the graph reads as they were sent, without a task that validates them. */
  readonly inputReads: readonly Path[];
  /** Whether a start that has not run the validator could give a step a wrong or unchecked value. */
  readonly needsValidator: boolean;
}

/** @param validating the names of the graph's tasks that have the same validator */
export function validatorUse(
  definition: WorkflowDefinition,
  validator: StandardSchemaV1,
  validating: ReadonlySet<string>,
): ValidatorUse {
  const { inputSchema, description: _, steps, finally: last = {}, ...settings } = definition;
  const checked = new Set<string>();
  const inputReads = inputPaths(referencesIn(settings));
  const uncheckedReads: Path[] = [];
  const visit = (block: StepDefinitions, isBlockChecked: boolean): void => {
    for (const [name, step] of Object.entries(block)) {
      const { steps: inner = {}, cases = {}, compensate = {}, ...own } = step;
      const isChecked =
        isBlockChecked ||
        (validating.has(own.task ?? "") && alwaysGetsInput(own, inputSchema)) ||
        waitsFor(own, checked);
      if (isChecked) checked.add(name);
      const reads = [own, compensate].flatMap((action) => readsOf(action, validating));
      inputReads.push(...reads);
      if (!isChecked) uncheckedReads.push(...reads);
      for (const nested of [inner, ...Object.values(cases)]) visit(nested, isChecked);
    }
  };
  visit(steps, false);
  const isGuarded = checked.size > 0 && uncheckedReads.length === 0;
  // `finally` steps run even after the validator has refused the input. No task can guard them, so only their reads are collected.
  visit(last, true);

  // The stored schema is missing if JSON Schema cannot express the validator's types, and it lacks the defaults that are computed.
  const converted = jsonSchemaOf(validator);
  const isSchemaWhole =
    converted !== undefined && isDeepStrictEqual(converted, jsonSchemaOf(validator));
  const changing = isSchemaWhole ? TRANSFORMS : [...TRANSFORMS, "default", "prefault", "coerce"];
  const readsChanged = inputReads.some((path) =>
    "_zod" in validator ? mayChange(validator, path, changing) : !isSchemaWhole,
  );
  const checksMore = !isSchemaWhole || hasKind(validator, [...TRANSFORMS, "custom"]);
  return { inputReads, needsValidator: readsChanged || (checksMore && !isGuarded) };
}

/** Whether a step gets the whole input in every run, and stops the steps after it if it fails. */
function alwaysGetsInput(step: StepDefinition, inputSchema: unknown): boolean {
  if ((step.if ?? step.when ?? step.each) !== undefined || step.optional === true) return false;
  const fields = Object.keys(memberAt(inputSchema, "properties") ?? {});
  const isPassed = (field: string) => memberAt(step.input, field) === `\${input.${field}}`;
  return step.input === "${input}" || (fields.length > 0 && fields.every(isPassed));
}

/** Whether a step starts only after one of these steps. */
function waitsFor(step: StepDefinition, names: ReadonlySet<string>): boolean {
  const needs = [step.needs ?? []].flat();
  if (step.needsAny === true) return needs.every((name) => names.has(name));
  return [...needs, ...referencesIn(step).map(([name = ""]) => name)].some((name) =>
    names.has(name),
  );
}

/** The input paths that a step or a compensation reads. Scripts and jq filters are skipped: their `input` is that of the step. */
function readsOf(action: StepDefinition, validating: ReadonlySet<string>): Path[] {
  const { script: _script, jq: _jq, input, ...others } = action;
  return inputPaths(referencesIn([others, validating.has(action.task ?? "") ? null : input]));
}

function inputPaths(references: readonly Path[]): Path[] {
  return references.filter(([name]) => name === "input").map((path) => path.slice(1));
}

const TEMPLATE = /(?<!\$)\$\{(?:"(?:[^"\\]|\\.)*"|[^}])*\}/g;
/** Matches a quoted string or a path. A path is cut off before a quoted key, and so counts as a read of the whole object. */
const QUOTED_OR_PATH =
  /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|(?<![\w.-])([A-Za-z_][\w-]*(?:\.[\w-]+|\[\d+\])*)/g;

/** The references in the templates and conditions of a part of a definition. */
function referencesIn(value: unknown, field = ""): Path[] {
  if (isObject(value))
    return Object.entries(value).flatMap(([key, member]) => referencesIn(member, key));
  if (typeof value !== "string") return [];
  const isCondition = field === "if" || field === "while";
  const expressions = isCondition ? value : (value.match(TEMPLATE)?.join(" ") ?? "");
  return [...expressions.matchAll(QUOTED_OR_PATH)].flatMap(([, path]) =>
    path === undefined ? [] : [path.split(/[.[\]]/).filter((part) => part !== "")],
  );
}

/** The kinds of zod's schemas and checks that can change a value. */
const TRANSFORMS = ["overwrite", "transform", "pipe", "catch"];

/** Whether a zod schema has one of these kinds at a path, at a parent of the path, or below it. */
function mayChange(schema: unknown, path: Path, kinds: readonly unknown[]): boolean {
  const part = (...keys: string[]): unknown => memberAt(schema, "_zod", "def", ...keys);
  const [key, ...rest] = path;
  if (kinds.includes(part("type")) || hasKind(part("checks"), kinds)) return true;
  if (key === undefined) return hasKind(schema, kinds);
  if (part("type") === "object")
    return mayChange(part("shape", key) ?? part("catchall"), rest, kinds);
  if (part("type") === "array") return key !== "length" && mayChange(part("element"), rest, kinds);
  const inner = part("innerType");
  return inner === undefined ? hasKind(schema, kinds) : mayChange(inner, path, kinds);
}

/** Whether a zod schema has a part of one of these kinds. */
function hasKind(part: unknown, kinds: readonly unknown[], seen = new Set<unknown>()): boolean {
  // A lazy schema may make new parts without end.
  if (!isObject(part) || seen.has(part) || seen.size > PARTS_MAX) return false;
  seen.add(part);
  const { _zod: zod } = part;
  if (!isObject(zod) || !isObject(zod["def"])) {
    return Object.values(part).some((member) => hasKind(member, kinds, seen));
  }
  const { type, check, coerce, defaultValue: _, ...members } = zod["def"];
  if ([type, check, coerce === true && "coerce"].some((kind) => kinds.includes(kind))) return true;
  return hasKind(type === "lazy" ? zod["innerType"] : members, kinds, seen);
}

const PARTS_MAX = 2_000;
