/** The shop's tables, a day of its events, and the books at its end. */
import { setTimeout as sleep } from "node:timers/promises";

import { OUTBOX_SQL, type Client } from "@baton/sdk";
import type { Pool } from "pg";

import type { Order } from "./shop.ts";

export const TABLES: string = `${OUTBOX_SQL}
  create table mail (key text primary key, order_id integer);
  create table search_index (key text primary key, order_id integer);
  create table stock_move (order_id integer, change integer);
  create table shipment (order_id integer);
  create table ledger (key text primary key, line serial, account text, cents integer, balance integer);`;

/** Every fourth order is cancelled, and the others are packed: some at once, some later. */
export function* eventsOfDay(orderCount: number): Generator<[name: string, order: Order]> {
  const open: Order[] = [];
  for (let id = 1; id <= orderCount; id += 1) {
    const order = { id, account: `A${id % 3}`, cents: 100 * id };
    open.push(order);
    yield ["order.placed", order];
    if (id % 6 !== 0 && id < orderCount) continue;
    for (const one of open.splice(0).reverse())
      yield [one.id % 4 === 0 ? "order.cancelled" : "order.packed", one];
  }
}

/** Waits until all work has ended. */
export async function closeBooks(client: Client, pool: Pool): Promise<unknown> {
  const states = ["scheduled", "waiting", "queued", "running"] as const;
  while ((await client.listJobs({ states })).jobs.length > 0) await sleep(100);
  const { rows } = await pool.query(`
    select array(select order_id from mail order by 1) as mailed,
           array(select order_id from search_index order by 1) as indexed,
           array(select order_id from shipment order by 1) as shipped,
           (select sum(change)::integer from stock_move) as stock,
           (select json_object_agg(account, balances)
              from (select account, array_agg(balance order by line) as balances from ledger group by account) as own) as balances`);
  return rows[0];
}
