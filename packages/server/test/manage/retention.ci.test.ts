import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { Fatal, type HandlerContext } from "@baton/sdk";

import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aManagedServer, type ManagedServer } from "./a-managed-server.ts";

describe("jobs with a retention of their own", () => {
  const cleanup = suiteCleanup();
  let baton: ManagedServer;
  before(async () => {
    baton = await aManagedServer(cleanup);
  });

  const aServedTask = async (options: object) => {
    const task = await baton.aTask(options);
    await baton.worker({ tasks: [task] });
    return task;
  };
  const run = (input: unknown) => {
    if (input === "die") throw new Fatal("no");
  };
  /** Lets this much time pass for the finished jobs, and waits until the server has looked at all that are then due. */
  const pass = async (interval: string) => {
    await baton.pool.query("update baton.job_expiry set delete_at = delete_at - $1::interval", [
      interval,
    ]);
    const due = "select from baton.job_expiry where delete_at <= now()";
    await until(async () => (await baton.pool.query(due)).rowCount === 0);
  };
  const kept = async (jobs: Record<string, { id: string }>) => {
    const { rows } = await baton.pool.query<{ id: string }>(
      "select id from baton.job_finished union all select id from baton.job",
    );
    return Object.keys(jobs).filter((name) => rows.some(({ id }) => id === jobs[name]?.id));
  };
  const ended = async (task: string, input: unknown, state: string, options: object = {}) => {
    const job = await baton.client.enqueue(task, input, options);
    if (state === "cancelled") await job.cancel();
    await baton.reaches(job.id, state);
    return job;
  };

  it("are deleted when the retention of their state is over, unless something needs them", async () => {
    const { name: brief } = await aServedTask({ run, retention: "1h", deadRetention: "3h" });
    const { name: plain } = await aServedTask({ run });
    const { name: ordered } = await aServedTask({
      run,
      deadRetention: "1h",
      limits: [{ ordered: true }],
    });
    const { name: once } = await aServedTask({
      deadRetention: "1h",
      idempotent: false,
      run: () => Promise.reject(new Error("timeout")),
    });
    await baton.client.workflows.put({ name: "flow", steps: { only: { task: brief } } });
    const { steps } = await baton.client.runs.wait(
      (await baton.client.runs.start("flow", null)).id,
    );
    const jobs = {
      succeeded: await ended(brief, 1, "succeeded"),
      cancelled: await ended(brief, 1, "cancelled", { delay: "1h" }),
      ownOption: await ended(plain, "die", "dead", { deadRetention: "1h" }),
      unhandled: await ended(plain, "die", "dead", { retention: "1h" }),
      dead: await ended(brief, "die", "dead"),
      longer: await ended(brief, 1, "succeeded", { retention: "3h" }),
      plain: await ended(plain, 1, "succeeded"),
      waiting: await baton.client.enqueue(brief, 1, { delay: "9h" }),
      blocking: await ended(ordered, "die", "dead"),
      inDoubt: await ended(once, 1, "dead"),
      step: { id: steps[0]?.jobId ?? "" },
    };
    const needed = ["plain", "waiting", "blocking", "inDoubt", "step"];

    await pass("2 hours");
    assert.deepEqual(await kept(jobs), ["unhandled", "dead", "longer", ...needed]);

    await baton.client.limits.skip(jobs.blocking.id);
    await pass("2 hours");
    assert.deepEqual(await kept(jobs), [
      "unhandled",
      ...needed.filter((name) => name !== "blocking"),
    ]);
  });

  it("count from the new end after a redrive, and pass the retention on to the job of a failure hook", async () => {
    const { name: second } = await aServedTask({
      deadRetention: "1h",
      run: (_: unknown, ctx: HandlerContext) => run(ctx.job.attempt === 1 ? "die" : 1),
    });
    const { name: hooked } = await aServedTask({
      run,
      retention: "1h",
      deadRetention: "1h",
      onFailure: () => undefined,
    });
    const redriven = await ended(second, 1, "dead");
    await baton.client.redrive(redriven.id);
    await baton.reaches(redriven.id, "succeeded");
    const dead = await ended(hooked, "die", "dead");
    const hookIds = async () => {
      const { rows } = await baton.pool.query<{ id: string }>(
        "select id from baton.job_finished where $1 = any(tags)",
        [`failure-of:${dead.id}`],
      );
      return rows;
    };
    await until(async () => (await hookIds()).length === 1);

    await pass("2 hours");

    assert.deepEqual([await kept({ redriven, dead }), await hookIds()], [["redriven"], []]);
  });

  it("are kept while their failure hook is pending, so that it gets their large input", async () => {
    const lengths: number[] = [];
    const { name } = await aServedTask({
      run: () => run("die"),
      deadRetention: "1h",
      onFailure: ({ input }: { input: string }) => void lengths.push(input.length),
    });
    // Until this trigger is dropped, the hook stays pending, as it does during a rollback to release 0.4.
    await baton.pool.query(`
      create function public.keep() returns trigger language plpgsql as 'begin return null; end';
      create trigger keep before delete on baton.failure_hook for each row execute function public.keep()`);
    const photo = "x".repeat(2 << 20);
    const dead = await ended(name, photo, "dead");

    await pass("2 hours");

    const abandoned = await baton.pool.query("select from baton.stored_value where is_abandoned");
    await baton.pool.query("drop function public.keep cascade");
    assert.equal(abandoned.rowCount, 0);
    await until(() => lengths.length > 0);
    assert.deepEqual(lengths, [photo.length]);
    await pass("10 minutes");
    assert.deepEqual(await kept({ dead }), []);
  });

  it("show every attempt the same time of creation", async () => {
    const seen: number[] = [];
    const task = await aServedTask({
      retention: "1h",
      retry: { baseMs: 1 },
      run: (_: unknown, { job }: HandlerContext) => {
        seen.push(job.createdAt.getTime());
        if (job.attempt === 1) throw new Error("again");
      },
    });

    // Only a job whose lane has no backlog is leased by its insert, and a new lane may count as having one.
    const created: number[] = [];
    for (const options of [{}, {}, { uniqueKey: "key" }]) {
      const job = await baton.client.enqueue(task, 1, options);
      await job.result();
      created.push((await job.get()).createdAt.getTime());
    }

    assert.deepEqual(
      seen,
      created.flatMap((ms) => [ms, ms]),
    );
  });
});
