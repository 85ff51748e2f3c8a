/** Numbers that a double would change, for tasks that pass JSON on. `JSON.stringify` writes them as they were read. */
import type { TaskContext } from "@baton/sdk";
import { readValue, stringifyValue } from "@baton/sdk/internal";

declare global {
  /** Access to source text, in Node since 21. */
  interface JSON {
    rawJSON(text: string): { readonly rawJSON: string };
    parse(
      text: string,
      reviver: (key: string, value: unknown, context: { readonly source: string }) => unknown,
    ): unknown;
  }
}

/** Finds all numbers that may change, and some that do not. A reviver makes parsing several times slower. */
const SUSPECT_NUMBER = /(?:^|[:,[])\s*(?:-0|-?\d+[.eE]|-?\d{16})/;

/** The option of a task that passes its input on with {@link exactInput}. Only its validator sees the rounded numbers. */
export const PASSES_ALL_DIGITS = { largeIntegers: "round" } as const;

function readJson(text: string): unknown {
  if (!SUSPECT_NUMBER.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_key, value, { source }) =>
    typeof value === "number" && String(value) !== source ? JSON.rawJSON(source) : value,
  );
}

/**
 * A part of a task's input with all its digits.
 *
 * @param value the part as the handler got it
 * @param path where it is in the input
 */
export function exactInput(ctx: TaskContext, value: unknown, ...path: readonly string[]): unknown {
  const { inputText } = ctx;
  if (inputText === undefined || !SUSPECT_NUMBER.test(inputText)) return value;
  const exact = path.reduce<unknown>(
    (outer, name) => Object.getOwnPropertyDescriptor(outer ?? {}, name)?.value,
    readJson(inputText),
  );
  if (exact === undefined) return value;
  // Another handler may call this task with its own context. `inputText` is then that handler's input, and must not replace `value`.
  const rounded: unknown = JSON.parse(JSON.stringify(exact));
  return JSON.stringify(rounded) === stringifyValue(value) ? exact : value;
}

export type ReadJson = (text: string) => unknown;

/** How a task parses JSON for its result. As a job of its own it keeps all digits. Called by another handler, it gives `bigint`s. */
export function resultReader(ctx: TaskContext, task: string): ReadJson {
  return ctx.job.task === task && ctx.inputText !== undefined ? readJson : readValue;
}

/** An integer that a number cannot hold, and the keys that lead to it. */
export interface LargeInteger {
  readonly path: readonly string[];
  readonly digits: string;
}

/** The integers of a script's input that the SDK would read as `bigint`. Their paths begin with `input`. */
export function largeIntegersOf(json: string, choice?: "bigint" | "round"): LargeInteger[] {
  const found: LargeInteger[] = [];
  const visit = (value: unknown, path: readonly string[]): void => {
    if (typeof value === "bigint") found.push({ path, digits: String(value) });
    else if (typeof value === "object" && value !== null)
      for (const [name, member] of Object.entries(value)) visit(member, [...path, name]);
  };
  if (choice !== "round" && /\d{16}/.test(json)) visit(readValue(json, choice), ["input"]);
  return found;
}

/**
 * Reads a result that was computed with doubles. A number that is the rounded form of just one integer of the input gets its digits back.
 *
 * @param input JSON text @param result JSON text
 */
export function withIntegersOf(input: string, result: string): unknown {
  const sources = new Map<unknown, string | undefined>();
  JSON.parse(input, (_key, value, { source }) => {
    if (typeof value !== "number" || !/^-?\d{16,}$/.test(source)) return value;
    sources.set(value, !sources.has(value) || sources.get(value) === source ? source : undefined);
    return value;
  });
  return JSON.parse(result, (_key, value: unknown) => {
    const source = sources.get(value);
    return source === undefined ? value : JSON.rawJSON(source);
  });
}
