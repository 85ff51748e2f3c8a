/** What a retried handler or step creates and sends with a client of its own, with a real server and SDK workers. */
import assert from "node:assert/strict";
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { durable, task, type HandlerContext, type InTransaction } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";

import { aTappedServer, type TappedServer } from "../combinations/a-tapped-server.ts";
import { suiteCleanup } from "../suite.ts";

const cleanup = suiteCleanup();
let baton: TappedServer;
const child = task({ name: "child", run: () => null });
const collect = durable({
  name: "collect",
  async run(_input: unknown, ctx) {
    let count = 0;
    while ((await ctx.receive("item")).payload !== "end") count += 1;
    return count;
  },
});
before(async () => {
  baton = await aTappedServer(cleanup);
  await baton.worker({ tasks: [child], workflows: [collect] });
});

async function handle(run: (ctx: HandlerContext) => unknown): Promise<void> {
  const made = task({
    ...{ name: randomUUID(), maxAttempts: 2, retry: { baseMs: 1 } },
    run: async (_input: null, ctx) => void (await run(ctx)),
  });
  await baton.worker({ tasks: [made] });
  await (await baton.client.enqueue(made, null)).result();
}

async function committed(write: (tx: object) => Promise<unknown>): Promise<void> {
  const tx = await baton.pool.connect();
  try {
    await tx.query("begin");
    await write(tx);
    await tx.query("commit");
  } finally {
    tx.release();
  }
}

async function delivered(): Promise<void> {
  while ((await baton.pool.query("select from baton_outbox.entry")).rowCount !== 0);
}

async function countOf(rows: string, ...values: string[]): Promise<number> {
  await delivered();
  return (await baton.pool.query(`select from ${rows}`, values)).rows.length;
}

interface Effect {
  readonly call: (tx?: object) => Promise<unknown>;
  readonly count: () => Promise<number>;
}

function jobs(call: (tags: string[], tx?: object) => Promise<unknown>): Effect {
  const tag = randomUUID();
  return {
    call: (tx) => call([tag], tx),
    count: async () => {
      await delivered();
      return (await baton.client.listJobs({ tag })).jobs.length;
    },
  };
}

function runs(call: (tags: string[], tx?: object) => Promise<unknown>): Effect {
  const tag = randomUUID();
  return {
    call: (tx) => call([tag], tx),
    count: () => countOf("baton.run where strpos(tags::text, $1) > 0", tag),
  };
}

async function items(call: (runId: string, tx?: object) => Promise<unknown>): Promise<Effect> {
  const run = await baton.client.runs.start(collect, null);
  return {
    call: (tx) => call(run.id, tx),
    count: async () => {
      await baton.client.runs.signal(run.id, { name: "item", payload: "end" });
      return run.result();
    },
  };
}

const item = { name: "item", payload: 1 };
const later = () => ({ runAt: new Date(Date.now() + 3_600_000) });
const EFFECTS: Record<string, () => Effect | Promise<Effect>> = {
  enqueue: () => jobs((tags, tx) => baton.client.enqueue("child", 1, { tags, ...later(), ...tx })),
  enqueueMany: () => jobs((tags, tx) => baton.client.enqueueMany("child", [1], { tags, ...tx })),
  start: () => runs((tags, tx) => baton.client.runs.start(collect, 1, { tags, ...later(), ...tx })),
  startMany: () => runs((tags, tx) => baton.client.runs.startMany(collect, [1], { tags, ...tx })),
  signal: () => items((id, tx) => baton.client.runs.signal(id, { ...item, ...tx })),
  send: () => items((id, tx) => baton.client.runs.send(id, item, tx as InTransaction)),
  "send with a start": () => {
    const key = randomUUID();
    const to = () => ({ workflow: collect, key, start: { input: 1, ...later() } });
    return {
      call: (tx) => baton.client.runs.send(to(), item, tx as InTransaction),
      count: async () => {
        const { runId } = await baton.client.runs.send(to(), { name: "other" });
        return countOf("baton.run_message where run_id = $1 and name = 'item'", runId);
      },
    };
  },
  emit: () => {
    const name = randomUUID();
    return {
      call: (tx) => baton.client.emit(name, 1, { ...tx }),
      count: () => countOf("baton.app_event where name = $1 and id !~ '@'", name),
    };
  },
};

for (const [name, anEffect] of Object.entries(EFFECTS)) {
  describe(`a handler's ${name}`, () => {
    it("takes effect once for each call, also in a transaction", async () => {
      const { call, count } = await anEffect();

      await handle(async ({ job }) => {
        await Promise.all([call(), call()]);
        await committed((tx) => call({ tx }));
        if (job.attempt === 1) throw new Error("again");
      });

      assert.equal(await count(), 3);
    });

    it("is refused if it equals a call before the loaded checkpoint", async () => {
      const [early, late] = [await anEffect(), await anEffect()];

      await handle(async (ctx) => {
        const isFirst = (await ctx.loadCheckpoint()) === undefined;
        if (isFirst) await early.call();
        else await assert.rejects(early.call(), /has the position/);
        // Nobody would get the error of an outbox entry, so that is new work.
        await committed((tx) => early.call({ tx }));
        if (isFirst) await ctx.saveCheckpoint(1);
        await late.call();
        if (isFirst) throw new Error("again");
        await late.call();
      });

      assert.deepEqual([await early.count(), await late.count()], [3, 2]);
    });

    it("takes effect once for each page, if each page commits before its checkpoint", async () => {
      const { call, count } = await anEffect();

      await handle(async (ctx) => {
        let { page } = (await ctx.loadCheckpoint<{ page: number }>()) ?? { page: 0 };
        while (page < 3) {
          await committed((tx) => call({ tx }));
          if (page === 1 && ctx.job.attempt === 1) throw new Error("again");
          await ctx.saveCheckpoint({ page: ++page, $baton: "é" });
        }
      });

      assert.equal(await count(), 3);
    });

    it("is refused in a batch handler, whose retry can have other items", async () => {
      const { call, count } = await anEffect();
      const batched = task({
        ...{ name: randomUUID(), maxAttempts: 2, retry: { baseMs: 1 } },
        batch: { size: 2 },
        async run() {
          await call();
          throw new Error("again");
        },
      });
      await baton.worker({ tasks: [batched] });

      const job = await baton.client.enqueue(batched, null);

      await assert.rejects(job.result(), /A batch handler must give .* an idempotencyKey or id/);
      assert.equal(await count(), 0);
    });
  });
}

