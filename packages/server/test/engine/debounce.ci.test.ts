import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { createClient, createWorker, RetryAfter, Snooze, task, type Client } from "@baton/sdk";
import * as fc from "fast-check";

import { openDatabase, type Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { admit } from "./admit.ts";
import { debouncePrune } from "../../src/engine/submit/store/debounce.ts";
import { aServer, runCli, type TestServer } from "../cli.ts";
import { SEED } from "../seed.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
const MINUTE_MS = 60_000;
const HOUR = { delay: "1h" };

describe("debounce, on two servers", () => {
  const cleanup = suiteCleanup();
  let server: TestServer;
  let db: Database;
  let clients: readonly [Client, Client];
  before(async () => {
    server = await aServer(cleanup, { BATON_SERVER_NAME: "first" });
    const second = await aServer(cleanup, {
      DATABASE_URL: server.databaseUrl,
      BATON_SERVER_NAME: "second",
    });
    const connection = { connectionString: server.databaseUrl };
    db = openDatabase({ connection, connectionsMax: 1, applicationName: "test", onError: quiet });
    clients = [
      createClient({ address: server.address, logger }),
      createClient({ address: second.address, logger }),
    ];
    cleanup.after(() => db.close());
    cleanup.after(() => clients.forEach((client) => client.close()));
    for (const name of ["a", "b"]) await clients[0].tasks.put(task({ name, run: quiet }));
    await clients[0].workflows.put({
      name: "echo",
      steps: { a: { pass: "${input}" } },
      output: "${input}",
    });
  });

  it("follows a model: one job for each burst, with the last input, due after the last call", async () => {
    const call = fc.record({
      task: fc.constantFrom("a", "b"),
      on: fc.constantFrom(0, 1),
      delay: fc.constantFrom(10, 30),
      maxDelay: fc.constantFrom(undefined, 30, 50),
      // Whole minutes, in which the real time of the test disappears.
      after: fc.constantFrom(0, 0, 5, 10, 25),
      next: fc.constantFrom("nothing", "nothing", "nothing", "cancel", "repeat an earlier call"),
    });
    await fc.assert(
      fc.property(fc.array(call, { minLength: 4, maxLength: 10 }), async (calls) => {
        const key = randomUUID();
        const model: {
          id: string;
          task: string;
          input: number;
          first: number;
          due: number;
          isCancelled: boolean;
        }[] = [];
        const repeats: (() => Promise<void>)[] = [];
        let now = 0;
        for (const [input, { task: name, on, delay, maxDelay, after, next }] of calls.entries()) {
          now += after;
          await db.query(sql`
            update baton.job set created_at = created_at - ${after}::integer * interval '1 minute',
                                 run_at = run_at - ${after}::integer * interval '1 minute'
             where tags = array[${key}::text]`);
          const debounce = {
            key,
            delayMs: delay * MINUTE_MS,
            maxDelayMs: maxDelay && maxDelay * MINUTE_MS,
          };
          const send = () =>
            clients[on].enqueue(name, input, {
              debounce,
              tags: [key],
              idempotencyKey: `${key} ${input}`,
            });

          const job = await send();

          let waiting = model.findLast((one) => one.task === name && !one.isCancelled);
          assert.equal(job.isDuplicate, waiting !== undefined);
          if (waiting === undefined) {
            waiting = { id: job.id, task: name, input, first: now, due: 0, isCancelled: false };
            model.push(waiting);
          }
          assert.equal(job.id, waiting.id);
          Object.assign(waiting, {
            input,
            due: Math.min(now + delay, waiting.first + (maxDelay ?? Infinity)),
          });
          repeats.push(async () => assert.equal((await send()).id, job.id));
          if (next === "cancel") waiting.isCancelled = (await job.cancel()) === "cancelled";
          if (next === "repeat an earlier call") await repeats[Math.floor(input / 2)]?.();
        }

        const rows = await db.query(sql`
          select id, input::integer, greatest(0, round(extract(epoch from run_at - now()) / 60))::integer as due_in
            from baton.job where tags = array[${key}::text] order by input::integer`);
        const live = model
          .filter(({ isCancelled }) => !isCancelled)
          .sort((x, y) => x.input - y.input);
        assert.deepEqual(
          rows,
          live.map(({ id, input, due }) => ({ id, input, due_in: Math.max(0, due - now) })),
        );
      }),
      { seed: SEED, numRuns: 12, endOnFailure: true },
    );
  });

  it("makes one job of concurrent calls", async () => {
    const debounce = { key: randomUUID(), ...HOUR };

    const jobs = await Promise.all(
      Array.from({ length: 20 }).flatMap((_, n) =>
        clients.map((client) => client.enqueue("a", n, { debounce })),
      ),
    );

    assert.equal(new Set(jobs.map(({ id }) => id)).size, 1);
    assert.equal(jobs.filter(({ isDuplicate }) => !isDuplicate).length, 1);
  });

  it("never loses the last input to a job that is starting", async (t) => {
    const echo = task({ name: "echoes", run: (input: number) => input });
    const worker = createWorker({ address: server.address, tasks: [echo], logger });
    await worker.start();
    t.after(() => worker.stop());
    const lastInputs = new Map<string, number>();

    for (let n = 0; n < 40; n += 1) {
      const debounce = { key: "k", delayMs: 1 + ((n * 7) % 40) };
      lastInputs.set((await clients[n % 2 === 0 ? 0 : 1].enqueue(echo, n, { debounce })).id, n);
    }

    for (const [id, input] of lastInputs) assert.equal(await clients[0].job(id).result(), input);
  });

  it("writes the newest input last, however the attempts of older jobs and runs end", async (t) => {
    const ENDS = {
      succeed: undefined,
      retry: new RetryAfter(0),
      backOff: new RetryAfter(MINUTE_MS),
      snooze: new Snooze(1),
    };
    const running: { input: number; end: PromiseWithResolvers<Error | undefined> }[] = [];
    const write = task({
      name: "write",
      maxAttempts: 100,
      run: async (input: number) => {
        const end = Promise.withResolvers<Error | undefined>();
        running.push({ input, end });
        const error = await end.promise;
        if (error !== undefined) throw error;
      },
    });
    const worker = createWorker({ address: server.address, tasks: [write], logger });
    await worker.start();
    t.after(() => worker.stop());
    await clients[0].workflows.put({
      name: "write",
      steps: { a: { task: "write", input: "${input}" } },
    });
    const round = fc.record({
      isCallFirst: fc.boolean(),
      cancelsOne: fc.boolean(),
      end: fc.constantFrom("succeed", "retry", "backOff", "snooze"),
    });
    const property = fc.property(
      fc.boolean(),
      fc.array(round, { minLength: 2, maxLength: 3 }),
      async (isRun, rounds) => {
        const options = { debounce: { key: randomUUID(), delayMs: 1 } };
        const writes: number[] = [];
        let newest = 0;
        const call = async () => {
          await debouncePrune(db, 100);
          const client = clients[(newest += 1) % 2 === 0 ? 0 : 1];
          return isRun
            ? client.runs.start("write", newest, options)
            : client.enqueue(write, newest, options);
        };
        const endAttempt = async (error: Error | undefined) => {
          await until(() => running.length > 0);
          assert.equal(running.length, 1, "two inputs run at the same time");
          for (const { input, end } of running.splice(0)) {
            writes.push(input);
            end.resolve(error);
          }
        };
        await call();
        for (const { isCallFirst, cancelsOne, end } of rounds) {
          await until(() => running.length > 0);
          if (cancelsOne) {
            const { id } = await call();
            await (isRun ? clients[0].runs.cancel(id) : clients[0].job(id).cancel());
          }
          if (isCallFirst) await call();
          // A later run passes through the timers and the queue, so the calls before it have had their chance to start.
          await (await clients[0].runs.start("echo", null, { delayMs: 30 })).result();
          await endAttempt(ENDS[isRun && end === "backOff" ? "retry" : end]);
          if (!isCallFirst) await call();
        }
        while (writes.at(-1) !== newest) await endAttempt(undefined);

        assert.deepEqual(
          writes,
          writes.toSorted((a, b) => a - b),
        );
        await until(
          async () =>
            (
              await db.query(
                sql`select from baton.job join baton.lane on lane.id = lane_id where task = 'write'`,
              )
            ).length === 0,
        );
      },
    );
    await fc.assert(property, { seed: SEED, numRuns: 8, endOnFailure: true });
  });

  it("makes one run of concurrent starts, and bounds its postponement", async () => {
    const key = randomUUID();
    const first = () =>
      clients[0].runs.start("echo", "first", { debounce: { key, ...HOUR }, idempotencyKey: key });
    const starts = Array.from({ length: 5 }).flatMap((_, n) =>
      clients.map((client) => client.runs.start("echo", n, { debounce: { key, ...HOUR } })),
    );
    const ids = new Set((await Promise.all(starts)).map(({ id }) => id));
    ids.add((await first()).id);

    const last = await clients[1].runs.start("echo", "last", {
      debounce: { key, ...HOUR, maxDelay: "1h" },
    });
    ids.add(last.id).add((await first()).id);

    assert.equal(ids.size, 1);
    const run = await clients[0].runs.get(last.id);
    assert.equal(run.input, "last");
    assert.ok(Math.abs(Number(run.startsAt) - Number(run.startedAt) - 60 * MINUTE_MS) <= 1);
    const soon = await clients[0].runs.start("echo", "soon", { debounce: { key, delayMs: 1 } });
    assert.deepEqual([soon.id, await soon.result()], [last.id, "soon"]);
  });

  it("never loses the last input to a run that is starting", async () => {
    const lastInputs = new Map<string, number>();

    for (let n = 0; n < 30; n += 1) {
      const debounce = { key: "racing", delayMs: 1 + ((n * 37) % 150) };
      lastInputs.set(
        (await clients[n % 2 === 0 ? 0 : 1].runs.start("echo", n, { debounce })).id,
        n,
      );
    }

    for (const [id, input] of lastInputs)
      assert.equal((await clients[0].runs.wait(id)).output, input);
  });

  it("does not replace again when a server repeats a write that was committed", async () => {
    const key = randomUUID();
    const { id } = await clients[0].enqueue("a", 1, { debounce: { key, ...HOUR } });
    const [lane] = await db.query<{ id: number; namespace_id: number }>(sql`
      select lane.id, namespace_id from baton.lane join baton.job on job.lane_id = lane.id where job.id = ${id}`);
    assert(lane !== undefined);
    const item = {
      job: {
        id: randomUUID(),
        laneId: lane.id,
        priority: 0,
        maxAttempts: 1,
        input: "2",
        workerId: undefined,
        extra: { delayMs: MINUTE_MS },
      },
      idempotency: { key, fingerprint: "f", unordered: "u" },
      debounce: { key: `a\n${key}`, delayMs: MINUTE_MS },
      onConflict: "return_existing",
    } as const;
    const write = (isRepeat: boolean) =>
      admit(db, lane.namespace_id, [item], {
        keepMs: MINUTE_MS,
        isAllOrNone: false,
        isRepeat,
      });
    await write(false);
    await clients[0].enqueue("a", 3, { debounce: { key, ...HOUR } });

    const { results } = await write(true);

    assert.deepEqual(results, [{ kind: "duplicate", jobId: id, state: "scheduled" }]);
    assert.equal((await clients[0].getJob(id)).input, 3);
  });

  it("does not count a replacement against a limit that refuses", async () => {
    const capped = task({ name: "capped", limits: [{ count: 1, whenFull: "refuse" }], run: quiet });
    await clients[0].tasks.put(capped);
    const first = await clients[0].enqueue("capped", 1, { debounce: { key: "k", ...HOUR } });

    const second = await clients[0].enqueue("capped", 2, { debounce: { key: "k", ...HOUR } });

    assert.equal(second.id, first.id);
    await assert.rejects(clients[0].enqueue("capped", 3, { debounce: { key: "l", ...HOUR } }), {
      code: "job_limit_reached",
    });
  });

  it("takes the options of the last call, through REST and the CLI", async (t) => {
    const key = randomUUID();
    const post = (path: string, body: object) =>
      fetch(`http://127.0.0.1:${server.httpPort}/api/v1/${path}`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ ...body, debounce: { key, ...HOUR } }),
      });
    const first = await clients[0].enqueue("a", 1, { debounce: { key, ...HOUR }, tags: ["old"] });

    assert.equal((await post("jobs", { task: "a", input: 2, queue: "other" })).ok, true);
    assert.partialDeepStrictEqual(await first.get(), { input: 2, queue: "other" });
    const flags = [
      "--debounce-key",
      key,
      "--debounce-delay-ms",
      "1h",
      "--priority",
      "5",
      "--tags",
      "new",
    ];
    await runCli(t, ["submit", "a", "3", "--address", server.address, ...flags]);
    assert.partialDeepStrictEqual(await first.get(), {
      input: 3,
      queue: "default",
      priority: 5,
      tags: ["new"],
    });
    const run = await clients[0].runs.start("echo", 1, { debounce: { key, ...HOUR } });
    await post("runs", { workflow: "echo", input: 2 });
    assert.equal((await clients[0].runs.get(run.id)).input, 2);
    await runCli(t, [
      "runs",
      "start",
      "echo",
      "3",
      "--address",
      server.address,
      ...flags.slice(0, 4),
    ]);
    assert.equal((await clients[0].runs.get(run.id)).input, 3);
  });

  it("refuses what it cannot honour", async () => {
    const [client] = clients;
    const debounce = { key: "k", ...HOUR };
    const calls = [
      ...[{ delay: "1s" }, { runAt: new Date() }, { uniqueKey: "u" }].map(
        (other) => () => client.enqueue("a", 1, { debounce, ...other }),
      ),
      ...[
        { key: "k" },
        { key: "", ...HOUR },
        { key: "k", delayMs: 0 },
        { ...debounce, maxDelay: "1m" },
      ].map((wrong) => () => client.enqueue("a", 1, { debounce: wrong })),
      () => client.runs.start("echo", 1, { debounce, delay: "1s" }),
      () => client.runs.startMany("echo", [1, 2], { debounce }),
      // @ts-expect-error -- not an option of schedules
      () => client.schedules.put({ task: "a", cron: "* * * * *", debounce }),
    ];

    for (const call of calls) await assert.rejects(call, /debounce/, String(call));
  });
});
