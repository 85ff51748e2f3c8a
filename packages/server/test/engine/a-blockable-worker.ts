import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";

import type { Client } from "@baton/sdk";

import { aDirectory } from "../a-directory.ts";
import { until } from "../until.ts";

export const BLOCKED_WORKER_PROGRAM = path.join(import.meta.dirname, "blocked-worker-program.ts");
export const WAIT = { timeoutMs: 60_000 };

/**
 * Starts a worker in its own process. Its jobs run at most once, so they show both a second start and a needless doubt.
 *
 * @param options of the worker; `tokenFile` becomes a token function
 * @param command the arguments of Node
 */
export async function aBlockableWorker(
  t: TestContext,
  client: Client,
  options: object,
  command: readonly string[] = ["--conditions=source", BLOCKED_WORKER_PROGRAM],
) {
  const [name, file] = [randomUUID(), path.join(aDirectory(t), "released")];
  const child = spawn(process.execPath, [...command, JSON.stringify({ name, ...options })], {
    stdio: ["pipe", "pipe", "ignore"],
  });
  t.after(() => child.kill("SIGKILL"));
  const lines: string[] = [];
  createInterface(child.stdout).on("line", (line) => lines.push(line));
  const said = (line: string) => until(() => lines.includes(line));
  await said("started");
  const enqueue = (id: string, jobOptions = {}) => client.enqueue(name, { id }, jobOptions);
  const block = async () => {
    const blocker = await client.enqueue(name, { id: "blocker", file });
    await said("blocker");
    return blocker;
  };
  /** Ends the block. @returns all that the process has begun by the time it has run a further job */
  const release = async () => {
    writeFileSync(file, "");
    await (await enqueue("last", { requires: { own: "process" } })).result(WAIT);
    await said("last");
    return lines.slice(1, -1);
  };
  /** Blocks the worker for three of the shortest leases. @returns the result and attempt of the job that has blocked it */
  const outlastLease = async () => {
    const blocker = await block();
    const clock = await enqueue("clock", { deadline: "6s", requires: { own: "nothing" } });
    await until(async () => (await clock.get()).state === "dead");
    await release();
    return [await blocker.result(WAIT), (await blocker.get()).attempt];
  };
  return { name, file, child, said, enqueue, block, release, outlastLease };
}
