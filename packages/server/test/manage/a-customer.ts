/** A customer whose work puts a marker into every kind of payload, and a search for that marker in all tables. */
import { createHmac } from "node:crypto";

import {
  durable,
  Fatal,
  task,
  type Client,
  type HandlerContext,
  type WorkerOptions,
} from "@baton/sdk";
import type { Pool, PoolClient } from "pg";

import { until } from "../until.ts";

const SIGNING_KEY = "a long random key";

/** The tables in which some row has a text, also as bytes. The list comes from the schema, so a new table cannot be forgotten. */
export async function tablesWith(pool: Pool, text: string): Promise<readonly string[]> {
  const { rows } = await pool.query<{ name: string; schema: string }>(
    `select relname as name, relnamespace::regnamespace as schema from pg_class
      where relnamespace::regnamespace::text like 'baton%' and relkind in ('r', 'p') and not relispartition order by 1`,
  );
  const found: string[] = [];
  for (const { name, schema } of rows) {
    const { rowCount } = await pool.query(
      `select from ${schema}.${name} as row where strpos(row::text, $1) > 0 or strpos(row::text, $2) > 0 limit 1`,
      [text, Buffer.from(text).toString("hex")],
    );
    if (rowCount === 1) found.push(name);
  }
  return found;
}

export interface Shop {
  readonly client: Client;
  readonly pool: Pool;
  readonly url: string;
  readonly worker: (options: WorkerOptions) => Promise<unknown>;
}

/** Starts a worker. @returns a function that does a customer's work. It gives tags only at the entrances: a job, a run, an event and a webhook */
export async function aShop({ client, pool, url, worker }: Shop, receiver: string) {
  const echo = task({
    name: "echo",
    limits: [{ key: "${input}", count: 5 }],
    run: (input: string) => input,
  });
  const welcome = task({ name: "welcome", on: "user.seen", run: (input: string) => input });
  const doomed = task({
    name: "doomed",
    run: (marker: string) => {
      throw new Fatal(`${marker} is unknown`);
    },
    onFailure: () => undefined,
  });
  const busy = task({
    name: "busy",
    retry: { baseMs: 1 },
    run: async (marker: string, ctx: HandlerContext) => {
      ctx.log.info(`Mail to ${marker}`);
      ctx.progress({ marker });
      await ctx.saveCheckpoint(marker);
      await ctx.stream("text").write(marker);
      if (ctx.job.attempt === 1) throw new Error(`${marker} is slow`);
      await ctx.enqueue(echo, marker);
      await ctx.enqueue(doomed, marker, { idempotencyKey: `${marker} ${ctx.job.id}` });
      await inTransaction(pool, (tx) => client.enqueue(echo, marker, { tx }));
      await client.emit("user.seen", marker, { id: `${marker} ${ctx.job.id}` });
      await inTransaction(pool, (tx) => client.emit("user.seen", marker, { tx }));
      await client.runs.start("graph", marker, { correlationId: marker });
      return marker.repeat(100_000);
    },
  });
  const child = durable({
    name: "child",
    run: async ([marker, isLast]: readonly [string, boolean], ctx) => {
      await ctx.call("work", isLast ? echo : busy, marker);
      return isLast ? marker : ctx.continueAsNew([marker, true]);
    },
  });
  const billing = durable({
    name: "billing",
    run: async (marker: string, ctx) => {
      await ctx.publish("who", marker);
      await ctx.step("note", async (step) => {
        await step.stream("text").write(marker);
        await client.enqueue(echo, marker);
        return marker;
      });
      await ctx.call("child", child, [marker, false]);
      return [await ctx.waitFor("paid"), await ctx.receive("mail")];
    },
  });
  await client.workflows.put({
    name: "apology",
    steps: { only: { task: "echo", input: "${input.input}" } },
  });
  await client.workflows.put({
    name: "graph",
    onFailure: "apology",
    steps: {
      large: { pass: Array.from({ length: 1_000 }, () => "${input}") },
      items: { task: "echo", each: ["${input}"], input: "${item}" },
      last: { task: "doomed", input: "${large.output[0]}", needs: ["items"] },
    },
  });
  await client.channels.apply({
    channels: [{ name: "ops", kind: "webhook", url: receiver, secret: `whsec_${"a".repeat(32)}` }],
    rules: [{ name: "dead", events: ["job_dead"], channels: ["ops"], groupMs: 0, repeatMs: 0 }],
  });
  await client.secrets.set("hook-key", SIGNING_KEY, { tasks: ["webhook:hook"] });
  await client.webhooks.put({
    name: "hook",
    scheme: "github",
    secrets: ["hook-key"],
    task: "echo",
    input: "${body.marker}",
    tag: "${body.tag}",
  });
  await worker({ tasks: [echo, welcome, doomed, busy], workflows: [child, billing] });

  return async (tag: string, marker: string): Promise<void> => {
    const tags = [tag];
    await client.enqueue(busy, marker, { tags, uniqueKey: marker, idempotencyKey: marker });
    // With a short delay, the key could be pruned before the test looks for it.
    const debounced = await client.enqueue(echo, marker, {
      tags,
      debounce: { key: marker, delay: "1h" },
    });
    await debounced.change({ delay: 0 });
    await client.emit("user.seen", marker, { tags, id: marker });
    const run = await client.runs.start(billing, marker, {
      tags,
      uniqueKey: marker,
      idempotencyKey: marker,
    });
    await client.runs.pause(run.id, marker);
    await client.runs.resume(run.id);
    await client.runs.signal(run.id, { name: "paid", payload: marker });
    await client.runs.send(run.id, { name: "mail", payload: marker, id: marker });
    const body = JSON.stringify({ tag, marker });
    const signature = `sha256=${createHmac("sha256", SIGNING_KEY).update(body).digest("hex")}`;
    await fetch(`${url}/webhooks/default/hook`, {
      method: "POST",
      body,
      headers: { "x-hub-signature-256": signature, "x-github-delivery": marker },
    });
    await run.result();
    await untilAllHaveEnded(pool);
  };
}

export function untilAllHaveEnded(pool: Pool): Promise<unknown> {
  const live = ["baton.job", "baton.run", "baton.failure_hook", "baton_outbox.entry"].map(
    (table) => `select from ${table}`,
  );
  return until(async () => (await pool.query(live.join(" union all "))).rowCount === 0);
}

export async function inTransaction(
  pool: Pool,
  write: (tx: PoolClient) => Promise<unknown>,
): Promise<void> {
  const tx = await pool.connect();
  try {
    await tx.query("begin");
    await write(tx);
  } finally {
    await tx.query("commit").finally(() => tx.release());
  }
}
