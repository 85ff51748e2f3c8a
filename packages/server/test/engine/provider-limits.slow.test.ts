/** Circuit breakers, reported usage and named 429s, for jobs and for steps, with a real server and SDK workers. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import {
  createClient,
  createWorker,
  durable,
  Fatal,
  RateLimited,
  task,
  type HandlerContext,
  type StepContext,
  type StepLimit,
} from "@baton/sdk";

import { aServer, runCli } from "../cli.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

const HOUR_MS = 3_600_000;
const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
const retry = { baseMs: 1 };

interface Call {
  readonly key: string;
  readonly n?: number;
}
type Code = (call: Call, ctx: StepContext | HandlerContext) => unknown;

async function aSite(test: TestContext) {
  const t = testCleanup(test);
  const { address, skipTime } = await aServer(t);
  const client = createClient({ address, logger });
  t.after(() => client.close());
  const start = async (options: object) => {
    const worker = createWorker({ address, logger, leaseMs: 120_000, tasks: [], ...options });
    t.after(() => worker.stop());
    await worker.start();
  };
  /** Each kind runs `code` under these limits, whose `key: true` stands for the call's key. */
  const kinds = {
    async jobs(limits: readonly object[], code: Code, maxAttempts = 10) {
      const own = limits.map((one) => ("key" in one ? { ...one, key: "${input.key}" } : one));
      const call = task({ name: "call", limits: own, maxAttempts, retry, run: code });
      await start({ tasks: [call] });
      return async (input: Call) => {
        const job = await client.enqueue(call, input);
        return { id: job.id, result: () => job.result() };
      };
    },
    async steps(limits: readonly object[], code: Code, maxAttempts = 10) {
      const call = durable({
        name: "call",
        run(input: Call, ctx) {
          const own = limits.map((one): StepLimit =>
            "key" in one ? { ...one, key: input.key } : one,
          );
          return ctx.step("call", (step) => code(input, step), { limits: own, maxAttempts, retry });
        },
      });
      await start({ workflows: [call] });
      return async (input: Call) => {
        const run = await client.runs.start(call, input);
        return { id: run.id, result: () => run.result() };
      };
    },
  };
  const tripped = async (count = 1) => {
    await until(async () => (await client.limits.listBreakers()).length === count);
    return client.limits.listBreakers();
  };
  return { address, client, skipTime, kinds, tripped };
}

/** An endpoint that is down for the key "down" until it is mended. */
function anEndpoint() {
  const endpoint = {
    isDown: true,
    failedCount: 0,
    served: [] as Call[],
    call: (call: Call): void => {
      if (call.key !== "down" || !endpoint.isDown) return void endpoint.served.push(call);
      endpoint.failedCount += 1;
      throw new Error("503 from the endpoint");
    },
  };
  return endpoint;
}

