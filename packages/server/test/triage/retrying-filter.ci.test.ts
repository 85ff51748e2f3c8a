/** The filter `isRetrying`, against jobs in every condition that could be mistaken for a retry. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { JobFilter } from "../../src/engine/jobs/domain/job-filter.ts";
import type { AttemptOutcome } from "../../src/engine/outcomes/dispatch/outcomes.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const HOUR_MS = 3_600_000;
const error = { code: "SmtpError", message: "Refused by host 7" };

describe("the filter for retrying jobs", () => {
  const cleanup = suiteCleanup();
  let operations: StartedEngine["operations"];
  const tagsOf = async (filter: JobFilter) =>
    (await operations.jobList({ filter })).items.flatMap(({ tags }) => tags).sort();

  before(async () => {
    const engine = await anEngine(await aDatabase(cleanup), cleanup);
    ({ operations } = engine);
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "mail", maxAttempts: 9 }] });
    const outcomes: Record<string, Omit<AttemptOutcome, "jobId" | "attempt">> = {
      dead: { kind: "failed", error },
      snoozed: { kind: "snoozed", delayMs: HOUR_MS },
      later: { kind: "retry", error, delayMs: HOUR_MS },
      due: { kind: "retry", error: { ...error, message: "No such user" }, delayMs: HOUR_MS },
    };
    for (const [tag, outcome] of Object.entries(outcomes)) {
      await operations.submit([{ task: "mail", input: "null", tags: [tag] }]);
      await worker.connection.outcomes([
        { ...refOf(await worker.job()), durationMs: 1, ...outcome },
      ]);
    }
    await until(async () => (await tagsOf({ states: ["scheduled"] })).length === 3);
    await operations.queuePause("default", undefined);
    await operations.bulkChange({ tag: "due" }, { delayMs: 0 }, undefined);
    await operations.submit([{ task: "mail", input: "null", tags: ["delayed"], delayMs: HOUR_MS }]);
    await until(async () => (await tagsOf({ states: ["queued"] })).length === 1);
  });

  it("matches the jobs that the figure counts, whether they are scheduled or queued", async () => {
    const { items } = await operations.taskHealth({ period: "1h" });

    assert.equal(items[0]?.retrying, 2);
    assert.deepEqual(await tagsOf({ isRetrying: true }), ["due", "later"]);
    assert.deepEqual(await tagsOf({ isRetrying: false }), ["dead", "delayed", "snoozed"]);
  });

  it("finds retrying jobs by an error code, and by the fingerprint of a group", async () => {
    const { fingerprint } = present((await operations.errorList({})).groups[0]);

    assert.deepEqual(await tagsOf({ errorCode: "SmtpError", isRetrying: true }), ["due", "later"]);
    assert.deepEqual(await tagsOf({ errorCode: fingerprint }), ["dead", "later"]);
  });

  it("counts retries apart from jobs that were delayed on purpose", async () => {
    const { counts, kinds } = await operations.jobCount({}, { includeKinds: true });

    assert.deepEqual(counts, (await operations.jobCount({})).counts);
    assert.deepEqual(
      kinds?.map(({ kind, task, count, firstRunAt }) => [
        kind,
        task,
        count,
        firstRunAt !== undefined,
      ]),
      [
        ["dead", "mail", 1, false],
        ["retrying", "mail", 2, true],
        ["scheduled", "mail", 2, true],
      ],
    );
  });

  it("keeps a bulk change away from the delayed jobs", async () => {
    const { id } = await operations.bulkChange({ isRetrying: true }, { priority: 5 }, undefined);
    await until(async () => (await operations.bulkGet(id)).state === "done");

    const { items } = await operations.jobList({});
    assert.deepEqual(
      items.flatMap(({ tags, priority }) => (priority === 5 ? tags : [])),
      ["due", "later"],
    );
  });
});
