import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { AppError } from "../../../base/errors.ts";
import { newJobId } from "../../../base/job-id.ts";
import { SEARCH_MS_MAX } from "../../../base/limits.ts";
import { searchJobs, type JobSearch } from "./search-jobs.ts";

const START_MS = Date.parse("2026-11-22T10:00:00Z");
const JOBS = 100_000;
const HOUR_MS = 3_600_000;

/** A history of one job each ten seconds, newest first, in which only some match. */
const history = Array.from({ length: JOBS }, (_, index) => newJobId(START_MS - index * 10_000));

function aSearch(
  matching: readonly number[],
  given: Partial<JobSearch<string>> = {},
): JobSearch<string> {
  const matches = matching.map((index) => history[index] ?? assert.fail());
  return {
    limit: 2,
    before: undefined,
    createdAfter: undefined,
    find: async ({ before = "g", downTo = "" }, limit) =>
      matches.filter((id) => id < before && id >= downTo).slice(0, limit),
    idBelow: async (before, count) =>
      history[(before === undefined ? -1 : history.indexOf(before)) + count],
    ...given,
  };
}

describe("a search through the history", () => {
  it("finds jobs however far apart they are, in their order", async () => {
    const found = await searchJobs(aSearch([10, 70_000]));

    assert.deepEqual(found, { items: [history[10], history[70_000]], stoppedAt: undefined });
  });

  it("ends at the first job", async () => {
    const found = await searchJobs(aSearch([JOBS - 1]));

    assert.deepEqual(found, { items: [history[JOBS - 1]], stoppedAt: undefined });
  });

  it("goes on where it stopped when its time was over, and misses nothing", async () => {
    const items: string[] = [];
    let before: string | undefined;
    let rounds = 0;
    do {
      let ms = 0;
      const nowMs = () => (ms += SEARCH_MS_MAX);
      const found = await searchJobs(aSearch([10, 5_000, 70_000], { limit: 9, before, nowMs }));
      items.push(...found.items);
      before = found.stoppedAt;
      rounds += 1;
    } while (before !== undefined);

    assert.deepEqual(items, [history[10], history[5_000], history[70_000]]);
    assert(rounds > 3);
  });

  it("answers what it found when a later stretch takes too long", async () => {
    const search = aSearch([10]);
    const find: typeof search.find = async (stretch, limit) => {
      if (stretch.before !== undefined) throw new AppError("query_timed_out", "too long");
      return search.find(stretch, limit);
    };

    const found = await searchJobs({ ...search, find });

    assert.deepEqual(found.items, [history[10]]);
    assert.notEqual(found.stoppedAt, undefined);
  });

  it("looks no further back than a job can have been created", async () => {
    let oldest = "g";
    const search = aSearch([], { createdAfter: new Date(START_MS - HOUR_MS) });
    const find: typeof search.find = async ({ downTo = "" }) => {
      oldest = downTo;
      return [];
    };

    assert.equal((await searchJobs({ ...search, find })).stoppedAt, undefined);
    assert.equal(oldest, history[17_999]);
  });
});
