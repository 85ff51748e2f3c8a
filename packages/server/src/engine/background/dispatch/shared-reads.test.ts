import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { type SharedRead, SharedReads } from "./shared-reads.ts";

const asked = (text: string): SharedRead => ({ asked: text, ageMsMax: 3_600_000 });

describe("SharedReads", () => {
  const counter = (): (() => Promise<number>) => {
    let count = 0;
    return async () => (count += 1);
  };

  it("reads once for all of a namespace who accept an old answer", async () => {
    const reads = new SharedReads<number>();
    const read = counter();

    const answers = await Promise.all([1, 2, 3].map(() => reads.read(1, asked("a"), read)));

    assert.deepEqual(answers, [1, 1, 1]);
    assert.equal(await reads.read(2, asked("a"), read), 2);
  });

  it("reads anew for who wants the latest", async () => {
    const reads = new SharedReads<number>();
    const read = counter();
    await reads.read(1, asked("a"), read);

    assert.equal(await reads.read(1, undefined, read), 2);
  });

  it("forgets failures, and all but the latest answers", async () => {
    const reads = new SharedReads<number>();
    const read = counter();
    await assert.rejects(reads.read(1, asked("a"), () => Promise.reject(new Error("no"))));
    assert.equal(await reads.read(1, asked("a"), read), 1);

    for (let other = 0; other < 200; other += 1) await reads.read(1, asked(String(other)), read);

    assert.equal(await reads.read(1, asked("a"), read), 202);
  });
});
