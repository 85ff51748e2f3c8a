/** Values of options, read with a message that says what was expected and what came. */
import {
  DURATION_EXAMPLES,
  durationHint,
  INSTANT_EXAMPLES,
  isCronLike,
  readBound,
  readDuration,
  readInstant,
  readMilliseconds,
  type ReadInstant,
} from "@baton/sdk/time";
import { InvalidArgumentError } from "commander";

import { show } from "../../base/names.ts";
import { memberNamed } from "../../base/json/typed-values.ts";

/** A duration: a whole number of milliseconds, or numbers with units. */
export function parseDuration(text: string): number {
  const ms = readMilliseconds(text);
  if (ms !== undefined) return ms;
  const hint = isCronLike(text)
    ? ", which looks like a cron expression; a job runs once"
    : durationHint(text);
  throw new InvalidArgumentError(
    `Expected milliseconds such as 1500, or a duration such as ${DURATION_EXAMPLES}, got ${show(text)}${hint}.`,
  );
}

/** An instant: RFC 3339 with an offset. */
export function parseInstant(text: string): Date {
  return dateOf(text, readInstant(text));
}

/** An instant of a schedule. The server reads a local time in the schedule's time zone. */
export function parseRuleInstant(text: string): Date | string {
  const read = readInstant(text);
  return read.kind === "local" || read.kind === "date" ? text : dateOf(text, read);
}

/** An instant, a date, or an age: `15m` is a quarter of an hour ago. */
export function parseInstantOrAge(text: string): Date {
  return dateOf(text, readBound(text, Date.now()));
}

/** An instant, or how far ahead it lies: `2h` is in two hours. */
export function parseInstantOrDuration(text: string): Date {
  const ms = readDuration(text);
  return ms === undefined ? parseInstant(text) : new Date(Date.now() + ms);
}

function dateOf(text: string, read: ReadInstant): Date {
  if (read.kind === "instant") return new Date(read.ms);
  throw new InvalidArgumentError(
    `Expected a date and time with an offset such as ${INSTANT_EXAMPLES}, got ${show(text)}${read.hint}.`,
  );
}

/** A reader of whole numbers within bounds, both included. */
export function parseInteger(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = /^[+-]?\d+$/.test(text.trim()) ? Number(text) : Number.NaN;
    if (value >= least && value <= most) return value;
    throw new InvalidArgumentError(
      `Expected a whole number from ${least} to ${most}, got ${show(text)}.`,
    );
  };
}

/**
 * A reader of rates: a count in a time.
 *
 * @example parseRate(1_000)("100/1m") is { count: 100, perMs: 60_000 }
 */
export function parseRate(
  most: number,
): (text: string) => { readonly count: number; readonly perMs: number } {
  return (text) => {
    const [count = "", time] = text.split("/", 2);
    if (time !== undefined)
      return {
        count: parseInteger(1, most)(count),
        perMs: parseDuration(
          /^(?:ms|s|sec|second|m|min|minute|h|hour|d|day)$/.test(time) ? `1${time}` : time,
        ),
      };
    throw new InvalidArgumentError(
      `Expected a count and a time such as 100/1m, got ${show(text)}.`,
    );
  };
}

/** One more value of an option that can be given several times. */
export function parseOneMore(
  text: string,
  before: readonly string[] | undefined,
): readonly string[] {
  return [...(before ?? []), text];
}

/** Values that an option takes several times or separated by commas, together with those read before. */
export function parseList(text: string, before: readonly string[] | undefined): readonly string[] {
  const values = text.split(",").map((value) => value.trim());
  if (values.includes("")) {
    throw new InvalidArgumentError(`Expected values separated by commas, got ${show(text)}.`);
  }
  return [...(before ?? []), ...values];
}

/** The same of values from a closed set. */
export function parseChoices<Choice extends string>(
  choices: readonly Choice[],
): (text: string, before: readonly Choice[] | undefined) => readonly Choice[] {
  return (text, before) => [
    ...(before ?? []),
    ...parseList(text, undefined).map((value) => {
      const choice = memberNamed(choices, value);
      if (choice !== undefined) return choice;
      throw new InvalidArgumentError(
        `Expected one or more of ${choices.join(", ")}, got ${show(value)}.`,
      );
    }),
  ];
}

/** `key=value`, together with the pairs read before. */
export function parsePair(
  text: string,
  before: Readonly<Record<string, string>> | undefined,
): Readonly<Record<string, string>> {
  const at = text.indexOf("=");
  if (at > 0) return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
  throw new InvalidArgumentError(`Expected key=value, got ${show(text)}.`);
}

/** `label=value`, or `label>=version`, together with those read before. */
export function parseWantedLabel(
  text: string,
  before: Readonly<Record<string, string>> | undefined,
): Readonly<Record<string, string>> {
  const match = /^([^=>]+)(?:=|(>=))(.+)$/.exec(text);
  if (match === null) {
    throw new InvalidArgumentError(`Expected label=value or label>=version, got ${show(text)}.`);
  }
  const [, name = "", least = "", value = ""] = match;
  return { ...before, [name]: least + value };
}

export function parseBoolean(text: string): boolean {
  if (text === "true" || text === "false") return text === "true";
  throw new InvalidArgumentError(`Expected true or false, got ${show(text)}.`);
}
