/** What a search answers. */
import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../base/schema.ts";

export const SEARCH_KINDS = ["job", "run"] as const;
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
] as const;
export type MatchedField = (typeof MATCHED_FIELDS)[number];

export const SearchHit = resource({
  kind: Type.Enum(SEARCH_KINDS, { type: "string" }),
  id: Type.String({ format: "uuid" }),
  name: Type.String({ description: "Its task or workflow. Empty for an item of `each`." }),
  state: Type.String(),
  createdAt: instant(),
  runId: optional(Type.String({ description: "The run that it is a step of." })),
  error: optional(Type.String({ description: "The start of its error message." })),
  field: Type.Enum(MATCHED_FIELDS, { type: "string", description: "Where the first term is." }),
  excerpt: Type.String({ description: "The text around it." }),
});
export type SearchHitView = View<typeof SearchHit>;

export const SearchPage = resource(
  {
    items: Type.Array(SearchHit, { description: "Newest first." }),
    nextCursor: optional(Type.String()),
    searchedBackTo: optional(
      instant("Older jobs and runs were not searched yet. null: the search is complete."),
    ),
    arePayloadsSearched: Type.Boolean({ description: "False without payloads:read." }),
  },
  { $id: "SearchPage" },
);
export type SearchPageView = View<typeof SearchPage>;
