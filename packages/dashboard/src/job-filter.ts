/** The filter of a list of jobs as it stands in addresses: the same names and values as in the REST API. */
import { textsOf } from "./run/run-address.ts";

export const STATES = [
  "running",
  "queued",
  "scheduled",
  "waiting",
  "dead",
  "succeeded",
  "cancelled",
] as const;

export interface JobFilter extends Readonly<Partial<Record<(typeof TEXTS)[number], string>>> {
  readonly state?: readonly string[];
  readonly isRetrying?: boolean;
  /** Any of these. Not in addresses, which would be too long. */
  readonly jobId?: readonly string[];
}

const TEXTS = [
  "queue",
  "task",
  "tag",
  "idPrefix",
  "createdAfter",
  "createdBefore",
  "errorCode",
  "version",
  "finishedAfter",
  "finishedBefore",
] as const;

/** Reads the filter from what stands in an address; anything else is left out. */
export function filterOf(search: Readonly<Record<string, unknown>>): JobFilter {
  const state = [search["state"] ?? []].flat().filter((value) => typeof value === "string");
  // An address gives a text, and a link gives a boolean.
  const isRetrying = [true, false].find(
    (one) => one === search["isRetrying"] || `${one}` === search["isRetrying"],
  );
  return {
    ...(state.length > 0 && { state }),
    ...(isRetrying !== undefined && { isRetrying }),
    ...textsOf(search, TEXTS),
  };
}

export function parseSearch(text: string): Record<string, string | string[]> {
  const parameters = new URLSearchParams(text);
  return Object.fromEntries(
    [...new Set(parameters.keys())].map((name) => {
      const values = parameters.getAll(name);
      return [name, values.length > 1 ? values : (values[0] ?? "")];
    }),
  );
}

export function searchText(search: Readonly<Record<string, unknown>>): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(search)) {
    for (const one of [value ?? []].flat()) {
      if (typeof one === "string" || typeof one === "boolean") parameters.append(name, `${one}`);
    }
  }
  const text = parameters.toString();
  return text === "" ? "" : `?${text}`;
}
