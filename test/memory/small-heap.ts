/** Processes with the heap that the manual asks for, and the shapes of JSON that take most of it. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { createClient } from "@baton/sdk";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { logger } from "../../packages/server/test/values/a-site.ts";
import { commandOf } from "../../scripts/revisions.ts";
import { startProgram } from "../child-process.ts";
import { tellLogOnFailure } from "../log-tail.ts";
import { aServer } from "../server-process.ts";
import type { Stage } from "../stage.ts";
import { until } from "../until.ts";

export const MIB = 1024 * 1024;
/** Leaves room for an envelope within the payload limit. */
export const PAYLOAD_BYTES = MIB - 1_000;
export const WAIT = { timeoutMs: 300_000 };
const SMALL_HEAP = { NODE_OPTIONS: "--max-old-space-size=512" };

/** The heap limit of those processes. It includes the young generation, whose size depends on Node's version and the machine. */
export function smallHeapBytes(): number {
  const words = ["--print", "v8.getHeapStatistics().heap_size_limit"];
  return Number(execFileSync(process.execPath, words, { env: SMALL_HEAP, encoding: "utf8" }));
}

/** The most objects. */
export function dense(bytes: number): string {
  return `[${"{},".repeat(Math.floor(bytes / 3) - 1)}{}]`;
}

/** One character makes V8 take two bytes for each. */
export function wide(bytes: number): string {
  return `"€${"x".repeat(bytes - 5)}"`;
}

export function times<Item>(length: number, make: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => make(index));
}

export async function aSmallSite(stage: Stage, settings: Readonly<Record<string, string>> = {}) {
  const connection = await aDatabaseConnection(stage);
  const server = await aServer(stage, databaseUrl(connection), {
    environment: { ...SMALL_HEAP, BATON_SYSTEM_WORKER: "off", ...settings },
  });
  const client = createClient({ address: server.address, logger, ...WAIT });
  stage.after(() => client.close());
  const pool = aPool(stage, connection);
  const processes: { readonly isRunning: boolean }[] = [server];
  /** Fails as soon as a process has ended. */
  const survives = (what: string, isDone: () => Promise<boolean>) =>
    until(what, WAIT.timeoutMs, async () => {
      assert.ok(
        processes.every(({ isRunning }) => isRunning),
        "a process has ended",
      );
      return (await isDone()) || undefined;
    });
  return {
    ...{ server, client, pool, survives },
    /** @param from SQL after that word */
    count: async (from: string) => (await pool.query(`select from ${from}`)).rows.length,
    /** @returns the status */
    post: async (route: string, body: string, headers: object = {}) => {
      const response = await fetch(server.origin + route, {
        ...{ method: "POST", body, headers: { "content-type": "application/json", ...headers } },
      });
      await response.arrayBuffer();
      return response.status;
    },
    /** Runs `baton …` as a client of the server. */
    start: async (...args: readonly string[]) => {
      const folder = await mkdtemp(path.join(tmpdir(), "baton-memory-"));
      const logFile = path.join(folder, "log");
      const program = startProgram({
        ...{
          program: commandOf(path.resolve(import.meta.dirname, "../..")),
          arguments: args,
          logFile,
        },
        environment: { ...SMALL_HEAP, BATON_ADDRESS: server.address },
      });
      processes.push(program);
      stage.after(async () => {
        await program.end("SIGKILL");
        await tellLogOnFailure(stage, logFile);
        await rm(folder, { recursive: true });
      });
    },
    url: databaseUrl(connection),
  };
}
