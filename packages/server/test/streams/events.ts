/** A reader's side of the rules, written apart from Baton's clients. */
import type { StreamChunk, StreamEvent } from "@baton/sdk";

export function validChunks(events: readonly StreamEvent[]): StreamChunk[] {
  return events.filter(
    (one, index): one is StreamChunk =>
      one.kind === "chunk" &&
      !events
        .slice(index)
        .some((it) => it.kind === "reset" && it.source === one.source && it.from <= one.position),
  );
}

export async function valuesOf(events: AsyncIterable<StreamEvent>): Promise<unknown[]> {
  return validChunks(await Array.fromAsync(events)).map(({ value }) => value);
}
