/** Core NATS has no backpressure, and its library buffers without a limit while a consumer waits for the database. */
import { totalmem } from "node:os";

import { HEAP_BYTES } from "@baton/sdk/internal";

/** Of one subject. */
const PENDING_MAX = 10_000;
const MEMORY_BYTES = Math.min(totalmem(), process.constrainedMemory() || Infinity);
/** Of all subjects. Buffers are outside the heap, so a small heap is no reason to drop them. */
const PENDING_BYTES_MAX = Math.max(HEAP_BYTES, MEMORY_BYTES - HEAP_BYTES) / 2;
/** A subject that buffers less than this drops no message, even when the other subjects have used up the memory. */
const OWN_BYTES = 1024 * 1024;

let processBytes = 0;

/** The bodies of a subscription. When too many wait, the oldest are dropped. */
export async function* readAhead(
  messages: AsyncIterable<{ readonly data: Uint8Array }>,
  onDrop: () => void,
): AsyncGenerator<Uint8Array> {
  const pending: Uint8Array[] = [];
  const own = { bytes: 0, isOver: false, news: Promise.withResolvers<void>() };
  const count = (bytes: number): void => {
    own.bytes += bytes;
    processBytes += bytes;
  };
  const shift = (): Uint8Array | undefined => {
    count(-(pending[0]?.length ?? 0));
    return pending.shift();
  };
  const isFull = (): boolean =>
    pending.length >= PENDING_MAX || (processBytes > PENDING_BYTES_MAX && own.bytes > OWN_BYTES);
  const read = async (): Promise<void> => {
    for await (const { data } of messages) {
      if (own.isOver) return;
      for (; isFull(); onDrop()) shift();
      pending.push(data);
      count(data.length);
      own.news.resolve();
    }
  };
  const end = (): void => {
    own.isOver = true;
    own.news.resolve();
  };
  const reading = read();
  reading.then(end, end);
  try {
    while (pending.length > 0 || !own.isOver) {
      const data = shift();
      if (data === undefined) await (own.news = Promise.withResolvers()).promise;
      else yield data;
    }
    await reading;
  } finally {
    end();
    count(-own.bytes);
  }
}
