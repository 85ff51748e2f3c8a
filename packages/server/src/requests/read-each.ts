import { AppError, type BadJob } from "../base/errors.ts";

/** What a door could read of a bulk call, in order, and what is wrong with the others. */
export interface ReadSpecs<Item> {
  readonly specs: readonly Item[];
  readonly unread: readonly BadJob[];
}

/**
 * Reads the items of a bulk call one by one. Those that cannot be read stand aside, so that the operation tells of them and of every
 * other bad one.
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
