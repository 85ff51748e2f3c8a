/** Lets concurrent callers share one statement, each with its own answer. */
import { Batcher } from "../../../base/batcher.ts";

const CALLS_PER_BATCH_MAX = 1_000;
const CALLS_WAITING_MAX = 100_000;

interface Call<Item, Answer> extends Omit<PromiseWithResolvers<Answer>, "promise"> {
  readonly item: Item;
}

/**
 * Makes a function for one item out of a function for many. A lone call runs at once, and calls that arrive while a batch is under way
 * form the next batch. So each call is answered by a batch that began after the call.
 *
 * @param what names the items in the error `resource_exhausted`, which a call gets when too many wait
 * @param run if it throws, all calls of the batch fail. Otherwise it returns a function that picks the answer of one item
 */
export function batchCalls<Item, Answer>(
  what: string,
  run: (items: readonly Item[]) => Promise<(item: Item) => Answer>,
): (item: Item) => Promise<Answer> {
  const batcher = new Batcher<Call<Item, Answer>>({
    what,
    batchRowsMax: CALLS_PER_BATCH_MAX,
    pendingRowsMax: CALLS_WAITING_MAX,
    batchBytesMax: Infinity,
    pendingBytesMax: Infinity,
    writesMax: 1,
    isEager: true,
    write: async (calls) => {
      try {
        const answerOf = await run(calls.map(({ item }) => item));
        for (const { item, resolve } of calls) resolve(answerOf(item));
      } catch (error) {
        for (const { reject } of calls) reject(error);
      }
    },
    // `write` hands every error to its callers.
    onError: () => undefined,
  });
  return (item) => new Promise((resolve, reject) => batcher.add({ item, resolve, reject }, 1));
}
