import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { inspect, promisify } from "node:util";

import { closeBooks, eventsOfDay, TABLES } from "../../examples/orders/books.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { aPool } from "../../packages/server/test/a-pool.ts";
import { aClient, aSite } from "../a-site.ts";
import { startProgram } from "../child-process.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";

/** Computed without Baton. */
function booksOf(orderCount: number) {
  const events = [...eventsOfDay(orderCount)];
  const idsOf = (wanted: string) =>
    events.flatMap(([name, { id }]) => (name === wanted ? id : [])).sort((a, b) => a - b);
  const balances: Record<string, number[]> = { A0: [], A1: [], A2: [] };
  for (const [name, { account, cents }] of events) {
    const own = balances[account] ?? [];
    if (name !== "order.packed")
      own.push((own.at(-1) ?? 0) + (name === "order.placed" ? -cents : cents));
  }
  const [placed, shipped] = [idsOf("order.placed"), idsOf("order.packed")];
  return { mailed: placed, indexed: placed, shipped, stock: -shipped.length, balances };
}

it("prints the books of the example shop", async () => {
  const start = join(import.meta.dirname, "../../examples/orders/start.ts");
  const { stdout } = await promisify(execFile)(process.execPath, ["--conditions=source", start]);
  assert.ok(stdout.includes(inspect(booksOf(12))), stdout);
});

it("keeps the same books while servers and workers are killed", async (t) => {
  const stage = aStage(t);
  const { url, server } = await aSite(stage);
  const servers = [server, await aServer(stage, url, { name: "second" })];
  const address = servers.map((one) => one.address).join();
  const client = aClient(stage, address);
  const pool = aPool(stage, { connectionString: url });
  await pool.query(TABLES);
  const logFile = join(aDirectory(stage), "workers.log");
  const aWorker = async () => {
    const environment = { BATON_ADDRESS: address, SHOP_DATABASE_URL: url };
    const worker = startProgram({
      program: join(import.meta.dirname, "worker-program.ts"),
      environment,
      logFile,
    });
    stage.after(() => worker.end("SIGKILL"));
    await worker.message();
    return worker;
  };
  const workers = [await aWorker(), await aWorker()];
  const kill = async (round: number) => {
    const victim = round % 3 === 1 ? undefined : servers[round % 2];
    await Promise.all([
      victim?.kill(),
      round % 3 === 0 ? undefined : workers.shift()?.end("SIGKILL"),
    ]);
    await victim?.start();
    if (workers.length < 2) workers.push(await aWorker());
  };

  let killing = Promise.resolve();
  for (const [number, [name, order]] of [...eventsOfDay(120)].entries()) {
    if (number % 40 === 0) await killing;
    // Halted before its kill, it holds jobs.
    if ([55, 95].includes(number % 120)) workers[0]?.signal("SIGSTOP");
    const emitting = client.emit(name, order, { id: String(order.id) });
    if (number % 40 === 25) killing = kill(Math.floor(number / 40));
    await emitting;
  }
  await killing;

  assert.deepEqual(await closeBooks(client, pool), booksOf(120));
  const { rows } = await pool.query(`
    select exists (select from stock_move where change = 1) as undid, exists (select from baton.attempt where outcome = 'lost') as lost`);
  assert.deepEqual(rows, [{ undid: true, lost: true }]);
});
