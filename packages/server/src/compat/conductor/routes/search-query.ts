/** What Conductor's searches have in common: pages, conditions and orders. */
import { z } from "zod";

import { AppError } from "../../../base/errors.ts";
import { LIST_LIMIT_MAX } from "../../../base/limits.ts";
import type { Page } from "../../../base/page.ts";
import type { PageOptions } from "../../../base/pages.ts";
import { invalid } from "./conductor-error.ts";

const SIZE_MAX = 5_000;
/** A search stops reading when it has more hits than this. It reads the newest ones first. */
export const HITS_MAX = 10_000;
const NEWEST_FIRST = /^((startTime|scheduledTime|workflowId)(:DESC)?)?$/i;

export const PageQuery = z.object({
  start: z.coerce.number().int().min(0).default(0),
  size: z.coerce.number().int().min(0).max(SIZE_MAX).default(100),
  query: z.string().default(""),
  freeText: z.string().default("*"),
  sort: z.union([z.string(), z.array(z.string())]).default([]),
});

export type PageQuery = z.infer<typeof PageQuery>;

export interface Condition {
  readonly field: string;
  readonly sign: string;
  /** One of them must match. */
  readonly values: readonly string[];
}

const CONDITION = /^\s*(\w+)\s*(=|>|<|\bIN\b)\s*(.+?)\s*$/i;

/**
 * The conditions of a query such as `workflowType = order AND status IN (FAILED, TIMED_OUT)`.
 *
 * @throws AppError invalid_argument
 */
export function conditionsOf(query: string): readonly Condition[] {
  const wanted = query.split(/\s+AND\s+/i).filter((text) => text.trim() !== "");
  return wanted.map((text) => {
    const [, field = "", sign = "", values = ""] = CONDITION.exec(text) ?? [];
    if (field === "") {
      throw invalid([{ field: "query", message: `query needs conditions, got ${text}` }]);
    }
    const texts = values.replaceAll(/["'()]/g, "").split(",");
    return { field, sign, values: texts.map((value) => value.trim()) };
  });
}

/** The value that a field must have, if the conditions allow only one. */
export function onlyValue(conditions: readonly Condition[], name: string): string | undefined {
  const values = conditions.find(
    ({ field, sign }) => field === name && sign !== ">" && sign !== "<",
  )?.values;
  return values?.length === 1 && values[0]?.includes("*") !== true ? values[0] : undefined;
}

/** Whether what was found fulfils all conditions. Conductor ignores fields that it does not know. */
export function fulfils(found: object, conditions: readonly Condition[]): boolean {
  const fields = new Map<string, unknown>(Object.entries(found));
  return conditions.every(({ field, sign, values }) => {
    const value = fields.get(field);
    if (value === undefined) return !fields.has(field);
    if (sign === ">") return Number(value) > Number(values[0]);
    if (sign === "<") return Number(value) < Number(values[0]);
    return values.some((one) => matches(textOf(value), one));
  });
}

function matches(value: string, pattern: string): boolean {
  const parts = pattern.split("*");
  if (parts.length === 1) return value === pattern;
  const [first = ""] = parts;
  const last = parts.at(-1) ?? "";
  return (
    value.startsWith(first) && value.endsWith(last) && parts.every((part) => value.includes(part))
  );
}

/** The order that `field:ASC` or `field:DESC` asks for, several separated by commas or bars. Without one, all stay in place. */
export function comparing(
  sort: string | readonly string[],
): (one: object, other: object) => number {
  const orders = [sort]
    .flat()
    .flatMap((text) => text.split(/[,|]/))
    .filter((text) => text.trim() !== "")
    .map((text) => {
      const [field = "", direction = "DESC"] = text.trim().split(":");
      return { field, factor: direction.toUpperCase() === "ASC" ? 1 : -1 };
    });
  return (one, other) => {
    const [ones, others] = [new Map(Object.entries(one)), new Map(Object.entries(other))];
    for (const { field, factor } of orders) {
      const order = compareValues(ones.get(field), others.get(field));
      if (order !== 0) return order * factor;
    }
    return 0;
  };
}

function compareValues(one: unknown, other: unknown): number {
  if (typeof one === "number" && typeof other === "number") return one - other;
  const [text, otherText] = [textOf(one), textOf(other)];
  if (text === otherText) return 0;
  return text < otherText ? -1 : 1;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value ?? "");
}

/**
 * Refuses a page that would be wrong because the search has stopped before its oldest hits.
 *
 * @param itemCount how many items the hits give to page through
 * @throws AppError invalid_argument
 */
export function requireWholePage(
  { start, size, sort }: Pick<PageQuery, "start" | "size" | "sort">,
  hits: readonly unknown[],
  itemCount = hits.length,
): void {
  if (hits.length <= HITS_MAX) return;
  if (NEWEST_FIRST.test([sort].flat().join()) && start + size <= itemCount) return;
  throw tooWide(`has more than ${HITS_MAX} hits, so only its newest can be shown, newest first`);
}

export function tooWide(problem: string): AppError {
  const message = `The search ${problem}. Narrow it with more conditions, such as a range of startTime.`;
  return new AppError("invalid_argument", message, { field: "query" });
}

/** Reads a list to its end, or until it has `countMin` items. */
export async function allPages<Item>(
  readPage: (page: PageOptions) => Promise<Page<Item>>,
  countMin = Infinity,
): Promise<readonly Item[]> {
  const found: Item[] = [];
  let cursor: string | undefined;
  do {
    const page = await readPage({ limit: LIST_LIMIT_MAX, cursor });
    found.push(...page.items);
    cursor = page.nextCursor;
  } while (cursor !== undefined && found.length < countMin);
  return found;
}

export async function pageOf<Found>(
  { start, size }: Pick<PageQuery, "start" | "size">,
  found: readonly Found[],
  toJson: (one: Found) => object | Promise<object>,
): Promise<{ readonly totalHits: number; readonly results: readonly object[] }> {
  const results: object[] = [];
  for (const one of found.slice(start, start + size)) results.push(await toJson(one));
  return { totalHits: found.length, results };
}
