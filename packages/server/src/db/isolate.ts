/** Splits a failed batch to find the items that cause the failure, so that one bad item does not fail the others. */
import { isDatabaseTrouble, isOutage } from "./errors.ts";

/**
 * Processes a batch. If that fails, it processes each half, until the items that fail alone are found: one bad item among n
 * costs 2 log n more calls. Items keep their order.
 *
 * @param work must change nothing when it throws, or be safe to repeat
 * @param setAside gets each item that fails alone
 * @param isTransient whether an error says nothing about the items
 * @returns the results of all calls of `work` and `setAside` that did not throw
 * @throws a transient error, and what `setAside` throws; parts of the batch may be done
 */
export async function isolate<Item, Result>(
  items: readonly Item[],
  work: (some: readonly Item[]) => Promise<Result>,
  setAside: (item: Item, error: unknown) => Promise<Result> | Result,
  isTransient: (error: unknown) => boolean = isOutage,
): Promise<readonly Result[]> {
  const [first] = items;
  if (first === undefined) return [];
  try {
    return [await work(items)];
  } catch (error) {
    if (isTransient(error)) throw error;
    if (items.length === 1) return [await setAside(first, error)];
  }
  const half = Math.ceil(items.length / 2);
  return [
    ...(await isolate(items.slice(0, half), work, setAside, isTransient)),
    ...(await isolate(items.slice(half), work, setAside, isTransient)),
  ];
}

/**
 * Writes the calls of several callers together. A call that fails alone gets its error; trouble of the database goes to all that
 * have no answer yet.
 *
 * @param write returns a function that answers its calls. An error of that function must not split the batch, which is already written
 */
export async function isolateCalls<Call extends { readonly reject: (error: unknown) => void }>(
  calls: readonly Call[],
  write: (some: readonly Call[]) => Promise<() => void>,
): Promise<void> {
  const rejectAll = (some: readonly Call[]) => (error: unknown) =>
    some.forEach((call) => call.reject(error));
  await isolate(
    calls,
    async (some) =>
      Promise.resolve(await write(some))
        .then((answer) => answer())
        .catch(rejectAll(some)),
    (call, error) => call.reject(error),
    isDatabaseTrouble,
  ).catch(rejectAll(calls));
}
