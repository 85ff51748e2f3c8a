/** Circuit breakers, reported usage and named 429s in the incidents that users of other systems have reported. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { before, describe, it, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";

import { createClient, createWorker, durable, Fatal, RateLimited, task } from "@baton/sdk";
import { pino } from "pino";

import { readConfig } from "../../src/config/config.ts";
import { startServer } from "../../src/main.ts";
import { aTappedServer, type TappedServer } from "../combinations/a-tapped-server.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { until } from "../until.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
const retry = { baseMs: 1 };
const QUICK = { failures: 1, probeMs: 1, probeMaxMs: 5 };
const SLOW = { failures: 1, probeMs: HOUR_MS };

interface Context {
  readonly signal: AbortSignal;
  readonly reportUsage?: (units: number) => void;
}
interface Item<Input> {
  readonly input: Input;
  succeed(): void;
  fail(error: Error): void;
}
type Code = (input: string, ctx: Context) => unknown;

function down(): never {
  throw new Error("503 from the endpoint");
}

async function hang({ signal }: Context): Promise<never> {
  if (!signal.aborted) await once(signal, "abort");
  throw signal.reason;
}

/** A client and workers in a namespace of their own. */
function aTenant(t: ReturnType<typeof testCleanup>, port: number, namespace: string) {
  const options = { address: `127.0.0.1:${port}`, logger, namespace };
  const client = createClient(options);
  t.after(() => client.close());
  const start = async (more: object) => {
    const worker = createWorker({ ...options, tasks: [], leaseMs: 120_000, ...more });
    t.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  const jobs = async (limits: readonly object[], run: Code, more: object = {}) => {
    const call = task({ name: "call", limits, maxAttempts: 3, retry, run, ...more });
    const worker = await start({ tasks: [call] });
    const send = (input: string, own: object = {}) => client.enqueue(call, input, own);
    return Object.assign(send, { worker, call });
  };
  const steps = async (limits: readonly object[], code: Code, more: object = {}) => {
    const own = { limits, maxAttempts: 3, retry, ...more };
    const call = durable({
      name: "call",
      run: (input: string, ctx) => ctx.step("call", (step) => code(input, step), own),
    });
    const worker = await start({ workflows: [call] });
    return Object.assign((input: string) => client.runs.start(call, input), { worker });
  };
  const tripped = () => until(async () => (await client.limits.listBreakers()).length === 1);
  /** The job's state, once it has left the queue. */
  const placed = async (id: string) => {
    let state = "";
    await until(async () => (state = (await client.getJob(id)).state) !== "queued");
    return state;
  };
  return { client, start, jobs, steps, tripped, placed };
}

describe("limits in a provider's incident", () => {
  const cleanup = suiteCleanup();
  let shared: TappedServer;
  let siteCount = 0;
  before(async () => void (shared = await aTappedServer(cleanup)));
  const aSite = (test: TestContext) => {
    const t = testCleanup(test);
    t.after(() => void (shared.tap.see = quiet));
    return { t, ...aTenant(t, shared.server.grpcPort, `site-${(siteCount += 1)}`) };
  };
  const skipTime = (ms: number) => shared.server.skipTime(ms);

  for (const kind of ["jobs", "steps"] as const) {
    for (const end of ["times out", "is cancelled", "is fatal", "gets a 429", "loses its worker"]) {
      it(`lets ${kind} go on after a probe that ${end}`, async (t) => {
        const site = aSite(t);
        const calls: string[] = [];
        const code: Code = (input, ctx) => {
          calls.push(input);
          if (calls.length === 1) down();
          if (calls.length > 2) return input;
          if (end === "is fatal") throw new Fatal("404");
          if (end === "gets a 429") throw new RateLimited(10, { limit: "api" });
          return hang(ctx);
        };
        const limits = [{ name: "api", breaker: QUICK }];
        const timeout = kind === "jobs" ? { attemptTimeoutMs: 500 } : { timeoutMs: 500 };
        const send = await site[kind](limits, code, end === "times out" ? timeout : {});
        const probe = await send("probe");
        await until(() => calls.length >= 2);
        const next = await send("next");

        if (end === "is cancelled") await probe.cancel();
        if (end === "loses its worker") {
          await send.worker.stop();
          await site[kind](limits, code);
        }

        assert.equal(await next.result(), "next");
        assert.deepEqual(await site.client.limits.listBreakers(), []);
      });
    }

    it(`counts a report of ${kind} once although the answer to its commit is lost`, async (t) => {
      const site = aSite(t);
      let [callCount, lostCount] = [0, 0];
      const limit = { rate: { count: 100, perMs: HOUR_MS }, permits: 1 };
      const isSettling = (text: string) =>
        kind === "jobs"
          ? text.includes("given(key, next_in_ms)")
          : text.includes("insert into baton.step_limit_key");
      const send = await site[kind]([limit], (_input, ctx) => {
        if ((callCount += 1) > 1) return;
        ctx.reportUsage?.(100);
        shared.tap.see = ({ committed }) =>
          lostCount === 0 && committed?.some(isSettling)
            ? ((lostCount += 1), "lose_answer")
            : undefined;
      });
      await (await send("a")).result();
      const next = await send("b");
      if (kind === "jobs") assert.equal(await site.placed(next.id), "waiting");

      await skipTime(HOUR_MS);
      await next.result();

      assert.deepEqual([callCount, lostCount], [2, 1]);
    });

    it(`does not repeat a paid call of ${kind} whose usage is missing`, async (t) => {
      let callCount = 0;
      const limit = { rate: { count: 1_000, perMs: 1_000 }, permits: 1 };
      const send = await aSite(t)[kind]([limit], (_input, ctx) => {
        callCount += 1;
        ctx.reportUsage?.(Number.NaN);
      });

      await (await send("a")).result().catch(quiet);

      assert.equal(callCount, 1);
    });

    it(`ends ${kind} that report the largest number`, async (t) => {
      const limit = { rate: { count: 1, perMs: HOUR_MS }, permits: 1 };
      const send = await aSite(t)[kind]([limit], (input, ctx) => {
        ctx.reportUsage?.(Number.MAX_VALUE);
        return input;
      });

      assert.equal(await (await send("a")).result(), "a");
    });
  }

  for (const [kind, count, priority] of [
    ["jobs", 1, 10],
    ["jobs", 2, 10],
    ["jobs", 3, 10],
    ["jobs", 3, 0],
    ["steps", 3, 0],
  ] as const) {
    it(`serves healthy ${kind} behind ${count} poison ones of priority ${priority}`, async (t) => {
      const sent = Promise.withResolvers<void>();
      let [failedCount, isServed] = [0, false];
      const breaker = { failures: 1, probeMs: 500, probeMaxMs: 500 };
      const send = await aSite(t)[kind]([{ count: 1, breaker }], async (input) => {
        await sent.promise;
        if (input === "healthy") return void (isServed = true);
        failedCount += 1;
        down();
      });
      for (let n = 0; n < count; n += 1) await send("poison", { priority });
      await send("healthy");
      sent.resolve();

      // That is more than the attempts of all poison jobs together.
      await until(() => isServed || failedCount > 15);

      assert.ok(isServed, `${failedCount} probes, and all were poison`);
    });
  }

  it("keeps a key open when the one poison job is an item of a batch", async (t) => {
    const { client, start, tripped, placed } = aSite(t);
    const call = task({
      ...{ name: "call", maxAttempts: 3, retry, batch: { size: 10, waitMs: 1 } },
      limits: [{ breaker: { probeMs: HOUR_MS } }],
      run(items: readonly Item<string>[]) {
        for (const item of items)
          if (item.input === "poison") item.fail(new Error("cannot parse"));
          else item.succeed();
      },
    });
    await start({ tasks: [call] });
    await client.enqueue("call", "poison");
    await tripped();

    const healthy = await client.enqueue("call", "healthy");

    assert.notEqual(await placed(healthy.id), "waiting");
  });

  it("brings batches through an outage, and serves each item once", async (t) => {
    const { client, start } = aSite(t);
    let failedCount = 0;
    const served: number[] = [];
    const call = task({
      ...{ name: "call", maxAttempts: 3, retry, batch: { size: 20, waitMs: 1 } },
      limits: [{ count: 1, counts: "batches", breaker: { ...QUICK, failures: 2 } }],
      run(items: readonly Item<number>[]) {
        if ((failedCount += 1) <= 10) down();
        served.push(...items.map(({ input }) => input));
        for (const item of items) item.succeed();
      },
    });
    await start({ tasks: [call] });
    const inputs = Array.from({ length: 200 }, (_, n) => n);

    await (await client.enqueueMany("call", inputs)).results();

    assert.deepEqual(
      served.toSorted((a, b) => a - b),
      inputs,
    );
  });

  it("keeps a key open after a poison job while a long healthy job runs", async (t) => {
    const { jobs, tripped, placed } = aSite(t);
    const send = await jobs([{ breaker: { probeMs: HOUR_MS } }], (input, ctx) =>
      input === "long" ? hang(ctx) : input === "poison" ? down() : input,
    );
    await placed((await send("long")).id);
    await send("poison");
    await tripped();

    const healthy = await send("healthy");

    assert.notEqual(await placed(healthy.id), "waiting");
  });

  it("stays tripped when a call that began before the trip succeeds", async (t) => {
    const { client, jobs, tripped, placed } = aSite(t);
    const answer = Promise.withResolvers<void>();
    const send = await jobs([{ breaker: SLOW }], (input) =>
      input === "slow" ? answer.promise : down(),
    );
    const slow = await send("slow");
    await placed(slow.id);
    await send("a");
    await tripped();

    answer.resolve();
    await slow.result();

    assert.equal((await client.limits.listBreakers()).length, 1);
  });

  it("makes all jobs due at a reset, also those of earlier probes", async (t) => {
    const { client, jobs, tripped, placed } = aSite(t);
    let isDown = true;
    const send = await jobs([{ breaker: SLOW }], () => isDown && down());
    const first = await send("first");
    await tripped();
    const second = await send("second");
    await placed(second.id);
    await skipTime(HOUR_MS);
    await until(async () => (await client.limits.listBreakers())[0]?.jobId === second.id);
    isDown = false;

    await client.limits.resetBreaker("call/limit", "");
    await second.result();

    assert.equal(await first.result(), false);
  });

  for (const change of ["reset", "removed from its limit", "deleted with its limit"]) {
    it(`releases a backlog and the failed job when the breaker is ${change}`, async (t) => {
      const { client, jobs, tripped } = aSite(t);
      let isDown = true;
      const send = await jobs([], () => isDown && down());
      const limit = { name: "api", task: "call", count: 50 };
      await client.limits.set({ ...limit, breaker: SLOW });
      const failed = await send("first");
      await tripped();
      const backlog = await client.enqueueMany(
        "call",
        Array(change === "reset" ? 2_000 : 200).fill("a"),
      );
      isDown = false;

      if (change === "reset") await client.limits.resetBreaker("api", "");
      else if (change === "removed from its limit") await client.limits.set(limit);
      else await client.limits.delete("api");
      await backlog.results();

      assert.equal(await failed.result(), false);
    });
  }

  it("does not revive an old trip when a limit gets its breaker back", async (t) => {
    const { client, jobs, tripped } = aSite(t);
    const send = await jobs([], (input) => input === "first" && down());
    const limit = { name: "api", task: "call", count: 50 };
    await client.limits.set({ ...limit, breaker: SLOW });
    await send("first");
    await tripped();
    await client.limits.set(limit);
    await (await send("healthy")).result();

    await client.limits.set({ ...limit, breaker: SLOW });

    assert.deepEqual(await client.limits.listBreakers(), []);
  });

  it("keeps the attempts of a job that a run calls, with a database that fails", async (t) => {
    const { client, start } = aSite(t);
    let [callCount, writeCount] = [0, 0];
    const call = task({
      ...{ name: "call", maxAttempts: 2, retry, limits: [{ breaker: QUICK }] },
      run: (input: string) => ((callCount += 1) <= 6 ? down() : input),
    });
    const flow = durable({
      name: "flow",
      run: (input: string, ctx) => ctx.call("call", call, input),
    });
    await start({ tasks: [call], workflows: [flow] });
    shared.tap.see = ({ committed }) =>
      committed?.some((text) => text.includes("insert into baton.breaker"))
        ? (["fail", "lose_answer"] as const)[(writeCount += 1) % 4]
        : undefined;
    const run = await client.runs.start(flow, "a");

    assert.deepEqual([await run.result(), callCount], ["a", 7]);
  });

  it("starts no further job while the database stalls on the trip", async (test) => {
    const { t, jobs, tripped, placed } = aSite(test);
    const answer = Promise.withResolvers<void>();
    let callCount = 0;
    const send = await jobs([{ count: 1, breaker: SLOW }], async () => {
      callCount += 1;
      await answer.promise;
      down();
    });
    await send("a");
    await until(() => callCount === 1);
    const next = await send("b");
    await placed(next.id);
    const holder = await shared.pool.connect();
    t.after(() => holder.release(true));
    await holder.query("begin; lock baton.breaker in share mode");
    answer.resolve();
    const blocked =
      "select from pg_locks where not granted and relation = 'baton.breaker'::regclass";
    await until(async () => (await holder.query(blocked)).rowCount !== 0);

    await holder.query("commit");
    await tripped();

    assert.deepEqual([await placed(next.id), callCount], ["waiting", 1]);
  });

  it("brings parallel steps of one run through an outage", async (t) => {
    const { client, start } = aSite(t);
    let callCount = 0;
    const served: number[] = [];
    const inputs = Array.from({ length: 12 }, (_, n) => n);
    const rate = { count: 100_000, perMs: 1_000 };
    const limits = [
      { name: "api", breaker: { ...QUICK, failures: 5 } },
      { name: "tokens", rate, permits: 10 },
    ];
    const code = (n: number) => (step: Context) => {
      step.reportUsage?.(20);
      if ((callCount += 1) <= 40) down();
      served.push(n);
      return n;
    };
    const flow = durable({
      name: "flow",
      run: (_input: null, ctx) =>
        Promise.all(
          inputs.map((n) => ctx.step(`call-${n}`, code(n), { limits, maxAttempts: 3, retry })),
        ),
    });
    await start({ workflows: [flow] });

    assert.deepEqual(await (await client.runs.start(flow, null)).result(), inputs);
    assert.equal(served.length, inputs.length);
  });

  it("takes the usage and the named 429 of an isolated task", async (test) => {
    const { t, client, start, placed } = aSite(test);
    const folder = await mkdtemp(join(tmpdir(), "baton-incidents-"));
    t.after(() => rm(folder, { recursive: true }));
    const file = join(folder, "call.mjs");
    await writeFile(
      file,
      `import { RateLimited, task } from ${JSON.stringify(import.meta.resolve("@baton/sdk"))};
      export const call = task({
        name: "call", isolate: import.meta.url,
        limits: [{ name: "account", count: 9 }, { name: "tenant", key: "\${input}", rate: { count: 100, perMs: 3600000 }, permits: 1 }],
        run(input, ctx) {
          if (input === "refused") throw new RateLimited("1h", { limit: "account" });
          ctx.reportUsage(1000);
        },
      });`,
    );
    await start({ tasks: Object.values(await import(pathToFileURL(file).href)) });
    await (await client.enqueue("call", "a")).result();
    await skipTime(MINUTE_MS);
    const indebted = await placed((await client.enqueue("call", "a")).id);
    const refused = await client.enqueue("call", "refused");
    await until(async () => (await refused.get()).state === "scheduled");

    const other = await placed((await client.enqueue("call", "b")).id);

    assert.deepEqual([indebted, other], ["waiting", "waiting"]);
  });

  it("keeps the longer of two 429s, and uses no attempt for them", async (t) => {
    const { jobs, placed } = aSite(t);
    const answers = { long: Promise.withResolvers<void>(), short: Promise.withResolvers<void>() };
    let callCount = 0;
    const code: Code = async (input) => {
      callCount += 1;
      if (callCount > 2) return;
      await answers[input === "long" ? "long" : "short"].promise;
      throw new RateLimited(input === "long" ? HOUR_MS : 1, { limit: "api" });
    };
    const send = await jobs([{ name: "api", count: 5 }], code, { maxAttempts: 1 });
    const [long, short] = [await send("long"), await send("short")];
    await until(() => callCount === 2);
    answers.long.resolve();
    await until(async () => (await long.get()).state === "scheduled");
    answers.short.resolve();
    await until(async () => (await short.get()).state === "waiting" || callCount > 2);
    assert.deepEqual([await placed((await send("new")).id), callCount], ["waiting", 2]);

    await skipTime(HOUR_MS);

    await Promise.all([long.result(), short.result()]);
  });

  for (const count of [undefined, 1_000]) {
    it(`starts a large job among small ones under a rate ${count ? "with" : "without"} a count`, async (t) => {
      const { client, jobs } = aSite(t);
      const starts: string[] = [];
      const rate = { count: 1_000, perMs: 1_000, burst: 1_000 };
      await jobs([{ count, rate, permits: "${input}" }], (input) => void starts.push(input));
      const inputs = Array.from({ length: 160 }, (_, n) => (n === 10 ? 1_000 : 100));

      await (await client.enqueueMany("call", inputs)).results();

      const position = starts.map(Number).indexOf(1_000);
      assert.ok(position < 130, `the eleventh job has started at position ${position + 1}`);
    });
  }

  it("pays off a debt at the new rate after the rate is raised", async (t) => {
    const { client, jobs, placed } = aSite(t);
    const send = await jobs([], (_input, ctx) => ctx.reportUsage?.(1_000_000));
    const limit = { name: "tokens", task: "call", permits: 1 };
    await client.limits.set({ ...limit, rate: { count: 1_000, perMs: MINUTE_MS } });
    await (await send("a")).result();

    await client.limits.set({ ...limit, rate: { count: 1_000_000_000, perMs: MINUTE_MS } });
    await skipTime(10 * MINUTE_MS);

    assert.notEqual(await placed((await send("b")).id), "waiting");
  });

  it("gives no refund in a later window when the outcome is stored late", async (t) => {
    const { jobs, placed } = aSite(t);
    const rate = { count: 100, perMs: HOUR_MS, isWindowed: true };
    const answer = Promise.withResolvers<void>();
    const send = await jobs([{ rate, permits: 100 }], async (input, ctx) => {
      if (input !== "early") return;
      await answer.promise;
      ctx.reportUsage?.(0);
    });
    const clock = "select (extract(epoch from baton.clock()) * 1000)::float8 as ms";
    const { rows } = await shared.pool.query<{ ms: number }>(clock);
    await skipTime(Math.ceil(2 * HOUR_MS - ((rows[0]?.ms ?? 0) % HOUR_MS) - 30_000));
    const early = await send("early");
    await placed(early.id);
    // The worker's clock does not skip. So this is a short attempt whose outcome arrives a minute late.
    await skipTime(MINUTE_MS);
    await (await send("fills the window")).result();
    answer.resolve();
    await early.result();

    assert.equal(await placed((await send("too many")).id), "waiting");
  });
});

describe("a tripped breaker on several servers", () => {
  it("holds on another server and after a restart, and recovers by itself", async (test) => {
    const t = testCleanup(test);
    const url = databaseUrl(await aDatabaseConnection(t));
    const aNode = async () => {
      const config = readConfig({ DATABASE_URL: url, BATON_HTTP_PORT: "0", BATON_GRPC_PORT: "0" });
      const server = await startServer({ config, logger: pino({ level: "silent" }) });
      t.after(() => server.stop());
      const tenant = aTenant(t, server.grpcPort, "default");
      const send = await tenant.jobs([{ breaker: SLOW }], () => (callCount += 1) === 1 && down());
      return { ...tenant, server, send };
    };
    let callCount = 0;
    const [first, second] = [await aNode(), await aNode()];
    await first.send("a");
    await second.tripped();
    await second.client.enqueueMany("call", Array(200).fill("b"));
    for (const { send, server } of [first, second]) {
      await send.worker.stop();
      await server.stop();
    }
    const third = await aNode();
    assert.deepEqual([await third.placed((await third.send("c")).id), callCount], ["waiting", 1]);

    await third.server.skipTime(3 * HOUR_MS);

    await until(() => callCount === 203);
  });
});
