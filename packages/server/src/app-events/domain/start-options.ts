/** The options that a subscription gives to its jobs or runs. Keys, tags and `runAt` can be templates. */
import {
  JOB_OPTIONS,
  START_OPTIONS,
  type Option,
  type OptionTable,
  type OptionValues,
} from "@baton/sdk/internal";
import { readInstant } from "@baton/sdk/time";

import { AppError } from "../../base/errors.ts";
import type { ExpressionContext } from "../../base/expression/evaluate-expression.ts";
import { checkKey, fillKey } from "../../base/expression/trigger.ts";
import { isJsonObject, readJson } from "../../base/json/exact-json.ts";
import { checkJsonText } from "../../base/json/json-text.ts";
import { problemAt, show, type SpecProblem } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import { readShape } from "../../base/shape/read-shape.ts";
import { fields } from "../../base/shape/shapes.ts";
import { checkOptions } from "../../engine/jobs/domain/check-options.ts";
import { optionShapes } from "../../engine/jobs/domain/option-shapes.ts";
import { EVENT_NAMES } from "../../workflows/definitions/domain/event-rules.ts";
import type { SubscriptionSpec } from "./app-event.ts";

/** So that a list of subscriptions fits into one message. */
const OPTIONS_BYTES_MAX = 4 * 1024;
/** Fits every option that can be a template. */
const SAMPLE = "2000-01-01T00:00:00Z";

type Fill = (field: string, template: string) => string;

export function checkStartOptions({ task, options }: SubscriptionSpec): SpecProblem | undefined {
  if (options === undefined) return undefined;
  const json = checkJsonText(options, { bytesMax: OPTIONS_BYTES_MAX });
  if (json.kind === "invalid") return problemAt("options", `must be valid JSON: ${json.message}`);
  const table: OptionTable = START_OPTIONS[task === undefined ? "workflow" : "task"];
  const given = readJson(options);
  const [problem] = readShape(fields(optionShapes(table)), given, {
    path: "options",
    allowsEmptyLists: true,
  }).problems;
  if (problem !== undefined) return problem;
  const sample: Fill = (field, template) => {
    refuse(checkKey(field, template, EVENT_NAMES));
    return SAMPLE;
  };
  try {
    return checkOptions(table, filled(table, given, sample));
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    return { field: "options", message: error.message };
  }
}

/** @param options JSON text that {@link checkStartOptions} has passed @throws AppError invalid_argument */
export function fillStartOptions<Table extends OptionTable>(
  table: Table,
  options: string | undefined,
  values: ExpressionContext,
): OptionValues<Table>;
export function fillStartOptions(
  table: OptionTable,
  options: string | undefined,
  values: ExpressionContext,
): object {
  if (options === undefined) return {};
  return filled(table, readJson(options), (field, template) => fillKey(field, template, values));
}

/** Writes the default scope of a job's unique key into a new subscription, because {@link jobOptionsOf} reads an absent one otherwise. */
export function withUniqueScope(spec: SubscriptionSpec): SubscriptionSpec {
  if (spec.task === undefined || !spec.options?.includes("uniqueKey")) return spec;
  const given = checkStartOptions(spec) === undefined ? readJson(spec.options) : undefined;
  if (!isJsonObject(given) || !given["uniqueKey"] || given["uniqueScope"]) return spec;
  const uniqueScope = JOB_OPTIONS.uniqueScope.default;
  return { ...spec, options: JSON.stringify({ ...given, uniqueScope }) };
}

/** The options of the job that a stored subscription starts. @throws AppError invalid_argument */
export function jobOptionsOf(
  options: string | undefined,
  values: ExpressionContext,
): OptionValues<typeof START_OPTIONS.task> {
  const own = fillStartOptions(START_OPTIONS.task, options, values);
  // Reads subscriptions that were stored up to release 0.5, in which a unique key without a scope is shared by all tasks.
  return own.uniqueKey === undefined ? own : { uniqueScope: "namespace", ...own };
}

export function isDebounced({ options = "{}" }: SubscriptionSpec): boolean {
  return isJsonObject(Reflect.get(Object(readJson(options)), "debounce"));
}

function filled(table: OptionTable, given: unknown, fill: Fill, path = ""): object {
  const entries = Object.entries(table).flatMap(([name, option]) => {
    const value = isJsonObject(given) ? (given[name] ?? undefined) : undefined;
    if (value === undefined && option.isRequired) refuse(problemAt(path + name, "is required"));
    return value === undefined
      ? []
      : [[name, filledValue(option, value, fill, path + name)] as const];
  });
  return Object.fromEntries(entries);
}

function filledValue(option: Option, value: unknown, fill: Fill, field: string): unknown {
  const textOf = (one: unknown): string =>
    String(one).includes("${") ? fill(field, String(one)) : String(one);
  if (option.kind === "group") return filled(option.fields, value, fill, `${field}.`);
  if (option.kind === "key" || option.kind === "text") return textOf(value);
  if (Array.isArray(value)) return value.map(textOf);
  // A template in any other option is refused. It would not be filled in, so in a label, for example, it would match no worker.
  if (option.kind !== "instant")
    return JSON.stringify(value).includes("${")
      ? refuse(problemAt(field, "cannot be a template"))
      : value;
  const text = textOf(value);
  const instant = readInstant(text);
  if (instant.kind === "instant") return new Date(instant.ms);
  return refuse(problemAt(field, `must be an instant such as ${SAMPLE}, got ${show(text)}`));
}
