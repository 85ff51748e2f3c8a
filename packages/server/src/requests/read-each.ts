import { AppError, type BadJob } from "../base/errors.ts";

/** The items of a bulk call that an API could read, in order, and what is wrong with the others. */
export interface ReadSpecs<Item> {
  readonly specs: readonly Item[];
  readonly unread: readonly BadJob[];
}

/**
 * Reads the items of a bulk call one by one. An unreadable item does not stop the others, so that the operation can report
 * all bad items at once.
 *
 * @param read throws an AppError for a bad item
 */
export function readEach<Given, Item>(
  given: readonly Given[],
  read: (one: Given, index: number) => Item,
): ReadSpecs<Item> {
  const specs: Item[] = [];
  const unread: BadJob[] = [];
  for (const [index, one] of given.entries()) {
    try {
      specs.push(read(one, index));
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      unread.push({ index, error });
    }
  }
  return { specs, unread };
}