describe("a circuit breaker of jobs", () => {
  it("sends few requests in an outage of an hour, and then finishes 10,000 jobs by itself", async (t) => {
    const { client, skipTime, kinds, tripped } = await aSite(t);
    const endpoint = anEndpoint();
    const send = await kinds.jobs([{ key: true, breaker: true }], endpoint.call);
    const inputs = Array.from({ length: 10_000 }, (_, n) => ({ key: "down", n }));
    const jobs = await client.enqueueMany("call", inputs);
    let [breaker] = await tripped();
    // How many jobs the worker has got before the breaker trips depends on how fast their failures are stored.
    await until(async () => !(await client.countJobs({ task: "call" })).counts.running);
    const countAtTrip = endpoint.failedCount;

    for (let skippedMs = 0; skippedMs < HOUR_MS;) {
      await (await send({ key: "up" })).result();
      const dueMs = breaker?.nextProbeAt.getTime() ?? 0;
      const waitMs = Math.max(1, dueMs - Date.now() - skippedMs);
      await skipTime(waitMs);
      skippedMs += waitMs;
      await until(
        async () => (([breaker] = await tripped()), breaker?.nextProbeAt.getTime() !== dueMs),
      );
    }
    endpoint.isDown = false;
    await skipTime(HOUR_MS);
    await jobs.results();

    const probeCount = endpoint.failedCount - countAtTrip;
    const counts = `${countAtTrip} requests until the trip, and ${probeCount} probes`;
    t.diagnostic(counts);
    assert.ok(countAtTrip < 1_000 && probeCount <= 50, counts);
    assert.equal(endpoint.served.filter(({ key }) => key === "down").length, 10_000);
    assert.deepEqual(await client.limits.listBreakers(), []);
  });

  it("keeps the order of a key, and its first job does not die", async (t) => {
    const { kinds } = await aSite(t);
    const endpoint = anEndpoint();
    const limit = {
      key: true,
      ordered: true,
      whenDead: "skip",
      breaker: { probeMs: 1, probeMaxMs: 5 },
    };
    const send = await kinds.jobs([limit], endpoint.call, 3);
    const sent = [];
    for (let n = 0; n < 6; n += 1) sent.push(await send({ key: "down", n }));

    await until(() => endpoint.failedCount > 20);
    endpoint.isDown = false;
    await Promise.all(sent.map((job) => job.result()));

    assert.deepEqual(
      endpoint.served.map(({ n }) => n),
      [0, 1, 2, 3, 4, 5],
    );
  });

  it("is explained with its error, its next probe and the command that resets it", async (t) => {
    const { address, client, kinds, tripped } = await aSite(t);
    const send = await kinds.jobs(
      [{ key: true, breaker: { failures: 1, probe: "1h" } }],
      anEndpoint().call,
    );
    await send({ key: "down" });
    const [breaker] = await tripped();
    const { id } = await send({ key: "down" });
    await until(async () => (await client.getJob(id)).state === "waiting");

    const explained = await runCli(t, ["explain", id, "--address", address]);
    const listed = await runCli(t, ["limits", "--address", address]);

    for (const text of [
      "503 from the endpoint",
      breaker?.nextProbeAt.toISOString(),
      "limits reset call/limit down",
    ])
      assert.ok(explained.stdout.includes(text ?? "?"), explained.stdout);
    assert.match(listed.stdout, /TRIPPED BREAKER[^]*call\/limit +down .*503 from the endpoint/);
  });

  it("is neither shown to nor reset by another namespace", async (t) => {
    const { address, kinds, tripped } = await aSite(t);
    const send = await kinds.jobs(
      [{ key: true, breaker: { failures: 1, probe: "1h" } }],
      anEndpoint().call,
    );
    await send({ key: "down" });
    await tripped();
    const other = createClient({ address, namespace: "other" });
    t.after(() => other.close());
    await other.tasks.put({ name: "call" });

    await assert.rejects(other.limits.resetBreaker("call/limit", "down"), {
      code: "limit_not_found",
    });

    assert.deepEqual(
      [(await other.limits.listBreakers()).length, (await tripped()).length],
      [0, 1],
    );
  });
});

