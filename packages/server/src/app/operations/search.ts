/** The search over jobs and runs. */
import { encodeCursor } from "../../base/cursor.ts";
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { jobIdsFrom, jobIdTimeMs } from "../../base/job-id.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX, SEARCH_MS_MAX } from "../../base/limits.ts";
import { operation } from "../../base/operation.ts";
import { checkCount, checkLimit, positionOf, type PageOptions } from "../../base/pages.ts";
import { isPermitted, type Permission, type Scope } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";
import { read } from "../../db/read.ts";
import { searchJobs, type Found } from "../../engine/dispatch/search-jobs.ts";
import type { EngineContext } from "../../engine/operations/context.ts";
import { readSearchQuery, type SearchTerm } from "../domain/search-query.ts";
import {
  SEARCH_KINDS,
  type SearchHitView,
  type SearchKind,
  type SearchPageView,
} from "../domain/search-view.ts";
import {
  searchBound,
  searchKeys,
  searchScan,
  type IdRange,
  type SearchScope,
} from "../store/search.ts";

/** One statement should take about this long: planning it takes 30 ms, and a search can stop only between two. */
const STRETCH_MS = 300;
/** With hits and without a budget of its caller, a search answers after this time. */
const FOUND_MS = 200;
/** Idempotency keys of one term that are read at once. */
const KEYS_MAX = 10_000;
const ERROR_CHARACTERS_MAX = 200;

export interface SearchOptions extends PageOptions {
  readonly query: string;
  /** Absent: both. */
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
      const scan = new Scan(context.reads, scope, terms);
      const { items, stoppedAt } =
        (await scan.lookUpId(before, limit + 1)) ??
        (await searchJobs({
          ...{ limit: limit + 1, before, createdAfter: undefined, searchMs },
          foundMs: searchMs ?? FOUND_MS,
          stretchMs: Math.min(STRETCH_MS, searchMs ?? STRETCH_MS),
          find: (stretch, most) => scan.find(stretch, most),
          idBelow: (id, count) => scan.idBelow(id, count),
        }));
      const lastId = items.length > limit ? items[limit - 1]?.id : stoppedAt;
      return {
        items: items.slice(0, limit),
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
  const kinds = SEARCH_KINDS.filter((one) => one === (kind ?? one) && (one === "job" || hasRuns));
  return { namespaceId, kinds, hasPayloads, tasks: caller.tasks && [...caller.tasks] };
}

/** One call's way back through the history. */
class Scan {
  readonly #db: Database;
  readonly #scope: SearchScope;
  readonly #terms: readonly [SearchTerm, ...SearchTerm[]];
  /** Of each term, by the ids of their jobs and runs. */
  #keys: readonly ReadonlyMap<string, string>[] | undefined;
  /** Below this id, `#keys` is incomplete. */
  #keysDownTo: string | undefined;

  constructor(db: Database, scope: SearchScope, terms: readonly [SearchTerm, ...SearchTerm[]]) {
    this.#db = db;
    this.#scope = scope;
    this.#terms = terms;
  }

  /** Finds an id, or its beginning, by the index. @returns undefined when the query is something else */
  async lookUpId(
    before: string | undefined,
    limit: number,
  ): Promise<Found<SearchHitView> | undefined> {
    const [{ text, path }, ...others] = this.#terms;
    const [downTo, highest] = jobIdsFrom(text) ?? [];
    // Digits alone are more likely an order number.
    if (highest === undefined || /^\d+$/.test(text) || path || others.length > 0) return undefined;
    const items = await this.find({ downTo, before, upTo: highest }, limit);
    return items.length === 0 ? undefined : { items, stoppedAt: undefined };
  }

  async idBelow(before: string | undefined, count: number): Promise<string | undefined> {
    const isRead = this.#keys !== undefined && before !== (this.#keysDownTo ?? "");
    const [bound] = await Promise.all([
      read(this.#db, () => searchBound(this.#db, this.#scope, before, count)),
      isRead ? undefined : this.#readKeys(before),
    ]);
    return highestOf([bound, this.#keysDownTo]);
  }

  async find(range: IdRange, limit: number): Promise<readonly SearchHitView[]> {
    const terms = this.#terms.map((term, index) => ({
      ...term,
      keyedIds: [...(this.#keys?.[index]?.keys() ?? [])],
    }));
    const rows = await read(this.#db, () => searchScan(this.#db, this.#scope, terms, range, limit));
    return rows.map(({ kind, id, name, state, error, ...row }) => ({
      ...{ kind, id, name, state, createdAt: row.created_at, runId: row.run_id ?? undefined },
      error: error === null ? undefined : cutText(error.message, ERROR_CHARACTERS_MAX),
      field: row.field ?? "idempotencyKey",
      excerpt: row.excerpt ?? this.#keys?.[0]?.get(id) ?? "",
    }));
  }

  async #readKeys(before: string | undefined): Promise<void> {
    const page = { before, limit: KEYS_MAX };
    const { namespaceId } = this.#scope;
    const found = [];
    for (const term of this.#terms) {
      const keysOf = () => searchKeys(this.#db, namespaceId, term, page);
      found.push(term.path === undefined ? await read(this.#db, keysOf) : []);
    }
    this.#keys = found.map((rows) => new Map(rows.map(({ id, key }) => [id, key])));
    this.#keysDownTo = highestOf(found.map((rows) => rows[KEYS_MAX - 1]?.id));
  }
}

function highestOf(ids: readonly (string | undefined)[]): string | undefined {
  return ids
    .filter((id) => id !== undefined)
    .toSorted()
    .at(-1);
}
