/**
 * Generated transactions, and direct calls behind their commits, have the effects that they would have one after the other. Beside them
 * are keys whose entries Baton keeps refusing.
 */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient, createOutbox, createWorker, durable, task } from "@baton/sdk";
import * as fc from "fast-check";
import type pg from "pg";

import { aPool } from "../a-pool.ts";
import { aServer } from "../cli.ts";
import { anEmptyDatabaseConnection } from "../database.ts";
import { SEED, sized } from "../seed.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { logger } from "./an-outbox.ts";

const KINDS = [
  "job",
  "ordered",
  "ordered event",
  "refused",
  "start",
  "start event",
  "signal",
  "message",
  "signal event",
  "cancel event",
] as const;
const step = fc.record({ kind: fc.constantFrom(...KINDS), key: fc.constantFrom("a", "b", "c") });
const round = fc.record({
  written: fc.array(step, { minLength: 4, maxLength: 14 }),
  direct: fc.array(step, { minLength: 1, maxLength: 3 }),
});
const WAYS = ["a server", "two servers", "two relays", "a server with an older outbox"] as const;

interface Input {
  readonly key: string;
  readonly number: number;
}

interface ModelRun extends Input {
  readonly id: string | undefined;
  readonly heard: number[];
  isCancelled: boolean;
}

const by = (event: string) => ({ event, key: "${payload.key}", runKey: "${input.key}" });
const collects = durable({
  name: "collects",
  on: "opened",
  cancelOn: by("closed"),
  signalOn: { ...by("told"), signal: "told" },
  async run(_: Input, ctx) {
    const heard: number[] = [];
    while (heard.at(-1) !== 0)
      heard.push(Number(Reflect.get(Object(await ctx.waitFor("told")), "number")));
    return heard;
  },
});

for (const [index, way] of WAYS.entries())
  it(`keeps the order of entries, and delays no other key, with ${way}`, async (t) => {
    const cleanup = testCleanup(t);
    const { address, databaseUrl } = await aServer(cleanup);
    const isShared = way !== "two relays";
    const pool = aPool(
      cleanup,
      isShared ? { connectionString: databaseUrl } : await anEmptyDatabaseConnection(cleanup),
    );
    const outbox = createOutbox(pool);
    await outbox.install();
    if (way === "a server with an older outbox")
      await pool.query("drop index baton_outbox.entry_line; drop function baton_outbox.emit");
    const booked: Input[] = [];
    const book = task({
      name: "book",
      on: "booked",
      limits: [
        { key: "${input.key}", ordered: true },
        { name: "backlog", key: "${tags.backlog?}", count: 1, whenFull: "refuse" },
      ],
      run: (input: Input) => void booked.push(input),
    });
    const plain = task({ name: "plain", run: () => null });
    const worker = createWorker({ address, logger, tasks: [book, plain], workflows: [collects] });
    cleanup.after(() => worker.stop());
    await worker.start();
    const other =
      way === "two servers"
        ? await aServer(cleanup, { DATABASE_URL: databaseUrl, BATON_SERVER_NAME: "other" })
        : { address };
    const client = createClient({ address: other.address, logger });
    cleanup.after(() => client.close());
    const stop = new AbortController();
    const relays = (isShared ? [] : [1, 2]).map(() =>
      outbox.relay({ address, logger, pollIntervalMs: 20, signal: stop.signal }),
    );
    cleanup.after(() => (stop.abort(), Promise.all(relays)));
    const tags = ["backlog:full"];
    const filler = await client.enqueue(
      book,
      { key: "filler", number: 0 },
      { tags, queue: "unserved" },
    );

    const bookings: Input[] = [];
    const runs: ModelRun[] = [];
    const refused = () => bookings.filter(({ key }) => key === "refused");
    const play = async (
      kind: (typeof KINDS)[number],
      input: Input,
      tx?: pg.PoolClient,
    ): Promise<void> => {
      const { key, number } = input;
      const live = runs.filter((run) => run.key === key && !run.isCancelled);
      const named = live.findLast(({ id }) => id !== undefined);
      const emit = (name: string) =>
        tx ? client.emit(name, input, { tx }) : client.emit(name, input);
      const message = { name: "told", payload: input };
      if (kind === "job" && tx) await client.enqueue(plain, null, { tx });
      else if (kind === "refused" && tx) {
        const own = { key: "refused", number };
        await client.enqueue(book, own, { tx, tags: refused().length === 0 ? tags : [] });
        bookings.push(own);
      } else if (kind === "ordered" || kind === "ordered event") {
        if (kind === "ordered event") await emit("booked");
        else await (tx ? client.enqueue(book, input, { tx }) : client.enqueue(book, input));
        bookings.push(input);
      } else if (kind === "start" && tx) {
        const { id } = await client.runs.start(collects, input, { tx, uniqueKey: `${number}` });
        runs.push({ ...input, id, heard: [], isCancelled: false });
      } else if (kind === "start event") {
        await emit("opened");
        runs.push({ ...input, id: undefined, heard: [], isCancelled: false });
      } else if (kind === "signal" && isShared && named?.id !== undefined) {
        await (tx
          ? client.runs.signal(named.id, message, { tx })
          : client.runs.signal(named.id, message));
        named.heard.push(number);
      } else if (kind === "message" && named) {
        const to = { workflow: "collects", key: `${named.number}` };
        await (tx ? client.runs.send(to, message, { tx }) : client.runs.send(to, message));
        named.heard.push(number);
      } else if (kind === "cancel event" && number % 3 === 0) {
        await emit("closed");
        for (const run of live) run.isCancelled = true;
      } else {
        await emit("told");
        for (const run of live) run.heard.push(number);
      }
    };
    const tx = await pool.connect();
    cleanup.after(() => tx.release());
    let count = 1;
    const rounds = await fc.sample(round, {
      seed: SEED + index,
      numRuns: sized({ usual: 10, full: 60 }),
    });
    for (const { written, direct } of rounds) {
      await tx.query("begin");
      await play("refused", { key: "", number: (count += 1) }, tx);
      for (const { kind, key } of written) await play(kind, { key, number: (count += 1) }, tx);
      await tx.query("commit");
      for (const { kind, key } of isShared ? direct : [])
        await play(kind, { key, number: (count += 1) });
    }

    await until(
      async () =>
        (await outbox.list({ state: "pending", limit: 10_000 })).length <= refused().length,
    );
    assert.deepEqual(
      (await outbox.list({ limit: 10_000 })).map(({ name, state }) => `${name} ${state}`),
      refused().map(() => "book pending"),
    );
    await filler.cancel();
    await pool.query(
      "update baton_outbox.entry set due_at = now() where error_code = 'job_limit_reached'",
    );
    await until(() => booked.length >= bookings.length);
    const byKey = (inputs: readonly Input[]) => Map.groupBy(inputs, ({ key }) => key);
    assert.deepEqual(byKey(booked), byKey(bookings));
    for (const key of "abc") await play("signal event", { key, number: 0 });
    const { rows } = await aPool(cleanup, { connectionString: databaseUrl }).query<{ id: string }>(
      `select id from (select id, input from baton.run union all select id, input from baton.run_finished) as run
        order by (input::json ->> 'number')::integer`,
    );
    const ends = await Promise.all(rows.map(({ id }) => client.runs.wait(id)));
    assert.deepEqual(
      ends.map(({ state, output }) => (state === "succeeded" ? output : state)),
      runs.map(({ isCancelled, heard }) => (isCancelled ? "cancelled" : heard)),
    );
  });
