/** An application that embeds Baton. Its options are its argument, and it does what messages tell it. */
import { durable, task } from "@baton/sdk";
import { embedBaton } from "@baton/server";
import pg from "pg";

import { onParentExit } from "../../packages/server/src/cli/run/parent.ts";

onParentExit(() => process.exit());
const options = JSON.parse(process.argv[2] ?? "{}");
const pool = new pg.Pool({ connectionString: options.databaseUrl, max: 2 });
pool.on("error", () => undefined);

const note = async (id: string, by: string) =>
  void (await pool.query("insert into effect values ($1, $2)", [id, by]));
const ship = task({
  name: "ship",
  maxAttempts: 20,
  run: (id: string, ctx) => note(id, ctx.job.id),
});
const echo = task({ name: "echo", run: (text: string) => text });
const trial = durable({
  name: "trial",
  async run(id: string, ctx) {
    await ctx.step("open", () => note(id, "open"));
    const answer = await ctx.waitFor("answer");
    await ctx.step("close", () => note(id, "close"));
    return answer;
  },
});

const baton = await embedBaton({ tasks: [ship, echo], workflows: [trial], ...options });

async function order(id: string, end: string) {
  const tx = await pool.connect();
  await tx.query("begin");
  await tx.query("insert into purchase values ($1)", [id]);
  await baton.enqueue(ship, id, { tx });
  await tx.query(`select pg_sleep(0.03); ${end}`);
  tx.release();
}

let isOrdering = false;
const commands: Record<string, () => unknown> = {
  order: async () => {
    isOrdering = true;
    // oxlint-disable-next-line no-unmodified-loop-condition -- `rest` ends it
    for (let count = 0; isOrdering; count += 1)
      await order(`${process.pid}-${count}`, count % 3 === 1 ? "rollback" : "commit");
    process.send?.("rested");
  },
  rest: () => (isOrdering = false),
  block: () =>
    process.send?.("blocked", () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)),
};
process.on("message", ({ command }: { command: string }) => void commands[command]?.());
process.once("SIGTERM", () => void baton.stop().then(() => pool.end()));
process.channel?.unref();
process.send?.(baton.address);
