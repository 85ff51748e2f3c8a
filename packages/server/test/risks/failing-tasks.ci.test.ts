/** A task whose attempts all fail is listed, however slow its retries are. A single failure of a healthy task is not. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import type { AttemptOutcome } from "../../src/engine/outcomes/dispatch/outcomes.ts";
import { anEngine, aPlayedWorker, refOf } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";

type Played = Omit<AttemptOutcome, "jobId" | "attempt">;
/** The outcomes of one job's attempts. */
type Story = readonly Played[];

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const error = { code: "HttpError", message: "503" };
const SUCCEEDS: Story = [{ kind: "succeeded", result: "null" }];
const FAILS: Story = [{ kind: "retry", error, delayMs: DAY_MS }];
const SNOOZES_AFTER_A_FAILURE: Story = [
  { kind: "retry", error, delayMs: 0 },
  { kind: "snoozed", delayMs: DAY_MS },
];
const dies = (code: string): Story => [{ kind: "failed", error: { code, message: "No." } }];
const times = (count: number, story: Story): readonly Story[] =>
  Array.from({ length: count }, () => story);

/** Plays the jobs of the task `hook` in turn, lets time pass, and returns the engine's operations. */
async function after(t: TestContext, stories: readonly Story[], passedMs: number) {
  const cleanup = testCleanup(t);
  const engine = await anEngine(await aDatabase(cleanup), cleanup);
  const worker = await aPlayedWorker(engine, { tasks: [{ name: "hook", maxAttempts: 9 }] });
  for (const story of stories) {
    await engine.operations.submit([{ task: "hook", input: "null" }]);
    for (const outcome of story)
      await worker.connection.outcomes([
        { ...refOf(await worker.job()), durationMs: 1, ...outcome },
      ]);
    await engine.counting.flowWriter.passOnce();
  }
  await engine.skipTime(passedMs);
  return engine.operations;
}

const CASES: readonly (readonly [string, readonly Story[], minutes: number, listed: number])[] = [
  ["30 jobs have each failed once", times(30, FAILS), 1, 30],
  ["10 jobs have failed just after a success", [SUCCEEDS, ...times(10, FAILS)], 1, 10],
  ["two jobs have failed since its last success", [SUCCEEDS, FAILS, FAILS], 6, 2],
  ["its only attempt ever has failed", [FAILS], 6, 1],
  ["two jobs have failed only a minute ago", [SUCCEEDS, FAILS, FAILS], 1, 0],
  ["one job has failed once since its last success", [SUCCEEDS, FAILS], 120, 0],
  ["a job has succeeded after the failures", [...times(10, FAILS), SUCCEEDS], 120, 0],
  ["its job has snoozed after a failure", [SNOOZES_AFTER_A_FAILURE], 120, 0],
];

describe("a task with slow retries", () => {
  for (const [situation, stories, minutes, count] of CASES)
    it(`is ${count > 0 ? "listed with its error" : "not listed"} if ${situation}`, async (t) => {
      const operations = await after(t, stories, minutes * MINUTE_MS);

      const risks = await operations.riskList();

      assert.deepEqual(
        risks
          .filter(({ kind }) => kind === "jobs_failing")
          .flatMap(({ subjects }) => subjects.map((one) => [one.task, one.count, one.detail])),
        count > 0 ? [["hook", count, "HttpError: 503"]] : [],
      );
    });

  it("stands above a few newer dead jobs, of which the larger group comes first", async (t) => {
    const stories = [...times(10, FAILS), ...times(2, dies("Older")), dies("Newer")];
    const operations = await after(t, stories, MINUTE_MS);

    const risks = await operations.riskList();

    assert.deepEqual(
      risks.flatMap(({ kind, subjects }) => subjects.map(({ count }) => `${count} ${kind}`)),
      ["10 jobs_failing", "2 jobs_dead", "1 jobs_dead"],
    );
  });
});
