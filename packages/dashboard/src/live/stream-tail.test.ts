import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { CHARACTERS_MAX, CHUNKS_MAX, StreamTail } from "./stream-tail.ts";

function write(tail: StreamTail, source: string, json: string): void {
  const value: unknown = JSON.parse(json);
  tail.apply({ kind: "chunk", position: tail.position + 1, source, value }, `{"value":${json}}`);
}

describe("the tail of a stream", () => {
  it("drops only the chunks that a reset voids, and keeps numbers exact", () => {
    const tail = new StreamTail();
    write(tail, "a", '"kept"');
    write(tail, "a", '"void"');
    write(tail, "b", "12345678901234567890");

    tail.apply({ kind: "reset", position: 4, source: "a", from: 2 }, "");

    assert.deepEqual(
      tail.chunks().map(({ text }) => text),
      ["kept", "12345678901234567890"],
    );
    assert.equal(tail.isCut, false);
  });

  for (const [count, length, kept] of [
    [CHUNKS_MAX + 1, 1, CHUNKS_MAX],
    [5, CHARACTERS_MAX / 4, 4],
    [1, CHARACTERS_MAX + 1, 1],
  ] as const) {
    it(`keeps the last ${kept} of ${count} chunks of ${length} characters`, () => {
      const tail = new StreamTail();

      while (tail.position < count) write(tail, "a", `"${"x".repeat(length)}"`);

      const chunks = tail.chunks();
      assert.deepEqual([chunks.length, chunks.at(-1)?.position, tail.isCut], [kept, count, true]);
    });
  }

  it("forgets its chunks when it skips events, which may have voided them", () => {
    const tail = new StreamTail();
    write(tail, "a", '"old"');

    tail.catchUp(CHUNKS_MAX + 10);

    assert.deepEqual([tail.chunks(), tail.position], [[], 10]);
  });
});
