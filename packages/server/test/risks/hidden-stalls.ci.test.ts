/** Stalls that look like running work, and a repair that looks like a stall. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, RetryAfter, task } from "@baton/sdk";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aPlace, type Place } from "./a-place.ts";

const OWN_JOBS = "lane_id in (select id from baton.lane where namespace_id = OWN)";

const kinds = async ({ client }: Place) => (await client.risks()).map(({ kind }) => kind);
const messageOf = async ({ client }: Place) =>
  (await client.risks())[0]?.subjects[0]?.message ?? "";
const untilCount = ({ query }: Place, rows: string, count: number) =>
  until(async () => (await query(`select from ${rows}`)).rowCount === count);

function aHang({ t }: Place): Promise<null> {
  const end = Promise.withResolvers<null>();
  t.after(() => end.resolve(null));
  return end.promise;
}

/** By then the server has replaced the lease batches of long attempts with young ones. */
const ageLeases = ({ query }: Place, time: string) =>
  query(
    `with job as (update baton.job set leased_at = leased_at - $1::interval where ${OWN_JOBS} and state = 'running' returning id)
     update baton.lease_batch set generation = 1 where job_ids && array(select id from job)`,
    time,
  );

describe("the list of risks", () => {
  const baton = new TestedBaton();

  it("has a handler that keeps its permit long after its timeout", async (t) => {
    const place = await aPlace(baton, t);
    const hang = aHang(place);
    await place.deploy({
      tasks: [task({ name: "t", limits: [{ count: 1 }], run: (_input: null) => hang })],
    });
    await place.client.enqueue("t", null);
    await untilCount(place, `baton.job where ${OWN_JOBS} and state = 'running'`, 1);

    await ageLeases(place, "2 hours");

    assert.deepEqual(await kinds(place), ["jobs_stalled"]);
    assert.match(await messageOf(place), /^The job .* timed out\..* Restart the worker/);
  });

  it("has jobs that are prefetched behind a hung handler, but not a long job alone", async (t) => {
    const place = await aPlace(baton, t);
    const hang = aHang(place);
    await place.deploy({
      slots: 1,
      prefetch: 10,
      tasks: [task({ name: "t", run: (_input: null) => hang })],
    });
    const addAndAge = async (count: number) => {
      await place.client.enqueue("t", null);
      await untilCount(place, `baton.job where ${OWN_JOBS} and state = 'running'`, count);
      await ageLeases(place, "10 minutes");
      return kinds(place);
    };

    assert.deepEqual([await addAndAge(1), await addAndAge(2)], [[], ["jobs_stalled"]]);
    assert.match(await messageOf(place), /^The worker .* has prefetched .* lower its `prefetch`/);
  });

  it("has a step that fails in many runs", async (t) => {
    const place = await aPlace(baton, t);
    let thirdCount = 0;
    const fail = ({ attempt }: { attempt: number }) => {
      if (attempt === 3) thirdCount += 1;
      return Promise.reject(new RetryAfter(attempt < 3 ? 1 : 86_400_000, "503"));
    };
    const run = durable({
      name: "w",
      run: (_input: null, ctx) => ctx.step("call", fail, { maxAttempts: 20 }),
    });
    await place.deploy({ workflows: [run] });
    const addAndAge = async (count: number) => {
      const total = thirdCount + count;
      for (let n = 0; n < count; n += 1) await place.client.runs.start("w", null);
      await until(() => thirdCount === total);
      await untilCount(place, `baton.job where ${OWN_JOBS}`, 0);
      await place.query(
        "update baton.run set created_at = created_at - interval '10 minutes' where namespace_id = OWN",
      );
      return kinds(place);
    };

    assert.deepEqual([await addAndAge(1), await addAndAge(3)], [[], ["steps_failing"]]);
  });

  it("does not count the time for which a redriven job was dead as a wait", async (t) => {
    const place = await aPlace(baton, t);
    const hang = aHang(place);
    const run = (input: string) => (input === "die" ? Promise.reject(new Fatal("no")) : hang);
    await place.deploy({ slots: 1, prefetch: 0, tasks: [task({ name: "t", run })] });
    const dead = await place.client.enqueue("t", "die");
    await assert.rejects(dead.result());
    await place.client.enqueue("t", "hang");
    await untilCount(place, `baton.job where ${OWN_JOBS} and state = 'running'`, 1);
    await place.query(
      "update baton.job_dead set created_at = created_at - interval '1 hour' where id = $1",
      dead.id,
    );

    await place.client.redrive(dead.id);

    assert.deepEqual(await kinds(place), []);
  });
});
