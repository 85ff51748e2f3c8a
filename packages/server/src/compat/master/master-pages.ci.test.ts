import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { aJobView } from "../../../test/grpc.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { ListJobsResponse } from "../gen/conductor/master.ts";
import { createJobTotal, jobsAtOffset } from "./master-pages.ts";

/** A list of so many jobs whose ids are their positions; it keeps what it was asked for. */
function aList(count: number, input = "null") {
  const asked: { readonly limit: number; readonly withPayloads: boolean }[] = [];
  const jobList: Operations["jobList"] = async ({ limit = 50, cursor = "0", includePayloads }) => {
    asked.push({ limit, withPayloads: includePayloads === true });
    const start = Number(cursor);
    const end = Math.min(count, start + limit);
    const items = Array.from({ length: end - start }, (_, index) =>
      aJobView({ id: String(start + index), input }),
    );
    return { items, nextCursor: end < count ? String(end) : undefined };
  };
  return { asked, jobList };
}

describe("jobsAtOffset", () => {
  it("gives the same as slicing the whole list", async () => {
    await fc.assert(
      fc.property(fc.nat(3_500), fc.nat(3_500), fc.nat(3_500), async (count, offset, limit) => {
        const list = aList(count);

        const page = await jobsAtOffset(list, undefined, { limit, offset }, 100);

        const wanted = limit === 0 ? 100 : limit;
        const ids = Array.from({ length: count }, (_, index) => String(index));
        assert.deepEqual(
          page.jobs.map(({ id }) => id),
          ids.slice(offset, offset + wanted),
        );
        assert.equal(page.seenCount, Math.min(count, offset + wanted));
        assert.equal(page.hasMore, offset + wanted < count);
        assert.ok(list.asked.every((request) => request.limit >= 1 && request.limit <= 1_000));
      }),
      { numRuns: 100 },
    );
  });

  it("reads what it skips without payloads", async () => {
    const list = aList(5_000);

    await jobsAtOffset(list, undefined, { limit: 10, offset: 2_500 }, 100);

    assert.deepEqual(list.asked, [
      { limit: 1_000, withPayloads: false },
      { limit: 1_000, withPayloads: false },
      { limit: 500, withPayloads: false },
      { limit: 10, withPayloads: true },
    ]);
  });

  const bad = [
    [{ limit: 1, offset: 100_001 }, /offset must be a whole number from 0 to 100000, got 100001/],
    [{ limit: 1, offset: -1 }, /offset/],
    [{ limit: 10_001, offset: 0 }, /limit must be a whole number from 0 to 10000, got 10001/],
    [{ limit: -1, offset: 0 }, /limit/],
  ] as const;
  for (const [range, message] of bad) {
    it(`refuses ${JSON.stringify(range)}`, async () => {
      await assert.rejects(
        jobsAtOffset(aList(10), undefined, range, 100),
        (error) =>
          error instanceof AppError &&
          error.code === "invalid_argument" &&
          message.test(error.message),
      );
    });
  }

  for (const [size, input, least] of [
    ["small", "x".repeat(200), 10_000],
    ["of 1 KiB", "x".repeat(1_024), 3_500],
    ["of 1 MiB", "ä".repeat(512 * 1_024), 3],
  ] as const) {
    it(`ends a page of jobs ${size} before the 4 MiB that clients take by default`, async () => {
      const list = aList(10_000, JSON.stringify(input));

      const { jobs, hasMore } = await jobsAtOffset(
        list,
        undefined,
        { limit: 0, offset: 0 },
        10_000,
      );

      const bytes = ListJobsResponse.encode({ jobs: [...jobs], total: 10_000 }).finish().length;
      assert.ok(bytes <= 4 * 1_024 * 1_024, `${bytes} bytes`);
      assert.ok(jobs.length >= least, `${jobs.length} jobs`);
      assert.equal(hasMore, jobs.length < 10_000);
    });
  }

  it("goes on where a page ended that was full", async () => {
    const list = aList(10, JSON.stringify("x".repeat(1_024 * 1_024)));
    const ids: string[] = [];

    for (let isMore = true; isMore;) {
      const page = await jobsAtOffset(list, undefined, { limit: 0, offset: ids.length }, 100);
      ids.push(...page.jobs.map(({ id }) => id));
      isMore = page.hasMore;
    }

    assert.deepEqual(ids, ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]);
  });

  it("gives a job alone that is larger than a page", async () => {
    const list = aList(2, JSON.stringify("x".repeat(5 * 1_024 * 1_024)));

    const page = await jobsAtOffset(list, undefined, { limit: 0, offset: 0 }, 100);

    assert.equal(page.jobs.length, 1);
  });
});

describe("createJobTotal", () => {
  const jobCounts = async () => ({ pending: 5_000, running: 3_000, dead: 2_000 });
  const page = { jobs: [], seenCount: 10, hasMore: true };

  for (const [status, count, expected] of [
    ["pending", 0, 5_000],
    ["running", 0, 3_000],
    ["failed", 0, 2_000],
    ["completed", 2_345, 2_345],
    ["completed", 1_000_000, 10_000],
    ["", 4_567, 4_567],
  ] as const) {
    it(`says ${expected} of ${JSON.stringify(status)} when the list has ${count}`, async () => {
      const total = createJobTotal({ jobCounts, jobList: aList(count).jobList });

      assert.equal(await total(status, page), expected);
    });
  }

  it("says what was seen at the end of a list, and more than that before it", async () => {
    const total = createJobTotal({ jobCounts, jobList: aList(1_000_000).jobList });

    const totals = [
      await total("completed", { jobs: [], seenCount: 7, hasMore: false }),
      await total("completed", { jobs: [], seenCount: 20_000, hasMore: true }),
    ];

    assert.deepEqual(totals, [7, 20_001]);
  });

  it("counts finished jobs at most every ten seconds", async () => {
    const list = aList(2_000);
    let nowMs = 0;
    const total = createJobTotal({ jobCounts, jobList: list.jobList }, () => nowMs);
    const readsAt = async (ms: number): Promise<number> => {
      nowMs = ms;
      await total("completed", page);
      return list.asked.length;
    };

    assert.deepEqual([await readsAt(0), await readsAt(9_999), await readsAt(10_000)], [2, 2, 4]);
  });
});
