/** Schedules that stand beside their tasks, from the worker's start to their jobs, and the commands that show them. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task, type Schedule } from "@baton/sdk";

import { startBaton } from "../../src/testing.ts";

describe("a task with schedules", () => {
  const clock = task({ name: "clock", run: (input: { at: string }) => input.at }).schedule({
    name: "each-second",
    every: { intervalMs: 1_000 },
    input: { at: "${tick.nominalTime}" },
  });

  it("tells the server of them when its worker connects, and runs their jobs", async () => {
    await using baton = await startBaton({ tasks: [clock], source: "clocks", version: "2" });
    const { schedules } = baton.client;

    const schedule = await firstRun(() => schedules.list());
    const ticks = [];
    for await (const tick of schedules.ticks("each-second")) ticks.push(tick);

    assert.deepEqual(
      [schedule.name, schedule.source, schedule.job.task],
      ["each-second", { name: "clocks", version: "2" }, "clock"],
    );
    const first = ticks.at(-1);
    const job = await baton.client.job(first?.jobId ?? "").result();
    assert.equal(job, first?.nominalAt.toISOString());
  });

  it("keeps the worker from starting if the server refuses it", async () => {
    const bad = task({ name: "bad", run: () => 1 }).schedule({ cron: "61 * * * *" });

    await assert.rejects(startBaton({ tasks: [bad, clock] }), /schedule "bad"/);
  });

  it("refuses an unknown option, and two schedules with one name", () => {
    const cron = { cron: "* * * * *" };
    const make = () => task({ name: "t", run: () => 1 }).schedule(cron);

    assert.throws(() => make().schedule(cron), /task "t" has two schedules with the name "t"/);
    assert.throws(() => make().schedule({ ...cron, name: "u", ...{ zone: "UTC" } }), /"zone"/);
  });
});

/** The only schedule, as soon as it has run. */
async function firstRun(list: () => AsyncIterable<Schedule>): Promise<Schedule> {
  for (;;) {
    for await (const schedule of list()) if (schedule.lastAt !== undefined) return schedule;
  }
}