for (const kind of ["jobs", "steps"] as const) {
  describe(`the limits of ${kind}`, () => {
    it("keep the attempts of a key through an outage, and spare other keys", async (t) => {
      const { kinds } = await aSite(t);
      const endpoint = anEndpoint();
      const limit = { key: true, count: 1, breaker: { probeMs: 1, probeMaxMs: 5 } };
      const send = await kinds[kind]([limit], endpoint.call, 3);
      const sent = await Promise.all([1, 2, 3].map((n) => send({ key: "down", n })));

      await until(() => endpoint.failedCount > 20);
      await (await send({ key: "up" })).result();
      endpoint.isDown = false;
      await Promise.all(sent.map((one) => one.result()));

      assert.equal(endpoint.served.length, 4);
    });

    it("start nothing under a tripped breaker until an operator resets it", async (t) => {
      const { client, kinds, tripped } = await aSite(t);
      const endpoint = anEndpoint();
      const limit = { name: "api", key: true, breaker: { failures: 1, probe: "1h" } };
      const send = await kinds[kind]([limit], endpoint.call);
      await send({ key: "down" });
      const [breaker] = await tripped();
      endpoint.isDown = false;
      const waiting = await send({ key: "down" });
      await (await send({ key: "up" })).result();
      assert.deepEqual(
        [endpoint.served.length, breaker?.lastError],
        [1, "Error: 503 from the endpoint"],
      );

      await client.limits.resetBreaker(breaker?.limit ?? "", "down");
      await waiting.result();

      assert.deepEqual(await client.limits.listBreakers(), []);
    });

    it("do not trip a breaker for fatal errors", async (t) => {
      const { client, kinds } = await aSite(t);
      const send = await kinds[kind]([{ breaker: { failures: 1, probe: "1h" } }], () => {
        throw new Fatal("no such address");
      });

      for (const key of "abc")
        await assert.rejects((await send({ key })).result(), /no such address/);

      assert.deepEqual(await client.limits.listBreakers(), []);
    });

    it("let healthy work pass poison work that has tripped the breaker, which then fails", async (t) => {
      const { skipTime, kinds, tripped } = await aSite(t);
      const endpoint = anEndpoint();
      const send = await kinds[kind]([{ breaker: { probe: "1h" } }], endpoint.call, 3);
      const poison = await send({ key: "down" });
      await tripped();

      await (await send({ key: "up" })).result();
      await skipTime(HOUR_MS);

      await assert.rejects(poison.result(), /503/);
      assert.equal(endpoint.failedCount, 4);
    });

    it("keep a rate although the estimates are ten times too low", async (t) => {
      const { kinds } = await aSite(t);
      const [periodMs, perPeriod] = [200, 1_000];
      const starts: number[] = [];
      const limits = [
        { name: "tokens", rate: { count: perPeriod, perMs: periodMs }, permits: 50 },
        { name: "requests", count: 2, rate: { count: 1_000, perMs: periodMs } },
      ];
      const send = await kinds[kind](limits, (_call, ctx) => {
        starts.push(Date.now());
        ctx.reportUsage(200);
        ctx.reportUsage(300);
      });

      const sent = await Promise.all(Array.from({ length: 25 }, () => send({ key: "a" })));
      await Promise.all(sent.map((one) => one.result()));

      // Beyond the rate, there are only the two calls that run and the burst of 100 ms.
      for (const [index, atMs] of starts.entries()) {
        const allowed = ((atMs - (starts[0] ?? 0)) * perPeriod) / periodMs + 500 + 2 * 500;
        assert.ok(
          (index + 1) * 500 <= allowed,
          `call ${index} after ${atMs - (starts[0] ?? 0)} ms`,
        );
      }
    });

    it("refund an estimate that was too high, at the rates that providers have", async (t) => {
      const { kinds } = await aSite(t);
      const limit = { rate: { count: 10_000_000, perMs: HOUR_MS }, permits: 9_000_000 };
      let callCount = 0;
      const send = await kinds[kind](
        [limit],
        (_call, ctx) => ((callCount += 1), ctx.reportUsage(1)),
      );

      const sent = await Promise.all(["a", "b", "c"].map((key) => send({ key })));
      await Promise.all(sent.map((one) => one.result()));

      assert.equal(callCount, 3);
    });

    for (const [limit, servedCount] of [
      [undefined, 1],
      ["tenant", 1],
      ["account", 0],
    ] as const) {
      it(`stop ${servedCount === 0 ? "all tenants" : "one tenant"} after a 429 that names ${limit ?? "no limit"}`, async (t) => {
        const { client, kinds } = await aSite(t);
        const rate = { count: 1_000, perMs: 1_000 };
        const served: string[] = [];
        const limits = [
          { name: "account", rate },
          { name: "tenant", key: true, rate },
        ];
        const send = await kinds[kind](limits, ({ key, n }) => {
          if (n === 0) throw new RateLimited("1h", { limit });
          served.push(key);
        });
        const waits = (id: string, why: RegExp) =>
          until(async () =>
            why.test(
              JSON.stringify(await (kind === "jobs" ? client.getJob(id) : client.runs.get(id))),
            ),
          );
        await waits(
          (await send({ key: "a", n: 0 })).id,
          kind === "jobs" ? /retry_delayed/ : /"dueAt"/,
        );

        const [same, other] = [await send({ key: "a" }), await send({ key: "b" })];
        await waits(same.id, /rate_limited|waitsFor/);
        await (servedCount === 0 ? waits(other.id, /rate_limited|waitsFor/) : other.result());

        assert.deepEqual(served, ["b"].slice(0, servedCount));
      });
    }
  });
}

describe("a weighted rate", () => {
  it("names the setting that a job's permits exceed", async (t) => {
    const { client } = await aSite(t);
    await client.tasks.put({ name: "ask" });
    const rate = { count: 6_000, perMs: 60_000 };
    const refusal = async (limit: object, tokens: number) => {
      await client.limits.set({ name: "tokens", task: "ask", permits: "${input}", ...limit });
      return client.enqueue("ask", tokens).then(
        () => "accepted",
        (error: Error) => error.message,
      );
    };

    assert.equal(await refusal({ rate }, 500), "accepted");
    assert.match(
      await refusal({ rate }, 6_001),
      /from 1 to 6000, the limit's rate\.count, got 6001/,
    );
    assert.match(await refusal({ rate: { ...rate, burst: 100 } }, 500), /the limit's rate\.burst/);
    assert.match(await refusal({ rate, count: 10 }, 500), /move count into a limit of its own/);
  });

  it("warns in the job's log about usage of a limit that does not apply", async (t) => {
    const { client, kinds } = await aSite(t);
    const limit = { name: "tokens", rate: { count: 100, perMs: 1_000 } };
    const send = await kinds.jobs([limit], (_call, ctx) => ctx.reportUsage(5, { limit: "token" }));
    const job = await send({ key: "a" });

    await job.result();

    const lines = await Array.fromAsync(client.logs(job.id), ({ message }) => message);
    assert.deepEqual(lines, ['The usage of "token" is ignored: no rate of that name applies.']);
  });
});
