/** The search over jobs, runs and app events. */
import { encodeCursor } from "../../base/cursor.ts";
import { AppError } from "../../base/errors.ts";
import { jobIdTimeMs } from "../../base/job-id.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX, SEARCH_MS_MAX } from "../../base/limits.ts";
import { operation } from "../../base/operation.ts";
import { checkCount, checkLimit, positionOf, type PageOptions } from "../../base/pages.ts";
import { isPermitted, isPermittedForAll, type Permission, type Scope } from "../../base/scope.ts";
import { read } from "../../db/read.ts";
import type { Transaction } from "../../db/transaction.ts";
import { searchJobs, type SearchPage } from "../../engine/jobs/dispatch/search-jobs.ts";
import type { EngineContext } from "../../engine/context.ts";
import { SearchScan } from "../dispatch/search-scan.ts";
import { readSearchQuery, type SearchTerm } from "../domain/search-query.ts";
import {
  runsFirst,
  type SearchHitView,
  type SearchKind,
  type SearchPageView,
} from "../domain/search-view.ts";
import { searchSnapshot, type SearchScope } from "../store/search.ts";

/** One statement should take about this long: planning it takes 30 ms, and a search can stop only between two. */
const STRETCH_MS = 300;
/** Of the first stretch, which must end in time even if all its payloads have the largest size. */
const FIRST_COUNT = 250;
/** With hits and without a budget of its caller, a search answers after this time. */
const FOUND_MS = 200;

export interface SearchOptions extends PageOptions {
  readonly query: string;
  /** Absent: jobs and runs, because released programs take every hit for one of these. */
  readonly kind?: SearchKind | undefined;
  /** The time budget. @default FOUND_MS once there are hits, otherwise SEARCH_MS_MAX */
  readonly searchMs?: number | undefined;
}

export const SEARCH = {
  /** Jobs and runs that match all terms of a query, newest first. @throws AppError invalid_argument, invalid_cursor, permission_denied */
  search: operation({
    permission: "jobs:read",
    namespace: "existing",
    // `scopeOf` limits tasks and payloads: an answer that was only filtered would still tell that something matched.
    tasks: "unrestricted",
    payloads: "none",
    object: "none",
    run: async (context: EngineContext, options: SearchOptions): Promise<SearchPageView> => {
      const { query, kind, limit = LIST_LIMIT_DEFAULT, searchMs } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      checkCount("searchMs", searchMs, SEARCH_MS_MAX);
      const terms = readSearchQuery(query);
      const scope = scopeOf(context, kind, terms);
      const list = ["search", query, kind];
      const before = positionOf(list, options.cursor);
      const find = async (tx: Transaction): Promise<SearchPage<SearchHitView>> => {
        await searchSnapshot(tx);
        const scan = new SearchScan(tx, scope, terms);
        return (
          (await scan.lookUpId(before, limit + 1)) ??
          searchJobs({
            ...{ limit: limit + 1, before, createdAfter: undefined, searchMs },
            firstCount: FIRST_COUNT,
            foundMs: searchMs ?? FOUND_MS,
            stretchMs: Math.min(STRETCH_MS, searchMs ?? STRETCH_MS),
            find: (stretch, most) => scan.find(stretch, most),
            idBelow: (id, count) => scan.idBelow(id, count),
          })
        );
      };
      const { items, stoppedAt } = await read(context.reads, () => context.reads.transaction(find));
      const lastId = items.length > limit ? items[limit - 1]?.id : stoppedAt;
      return {
        items: runsFirst(items.slice(0, limit)),
        nextCursor: lastId && encodeCursor(list, lastId),
        searchedBackTo: lastId === undefined ? undefined : new Date(jobIdTimeMs(lastId)),
        arePayloadsSearched: scope.hasPayloads,
      };
    },
  }),
};

/** @throws AppError permission_denied: the query asks for what the caller may not see */
function scopeOf(
  { namespaceId, caller }: Scope,
  kind: SearchKind | undefined,
  terms: readonly SearchTerm[],
): SearchScope {
  const hasPayloads = isPermitted(caller, "payloads:read");
  const hasRuns = isPermitted(caller, "runs:read") && caller.tasks === undefined;
  const needs = (permission: Permission, purpose: string): AppError =>
    new AppError(
      "permission_denied",
      `${JSON.stringify(caller.name)} needs the permission ${permission} ${purpose}.`,
      { permission },
    );
  if (!hasPayloads && terms.some(({ path }) => path !== undefined))
    throw needs("payloads:read", "to search inputs and results");
  if (!hasRuns && kind === "run") throw needs("runs:read", "and all tasks to search runs");
  if (kind === "event" && !isPermittedForAll(caller, "app_events:read"))
    throw needs("app_events:read", "and all tasks to search app events");
  const kinds: readonly SearchKind[] = kind ? [kind] : hasRuns ? ["job", "run"] : ["job"];
  return { namespaceId, kinds, hasPayloads, hasRuns, tasks: caller.tasks && [...caller.tasks] };
}
