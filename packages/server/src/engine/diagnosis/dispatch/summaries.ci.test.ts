import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SummaryView } from "../../queues/domain/queue-view.ts";
import { Summaries } from "./summaries.ts";

describe("summaries", () => {
  it("ask the database once for all who watch", async () => {
    let readCount = 0;
    const summaries = new Summaries(async () => ({ sequence: (readCount += 1), queues: [] }));
    const { signal } = new AbortController();

    const watches = Array.from({ length: 20 }, () => summaries.watch(1, signal));
    const first = await Promise.all(watches.map((watch) => watch.next()));
    await Promise.all(watches.map((watch) => watch.return(undefined)));

    assert.equal(readCount, 1);
    assert(first.every(({ value }) => value?.sequence === 1));
  });

  it("tell changes only", async () => {
    const sequences = [7, 7, 8];
    const read = async (): Promise<SummaryView> => ({
      sequence: sequences.shift() ?? 9,
      queues: [],
    });
    const watch = new Summaries(read).watch(1, new AbortController().signal);

    const told = [(await watch.next()).value?.sequence, (await watch.next()).value?.sequence];
    await watch.return(undefined);

    assert.deepEqual(told, [7, 8]);
  });

  it("ask again after a failure", async () => {
    let isAway = true;
    const summaries = new Summaries(async () => {
      if (isAway) throw new Error("away");
      return { sequence: 1, queues: [] };
    });
    const { signal } = new AbortController();

    await assert.rejects(summaries.watch(1, signal).next(), /away/);
    isAway = false;
    const watch = summaries.watch(1, signal);

    assert.equal((await watch.next()).value?.sequence, 1);
    await watch.return(undefined);
  });
});
