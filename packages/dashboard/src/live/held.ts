/**
 * Keeps the page behind a dialog as it is. A refresh could remove the row that owns the dialog, for example because someone else has
 * approved the request. The dialog would then vanish with its text, or with the news that its change was refused.
 */
import type { QueryPersister } from "@tanstack/react-query";

/** By the hash of each held query: what to call when an answer is kept from the screen. */
export const held = new Map<string, () => void>();

/** Whether a new answer of this query must be dropped. If so, its dialog is told. */
export function withholds(queryHash: string): boolean {
  const tell = held.get(queryHash);
  tell?.();
  return tell !== undefined;
}

/** Wraps every read. It also drops the error of a held query, because a screen replaces its data when it learns of a deletion. */
export const readUnlessHeld: QueryPersister = async (read, context, query) => {
  try {
    const fresh = await read(context);
    if (!withholds(query.queryHash)) return fresh;
  } catch (error) {
    if (!withholds(query.queryHash)) throw error;
  }
  return query.state.data;
};
