/** What a forecast says of a queue at a steady pace is what happens then. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { anEngine, aPlayedWorker, refOf } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const JOBS = 1_500;
const SLOTS = 40;
/** So long that what the server and the database add to a job is small, also on a busy machine. */
const JOB_MS = 1_000;

describe("a forecast", () => {
  const cleanup = suiteCleanup();

  it("for a queue that drains at a steady pace is right within 25 %", async () => {
    const engine = await anEngine(await aDatabase(cleanup), cleanup);
    const operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR);
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "t" }], slots: SLOTS });
    const jobs = Array.from({ length: JOBS }, () => ({ task: "t", input: "1" }));
    await operations.submit(jobs);
    let [takenCount, doneCount] = [0, 0];
    const startMs = performance.now();
    const slot = async (): Promise<void> => {
      while (takenCount < JOBS) {
        takenCount += 1;
        const ref = refOf(await worker.job());
        await sleep(JOB_MS);
        doneCount += 1;
        await worker.connection.outcomes([{ ...ref, kind: "succeeded", durationMs: JOB_MS }]);
      }
    };
    const working = Promise.all(Array.from({ length: SLOTS }, slot));
    await until(async () => {
      await sleep(50);
      return doneCount > JOBS / 3;
    });

    const [atMs, explanation] = [Date.now(), await operations.queueExplain("default")];
    await working;
    const tookMs = Date.now() - atMs;

    const { forecast } = explanation;
    assert.ok(forecast?.kind === "known", JSON.stringify(explanation));
    const saidMs = forecast.at.getTime() - atMs;
    const seen = `said ${Math.round(saidMs)} ms, took ${tookMs} ms, after ${Math.round(performance.now() - startMs)} ms`;
    assert.ok(Math.abs(saidMs - tookMs) < tookMs * 0.25, seen);
    console.log(seen);
  });
});
