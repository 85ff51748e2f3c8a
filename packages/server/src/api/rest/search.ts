/** The search over jobs, runs and app events. */
import { Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../app/display.ts";
import { SEARCH_KINDS, SearchPage } from "../../app/domain/search-view.ts";
import { SEARCH_MS_MAX } from "../../base/limits.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { paging, routesOf } from "./route.ts";

export function searchRoutes(app: HttpApp): void {
  const route = routesOf(app, "search");
  route("GET /search", {
    operationId: "search",
    summary: "Searches jobs and runs, or app events, newest first",
    description:
      "Finds ids, names, tags, keys, correlation ids, errors, inputs and results. A page can be short or empty while " +
      "nextCursor is set: searchedBackTo says how far the search has come.",
    query: {
      q: Type.String({
        description: "Terms that must all match. Numbers match whole, and * matches any text.",
        examples: ["4711", "input.orderId=4711"],
      }),
      kind: Type.Optional(
        Type.Enum(SEARCH_KINDS, { type: "string", description: "Default: jobs and runs." }),
      ),
      searchMs: Type.Optional(
        Type.Integer({
          minimum: 1,
          maximum: SEARCH_MS_MAX,
          description: `The time budget. Default: 200 once there are hits, otherwise ${SEARCH_MS_MAX}.`,
        }),
      ),
      ...paging(),
    },
    response: { 200: viewOf(SearchPage), ...refusals(400) },
    handler: ({ query: { q, ...options }, operations }) =>
      forDisplay(operations).search({ query: q, ...options }),
  });
}