describe("a handler's call through the fetch client", () => {
  const web = () => createFetchClient({ url: `http://127.0.0.1:${baton.server.httpPort}` });
  const key = randomUUID();
  const to = () => ({ workflow: "collect", key, start: { input: 1, ...later() } });
  const effects: typeof EFFECTS = {
    enqueue: () => jobs((tags) => web().enqueue("child", 1, { tags, ...later() })),
    start: () => runs((tags) => web().runs.start("collect", 1, { tags, ...later() })),
    signal: () => items((id) => web().runs.signal(id, item)),
    send: () => items((id) => web().runs.send(id, item)),
    "send with a start": () => ({
      call: () => web().runs.send(to(), item),
      count: async () => {
        const { runId } = await web().runs.send(to(), { name: "other" });
        return countOf("baton.run_message where run_id = $1 and name = 'item'", runId);
      },
    }),
    emit: () => ({
      call: () => web().emit(key, 1),
      count: () => countOf("baton.app_event where name = $1", key),
    }),
  };

  for (const [name, anEffect] of Object.entries(effects))
    it(`takes effect once for each ${name}`, async () => {
      const { call, count } = await anEffect();

      await handle(async ({ job }) => {
        await Promise.all([call(), call()]);
        if (job.attempt === 1) throw new Error("again");
      });

      assert.equal(await count(), 2);
    });
});

describe("an automatic key", () => {
  const aJob = () => jobs((tags, tx) => baton.client.enqueue("child", 1, { tags, ...tx }));

  it("is given to the jobs of submitStream", async () => {
    const { call, count } = jobs((tags) =>
      baton.client.submitStream(
        [1, 1].map((input) => ({ task: "child", input, options: { tags } })),
      ),
    );

    await handle(async ({ job }) => {
      await call();
      if (job.attempt === 1) throw new Error("again");
    });

    assert.equal(await count(), 2);
  });

  it("belongs to one step of a function", async () => {
    const { call, count } = aJob();
    const steps = durable({
      name: "steps",
      async run(_input: null, ctx) {
        for (const name of ["a", "b"]) {
          const run = async ({ attempt }: { attempt: number }) => {
            await call();
            if (attempt === 1) throw new Error("again");
          };
          await ctx.step(name, run, { maxAttempts: 2, retry: { baseMs: 1 } });
        }
      },
    });
    await baton.worker({ workflows: [steps] });

    await (await baton.client.runs.start(steps, null)).result();

    assert.equal(await count(), 2);
  });

  it("belongs to one ctx.transaction, which a retry skips", async () => {
    const { call, count } = aJob();

    await handle(async (ctx) => {
      for (const page of ["a", "b"]) {
        await ctx.transaction(page, baton.pool, async (tx) => void (await call({ tx })));
        if (ctx.job.attempt === 1) throw new Error("again");
      }
    });

    assert.equal(await count(), 2);
  });

  it("is given to a handler that runs on after its timeout", async () => {
    const { call, count } = aJob();
    const [retried, late] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()];
    const slow = task({
      ...{
        name: "slow",
        maxAttempts: 2,
        retry: { baseMs: 1 },
        attemptTimeoutMs: 1_000,
        cancelGraceMs: 1,
      },
      async run(_input: null, { job }) {
        if (job.attempt === 1) return late.resolve(await retried.promise.then(() => call()));
        retried.resolve();
        await call();
      },
    });
    await baton.worker({ tasks: [slow] });

    const submitted = await baton.client.enqueue(slow, null);
    await Promise.all([submitted.result(), late.promise]);

    assert.equal(await count(), 1);
  });

  it("is given to a branch that runs on after another has failed the handler", async () => {
    const { call, count } = aJob();
    const retried = Promise.withResolvers<void>();
    const branches: Promise<unknown>[] = [];

    await handle(({ job }) => {
      const branch = retried.promise.then(() => call());
      branches.push(branch);
      if (job.attempt === 1) return Promise.all([branch, Promise.reject(new Error("again"))]);
      retried.resolve();
      return branch;
    });
    await Promise.all(branches);

    assert.equal(await count(), 1);
  });

  it("is not given to code that the handler has left behind a minute ago", async (t) => {
    const { call, count } = aJob();
    const left: (() => Promise<unknown>)[] = [];
    // Only the calls see the later time, because the worker's lease would expire.
    const aheadMs = new AsyncLocalStorage<number>();
    const now = performance.now.bind(performance);

    await handle(({ job }) => {
      left.push(AsyncResource.bind(() => aheadMs.run(60_000, () => call())));
      if (job.attempt === 1) throw new Error("again");
    });
    t.mock.method(performance, "now", () => now() + (aheadMs.getStore() ?? 0));
    for (const one of left) await one();

    assert.equal(await count(), 2);
  });
});
