/** A row of an option table in words, for OpenAPI, editors, help and the reference. */
import type { Option } from "@baton/sdk/internal";

import { NAME_CHARACTERS_MAX, TAG_CHARACTERS_MAX } from "./limits.ts";

/** Its meaning, values and default. */
export function optionText(option: Option): string {
  const values = valuesText(option);
  const fallback = defaultText(option);
  const sentences = [
    meaningText(option),
    values && `Takes ${values}.`,
    fallback && `Default: ${fallback}.`,
  ];
  return sentences.filter(Boolean).join(" ");
}

export function meaningText({ about, excludes }: Option): string {
  return excludes === undefined ? about : `${about} Not together with ${alternatives(excludes)}.`;
}

/** Undefined for a group. */
export function valuesText(option: Option): string | undefined {
  switch (option.kind) {
    case "integer":
      return `${option.min} to ${option.max}`;
    case "duration":
      return `${option.atLeast ?? `${option.min} ms`} to ${roundDuration(option.max)}`;
    case "key":
    case "text":
      return `1 to ${option.max} characters`;
    case "name":
      return `1 to ${NAME_CHARACTERS_MAX} letters, digits or _ - . : /`;
    case "instant":
      return "a time with an offset, such as 2026-11-22T14:00:00Z";
    case "tags":
      return `up to ${option.max} tags of 1 to ${TAG_CHARACTERS_MAX} characters`;
    case "labels":
      return `up to ${option.max} labels`;
    case "boolean":
      return "true or false";
    case "choice":
      return alternatives(option.choices);
    case "group":
      return undefined;
  }
}

export function defaultText({ kind, default: value }: Option): string | undefined {
  return kind === "duration" && value ? roundDuration(Number(value)) : value?.toString();
}

export interface IntegerRange {
  readonly kind?: "integer" | "duration";
  readonly min: number;
  readonly max: number;
}

/** Continues "must be". */
export function rangeText({ kind, min, max }: IntegerRange): string {
  const range = `a whole number from ${min} to ${max}`;
  return kind === "duration" ? `${range} (${roundDuration(max)})` : range;
}

function alternatives(words: readonly string[]): string {
  return words.join(", ").replace(/, (?!.*,)/, " or ");
}

const UNITS = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 });

function roundDuration(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, size]) => ms % size === 0) ?? ["ms", 1];
  return `${ms / unitMs} ${unit}`;
}
