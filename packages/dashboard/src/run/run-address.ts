/** What addresses say about lists of runs and about the view of one run. */
import type { Run } from "../gen/api.ts";

export const RUN_STATES = ["running", "succeeded", "failed", "cancelled"] as const;
export const RUN_ACTIVITIES = ["active", "waiting", "paused", "stopping"] as const;

const FILTER_NAMES = [
  "state",
  "activity",
  "workflow",
  "tag",
  "correlationId",
  "parentId",
  "errorCode",
  "hasUnresolved",
  "hideRepaired",
  "pinnedVersion",
  "createdAfter",
  "finishedAfter",
] as const;

/** The same names and values as in the REST API. */
export type RunFilter = { readonly [Name in (typeof FILTER_NAMES)[number]]?: string };

export const RUN_VIEWS = ["conversation", "time", "graph", "table"] as const;

export interface RunView {
  /** Default: the conversation of a chat, otherwise time. */
  readonly view?: (typeof RUN_VIEWS)[number];
  /** The name of the selected step. */
  readonly step?: string;
  /** Only steps in this state. */
  readonly only?: string;
  /** Only steps whose name or task contains this. */
  readonly find?: string;
  /** The number of steps before the page. Default: the latest steps. */
  readonly skip?: string;
  /** An earlier generation of a function. Default: the current one. */
  readonly generation?: string;
}

/** Keeps a link or a request within the generation that is shown. */
export function inGeneration({ generation, currentGeneration }: Run): {
  readonly generation?: string;
} {
  return currentGeneration === null ? {} : { generation: `${generation}` };
}

/** Reads the filter from what stands in an address; anything else is left out. */
export function runFilterOf(search: Readonly<Record<string, unknown>>): RunFilter {
  return textsOf(search, FILTER_NAMES);
}

export function runViewOf(search: Readonly<Record<string, unknown>>): RunView {
  const view = RUN_VIEWS.find((name) => name === search["view"]);
  return {
    ...(view !== undefined && { view }),
    ...textsOf(search, ["step", "only", "find", "skip", "generation"]),
  };
}

export function textsOf<Name extends string>(
  search: Readonly<Record<string, unknown>>,
  names: readonly Name[],
): { readonly [One in Name]?: string } {
  const texts: { [One in Name]?: string } = {};
  for (const name of names) {
    const value = search[name];
    if (typeof value === "string" && value !== "") texts[name] = value;
  }
  return texts;
}
