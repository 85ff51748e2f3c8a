/**
 * Checks the options of jobs, runs and tasks against their rows in the SDK's option table (`option-table.ts`): ranges, lengths, and
 * options that exclude each other. Functions return the first problem instead of throwing.
 */
import type { Option, OptionTable } from "@baton/sdk/internal";

import { isJsonObject } from "../../../base/json/exact-json.ts";
import { NAME_CHARACTERS_MAX, TAG_CHARACTERS_MAX } from "../../../base/limits.ts";
import {
  problemAt,
  checkName,
  checkText,
  isPlain,
  show,
  type SpecProblem,
} from "../../../base/names.ts";
import { rangeText, type IntegerRange } from "../../../base/option-text.ts";

/**
 * The latest instant that an option may name. It is fixed, because a bound relative to the present would depend on this process's clock,
 * and only the database's clock decides about time.
 */
const INSTANT_MS_MAX = Date.UTC(2200, 0, 1);

/** The first problem of the values that a table names, or undefined. The API that read them has checked their types. */
export function checkOptions(
  table: OptionTable,
  values: unknown,
  path = "",
): SpecProblem | undefined {
  if (!isJsonObject(values)) return undefined;
  // Loops over the values, not the table: most jobs set no option.
  for (const name in values) {
    const value = values[name];
    const option = value === undefined ? undefined : table[name];
    if (option === undefined) continue;
    const problem = checkAmong(values, option, path + name, value);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** Checks one value together with the options beside it, which can exclude it or set its minimum. */
function checkAmong(
  others: object,
  option: Option,
  field: string,
  value: unknown,
): SpecProblem | undefined {
  const { excludes, atLeast } = option;
  const rival = excludes?.find((name) => Reflect.get(others, name) !== undefined);
  if (rival !== undefined) return problemAt(field, `and ${rival} are mutually exclusive, got both`);
  // `atLeast` names the option whose value is this one's minimum.
  const bound = atLeast && { min: Number(Reflect.get(others, atLeast)) };
  return checkOption(bound ? { ...option, ...bound } : option, field, value);
}

/** The problem of one value, or undefined. */
export function checkOption(
  option: Option,
  field: string,
  value: unknown,
): SpecProblem | undefined {
  switch (option.kind) {
    case "integer":
    case "duration":
      return checkInteger(field, Number(value), option);
    case "key":
      return checkPlain(field, String(value), option.max);
    case "text":
      return value === ""
        ? problemAt(field, "must not be empty")
        : checkText(field, String(value), option.max);
    case "name":
      return checkName(field, String(value));
    case "instant":
      return checkInstant(field, new Date(Number(value)));
    case "tags":
      return checkTagList(field, Object.values(value ?? []), option.max);
    case "labels":
      return checkLabels(field, Object.entries(value ?? {}), option.max);
    case "boolean":
      return typeof value === "boolean"
        ? undefined
        : problemAt(field, `must be true or false, got ${show(String(value))}`);
    case "choice":
      return option.choices.includes(String(value))
        ? undefined
        : problemAt(
            field,
            `must be one of ${option.choices.join(", ")}, got ${show(String(value))}`,
          );
    case "group":
      return checkOptions(option.fields, value, `${field}.`);
  }
}

export function checkInteger(
  field: string,
  value: number,
  range: IntegerRange,
): SpecProblem | undefined {
  if (Number.isInteger(value) && value >= range.min && value <= range.max) return undefined;
  return problemAt(field, `must be ${rangeText(range)}, got ${show(value)}`);
}

export function checkTag(field: string, tag: string): SpecProblem | undefined {
  const problem = checkPlain("a tag", tag, TAG_CHARACTERS_MAX);
  return problem && { ...problem, field };
}

function checkTagList(
  field: string,
  tags: readonly string[],
  max: number,
): SpecProblem | undefined {
  if (tags.length > max)
    return { field, message: `at most ${max} tags are kept, got ${tags.length}` };
  return tags.map((tag) => checkTag(field, tag)).find(Boolean);
}

function checkPlain(field: string, text: string, max: number): SpecProblem | undefined {
  if (text.length > 0 && text.length <= max && isPlain(text)) return undefined;
  return problemAt(
    field,
    `must be 1 to ${max} characters without control characters, got ${show(text)}`,
  );
}

function checkInstant(field: string, instant: Date): SpecProblem | undefined {
  if (instant.getTime() >= 0 && instant.getTime() <= INSTANT_MS_MAX) return undefined;
  return problemAt(
    field,
    `must be an instant from 1970 to 2200, got ${instant.toJSON() ?? "none"}`,
  );
}

function checkLabels(
  field: string,
  labels: [string, unknown][],
  max: number,
): SpecProblem | undefined {
  if (labels.length > max)
    return problemAt(field, `must have at most ${max} labels, got ${labels.length}`);
  const bad = labels
    .flat()
    .map(String)
    .find((text) => checkPlain(field, text, NAME_CHARACTERS_MAX));
  const rule = `must have names and values of 1 to ${NAME_CHARACTERS_MAX} plain characters`;
  return bad === undefined ? undefined : problemAt(field, `${rule}, got ${show(bad)}`);
}
