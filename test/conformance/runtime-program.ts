/** Checks the parts of Baton that depend most on the runtime. */
import assert from "node:assert/strict";

import { durable } from "@baton/sdk";
import { embedBaton } from "@baton/server";

import { BlockWatch } from "../../packages/sdk/src/worker/attempts/block-watch.ts";
import { isolated } from "./runtime-tasks.ts";

const echo = durable({
  name: "echo",
  run: (text: string, ctx) => ctx.call("isolated", isolated, text),
});
const databaseUrl = process.env["DATABASE_URL"];
const baton = await embedBaton({ databaseUrl, tasks: [isolated], workflows: [echo] });

// With this flag of Bun, a process that has crashed waits for an edit.
process.execArgv.push("--hot");
const run = await baton.runs.start(echo, "é😀");
assert.deepEqual(await run.result(), { text: "é😀", parent: process.pid, isHot: false });

const dashboard = baton.fetchDashboard({ path: "/admin", authorize: () => true });
const response = await dashboard(new Request("http://localhost/admin/api/v1/jobs"));
assert.match(await response.text(), /"isolated"/);
await baton.stop();

const watch = new BlockWatch(() => false);
watch.start();
while (watch.blockedMs < 10);
process.stdout.write("done");
