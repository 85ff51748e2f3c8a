/** What a search answers. */
import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../base/schema.ts";

export const SEARCH_KINDS = ["job", "run", "event"] as const;
export type SearchKind = (typeof SEARCH_KINDS)[number];

const MATCHED_FIELDS = [
  "id",
  "correlationId",
  "tags",
  "uniqueKey",
  "limitKey",
  "error",
  "input",
  "result",
  "name",
  "idempotencyKey",
  "stepResult",
] as const;
export type MatchedField = (typeof MATCHED_FIELDS)[number];

export const SearchHit = resource({
  kind: Type.Enum(SEARCH_KINDS, { type: "string" }),
  id: Type.String({ format: "uuid" }),
  name: Type.String({
    description: "Its task, workflow or event name. Empty for an item of `each`.",
  }),
  state: Type.String(),
  activity: optional(Type.String({ description: "Of an unfinished run." })),
  createdAt: instant(),
  runId: optional(Type.String({ description: "The run that it is a step of." })),
  error: optional(Type.String({ description: "The start of its error message." })),
  field: Type.Enum(MATCHED_FIELDS, { type: "string", description: "Where the first term is." }),
  excerpt: Type.String({ description: "The text around it." }),
  step: optional(Type.String({ description: "The step whose result has it." })),
  eventId: optional(
    Type.String({ description: "Of an app event: the id that it was emitted with." }),
  ),
});
export type SearchHitView = View<typeof SearchHit>;

export const SearchPage = resource(
  {
    items: Type.Array(SearchHit, {
      description: "Newest first, but a run comes before its steps.",
    }),
    nextCursor: optional(Type.String()),
    searchedBackTo: optional(
      instant("Older jobs and runs were not searched yet. null: the search is complete."),
    ),
    arePayloadsSearched: Type.Boolean({ description: "False without payloads:read." }),
  },
  { $id: "SearchPage" },
);
export type SearchPageView = View<typeof SearchPage>;

/** Moves each run before the first hit below it. */
export function runsFirst(hits: readonly SearchHitView[]): readonly SearchHitView[] {
  const left = new Map(hits.map((hit) => [hit.id, hit]));
  const take = (id = ""): readonly SearchHitView[] => {
    const hit = left.get(id);
    left.delete(id);
    return hit === undefined ? [] : [...take(hit.runId), hit];
  };
  return hits.flatMap(({ id }) => take(id));
}
