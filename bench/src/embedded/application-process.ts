/** Embeds Baton, runs one job, reports, and stops when its parent disconnects. */
import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";

const noop = task({ name: "noop", run: () => null });
const startMs = performance.now();
const baton = await embedBaton({ databaseUrl: process.env["DATABASE_URL"], tasks: [noop] });
await (await baton.enqueue(noop, null)).result();
const seconds = (performance.now() - startMs) / 1_000;
// A server's default name ends in its pid.
const [server] = await baton.servers();
process.send?.({ seconds, pid: Number(server?.name.split("-").at(-1)) });
process.once("disconnect", () => void baton.stop());
