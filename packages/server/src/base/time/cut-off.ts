import type { JobFilter } from "@baton/sdk";
import { fromTemporal } from "@baton/sdk/internal";

export type CutOff = "createdBefore" | "finishedBefore";

/** Narrows a filter, so that it matches no job that is created or finishes after `at`. An earlier bound of the filter stays. */
export function cutOffAt<Filter extends Pick<JobFilter, CutOff>>(
  filter: Filter,
  bound: CutOff,
  at: Date,
): Filter {
  const given = fromTemporal<JobFilter[CutOff]>(filter[bound]);
  return given === undefined || new Date(given) > at ? { ...filter, [bound]: at } : filter;
}
