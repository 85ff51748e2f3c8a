/** What a shop does about its orders. Handlers can run twice after a crash, so each write has a key. */
import { durable, task, type BatchItem } from "@baton/sdk";
import { Pool } from "pg";

export interface Order {
  readonly id: number;
  readonly account: string;
  readonly cents: number;
}

export const pool: Pool = new Pool({ connectionString: process.env["SHOP_DATABASE_URL"] });
pool.on("error", console.error);

export const mail = task({
  name: "mail",
  on: "order.placed",
  async run({ id }: Order, ctx) {
    await pool.query("insert into mail values ($1, $2) on conflict do nothing", [
      ctx.idempotencyKey,
      id,
    ]);
  },
});

export const index = task({
  name: "index",
  on: "order.placed",
  batch: { size: 20, wait: "200ms" },
  async run(items: BatchItem<Order, null>[]) {
    await pool.query(
      "insert into search_index select * from unnest($1::text[], $2::integer[]) on conflict do nothing",
      [items.map((item) => item.idempotencyKey), items.map((item) => item.input.id)],
    );
    for (const item of items) item.succeed(null);
  },
});

const byOrder = { key: "${payload.id}", runKey: "${input.id}" };

export const fulfil = durable({
  name: "fulfil",
  on: "order.placed",
  cancelOn: { event: "order.cancelled", ...byOrder },
  signalOn: { event: "order.packed", signal: "packed", ...byOrder },
  async run({ id }: Order, ctx) {
    await ctx.transaction(
      "reserve",
      pool,
      async (tx) => void (await tx.query("insert into stock_move values ($1, -1)", [id])),
      {
        compensate: async (_, tx) =>
          void (await tx.query("insert into stock_move values ($1, 1)", [id])),
      },
    );
    await ctx.waitFor("packed");
    await ctx.transaction(
      "ship",
      pool,
      async (tx) => void (await tx.query("insert into shipment values ($1)", [id])),
    );
  },
});

/** Each entry has the balance after it, so the books depend on the order. */
export const book = task({
  name: "book",
  on: [
    { event: "order.placed", input: { order: "${payload}", sign: -1 } },
    { event: "order.cancelled", input: { order: "${payload}", sign: 1 } },
  ],
  limits: [{ key: "${input.order.account}", ordered: true }],
  retry: { baseMs: 200 },
  async run({ order, sign }: { order: Order; sign: number }, ctx) {
    // Shows that no entry overtakes a retry.
    if (order.id % 5 === 0 && ctx.job.attempt === 1) throw new Error("the ledger is busy");
    await pool.query(
      `insert into ledger (key, account, cents, balance)
       select $1, $2, $3::integer, coalesce(sum(cents), 0) + $3::integer from ledger where account = $2
       on conflict do nothing`,
      [ctx.idempotencyKey, order.account, sign * order.cents],
    );
  },
});
