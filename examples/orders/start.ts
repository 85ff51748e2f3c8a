/** Runs a day of the shop on a temporary database, and prints its books. */
import { chmod, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { createWorker } from "@baton/sdk";
import { embedBaton } from "@baton/server";

import { closeBooks, eventsOfDay, TABLES } from "./books.ts";

await using directory = await mkdtempDisposable(join(tmpdir(), "baton-orders-"));
// Under root, PostgreSQL runs as another user.
await chmod(directory.path, 0o711);
await using baton = await embedBaton({ dataDirectory: directory.path });
process.env["SHOP_DATABASE_URL"] = baton.databaseUrl;
const { book, fulfil, index, mail, pool } = await import("./shop.ts");
await pool.query(TABLES);
const worker = createWorker({
  address: baton.address,
  tasks: [mail, index, book],
  workflows: [fulfil],
});
await worker.start();

for (const [name, order] of eventsOfDay(12))
  await baton.emit(name, order, { id: String(order.id) });

console.log(await closeBooks(baton, pool));
await worker.stop();
await pool.end();
