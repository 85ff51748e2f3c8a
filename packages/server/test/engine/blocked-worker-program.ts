/** A worker whose task blocks its event loop until a file exists. Its argument is JSON: the task's name, and options of the worker. */
import { existsSync, readFileSync, writeSync } from "node:fs";

import { createWorker, task } from "@baton/sdk";

function blockUntil(file: string): void {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  while (!existsSync(file)) Atomics.wait(cell, 0, 0, 20);
}

const { name, tokenFile, ...options } = JSON.parse(process.argv[2] ?? "");
const work = task({
  name,
  idempotent: false,
  run: ({ id, file }: { id: string; file?: string }) => {
    writeSync(1, `${id}\n`);
    if (file !== undefined) blockUntil(file);
    return "blocked worker";
  },
});
const token = tokenFile && (() => readFileSync(tokenFile, "utf8"));
process.stdin.on("data", (file) => {
  writeSync(1, "application\n");
  blockUntil(String(file));
});
process.stdin.on("end", () => process.exit());
void createWorker({ ...options, token, tasks: [work], labels: { own: "process" } })
  .start()
  .then(() => writeSync(1, "started\n"));
