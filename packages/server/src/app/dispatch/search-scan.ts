/** The scan of one search, newest first. */
import { cutText } from "../../base/cut-text.ts";
import { jobIdsFrom } from "../../base/job-id.ts";
import { inTime } from "../../db/read.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { SearchPage, Stretch } from "../../engine/jobs/dispatch/search-jobs.ts";
import { lookUpByIndex } from "../../workflows/runs/store/run-list.ts";
import { probesOf } from "../domain/search-filter.ts";
import type { SearchTerm } from "../domain/search-query.ts";
import type { SearchHitView } from "../domain/search-view.ts";
import { searchSpans, type Span } from "../store/search-index.ts";
import {
  searchBound,
  searchKeys,
  searchScan,
  type KeyedTerm,
  type SearchScope,
} from "../store/search.ts";

/** Idempotency keys of one term that are read at once. */
const KEYS_MAX = 10_000;
const ERROR_CHARACTERS_MAX = 200;

export class SearchScan {
  readonly #tx: Transaction;
  readonly #scope: SearchScope;
  readonly #terms: readonly [SearchTerm, ...SearchTerm[]];
  /** For each term, the idempotency keys that match it, by the id of their job or run. */
  #keys: readonly ReadonlyMap<string, string>[] = [];
  /** Below this id, `#keys` and `#spans` are incomplete. */
  #keysDownTo: string | undefined;
  #spans: readonly Span[] | undefined;

  /** @param tx with one snapshot: otherwise a job could move from the live table into a span that is skipped */
  constructor(tx: Transaction, scope: SearchScope, terms: readonly [SearchTerm, ...SearchTerm[]]) {
    this.#tx = tx;
    this.#scope = scope;
    this.#terms = terms;
  }

  /** Finds an id, or its beginning, by the primary keys. @returns undefined when the query is something else */
  async lookUpId(
    before: string | undefined,
    limit: number,
  ): Promise<SearchPage<SearchHitView> | undefined> {
    const [{ text, isIdPart }, ...others] = this.#terms;
    const [downTo, highest] = jobIdsFrom(text) ?? [];
    // Digits alone are more likely an order number.
    if (highest === undefined || /^\d+$/.test(text) || !isIdPart || others.length > 0)
      return undefined;
    const end = before !== undefined && before <= highest ? before : successorOf(highest);
    const items = await this.find({ downTo, before: end }, limit);
    return items.length === 0 ? undefined : { items, stoppedAt: undefined };
  }

  async idBelow(before: string | undefined, count: number): Promise<string | undefined> {
    // App events have neither segments nor idempotency keys.
    const isIndexed = !this.#scope.kinds.includes("event");
    if (isIndexed && (this.#spans === undefined || before === (this.#keysDownTo ?? "")))
      await this.#plan(before);
    const bound = await searchBound(this.#tx, this.#scope, { before, spans: this.#spans }, count);
    return highestOf([bound, this.#keysDownTo]);
  }

  async find(stretch: Stretch, limit: number): Promise<readonly SearchHitView[]> {
    const range = { ...stretch, spans: this.#spans };
    // After a timeout the transaction must still commit, for the hits of earlier stretches.
    const rows = await inTime(
      this.#tx.savepoint((tx) => searchScan(tx, this.#scope, this.#keyedTerms(), range, limit)),
    );
    return rows.map((row) => ({
      ...row,
      error: row.error && cutText(row.error.message, ERROR_CHARACTERS_MAX),
      field:
        row.kind === "event" && row.field === "correlationId"
          ? "id"
          : (row.field ?? "idempotencyKey"),
      excerpt: row.excerpt ?? this.#keys[0]?.get(row.id) ?? "",
    }));
  }

  async #plan(before: string | undefined): Promise<void> {
    const page = { before, limit: KEYS_MAX };
    const found = await Promise.all(
      this.#terms.map(async (term) =>
        term.path === undefined ? searchKeys(this.#tx, this.#scope.namespaceId, term, page) : [],
      ),
    );
    this.#keys = found.map((rows) => new Map(rows.map(({ id, key }) => [id, key])));
    this.#keysDownTo = highestOf(found.map((rows) => rows[KEYS_MAX - 1]?.id));
    const terms = this.#keyedTerms().map((term) => ({ ...term, probes: probesOf(term) }));
    this.#spans = await searchSpans(this.#tx, terms);
    await lookUpByIndex(this.#tx);
  }

  #keyedTerms(): readonly KeyedTerm[] {
    return this.#terms.map((term, index) => ({
      ...term,
      keyedIds: [...(this.#keys[index]?.keys() ?? [])],
    }));
  }
}

function successorOf(id: string): string {
  const digits = (BigInt(`0x${id.replaceAll("-", "")}`) + 1n).toString(16).padStart(32, "0");
  return digits.length > 32 ? id : digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function highestOf(ids: readonly (string | undefined)[]): string | undefined {
  return ids
    .filter((id) => id !== undefined)
    .toSorted()
    .at(-1);
}
