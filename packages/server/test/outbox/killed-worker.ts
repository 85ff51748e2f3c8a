/** A worker with Prisma that is killed `before` or `after` the commit of its step, and writes that word. */
import { createWorker, durable } from "@baton/sdk";
import pg from "pg";

import { LIBRARIES } from "./libraries.ts";

const [address, connectionText = "", moment] = process.argv.slice(2);
const connection: pg.ClientConfig = JSON.parse(connectionText);
const prisma = Object((await LIBRARIES["Prisma"]?.(new pg.Pool(connection), connection))?.db);
const die = (): boolean => process.kill(process.pid, "SIGKILL");

const pay = durable({
  name: "pay",
  run: (_: null, ctx) =>
    ctx.transaction(
      "book",
      async (work: (tx: pg.PoolClient) => Promise<unknown>) => {
        await prisma.$transaction(async (tx: pg.PoolClient) => {
          await work(tx);
          if (moment === "before") die();
        });
        if (moment === "after") die();
      },
      async (tx) => {
        await Object(tx).$executeRaw`insert into ledger (mark) values (${moment})`;
        return moment;
      },
      { retry: { baseMs: 1 } },
    ),
});
await createWorker({ address, workflows: [pay] }).start();
