/** Starts a server, makes its first calls, and prints the threads and modules that were started or loaded after it was ready. */
import { registerHooks } from "node:module";
import { setImmediate as nextTurn } from "node:timers/promises";

import { pino } from "pino";

import { readConfig } from "../src/config/config.ts";
import { startServer } from "../src/main.ts";

/** Too long to be compiled on the main thread. On a busy machine, that holds for any schema. */
const inputSchema = { type: "object", description: "x".repeat(10_000) };
const STEPS = { greet: { task: "greet", input: {} } };

const server = await startServer({
  config: readConfig(process.env),
  logger: pino({ level: "silent" }),
});
const late: string[] = [];
// Node reports a new thread in a later tick.
await nextTurn();
process.on("worker", () => late.push("a thread"));
registerHooks({
  load: (url, context, nextLoad) => {
    if (!url.startsWith("node:")) late.push(url);
    return nextLoad(url, context);
  },
});

for (const [method, route, body] of [
  ["PUT", "api/v1/tasks/greet", { inputSchema }],
  ["POST", "api/v1/jobs", { task: "greet", input: {} }],
  ["POST", "job", { task: "other", args: [] }],
  ["POST", "api/jobs", { name: "greet", type: "cron", schedule: "0 * * * *", payload: {} }],
  ["POST", "api/v1/runs", { definition: { name: "once", steps: STEPS } }],
] as const) {
  const response = await fetch(`http://127.0.0.1:${server.httpPort}/${route}`, {
    method,
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${route}: ${await response.text()}`);
}
console.log(JSON.stringify(late));
await server.stop();
