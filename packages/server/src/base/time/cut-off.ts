export type CutOff = "createdBefore" | "finishedBefore";

/** Narrows a filter, so that it matches no job that is created or finishes after `at`. An earlier bound of the filter stays. */
export function cutOffAt<Filter extends { readonly [Bound in CutOff]?: Date | string | undefined }>(
  filter: Filter,
  bound: CutOff,
  at: Date,
): Filter {
  const given = filter[bound];
  return given === undefined || new Date(given) > at ? { ...filter, [bound]: at } : filter;
}
