/** Replicas of replica-program.ts on one database. Each host is a temporary directory of its own. */
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { createClient } from "@baton/sdk";
import pg from "pg";

import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { startProgram } from "../child-process.ts";
import { tellLogOnFailure } from "../log-tail.ts";
import type { Stage } from "../stage.ts";
import { until } from "../until.ts";

export async function anApplication(stage: Stage, options: object = {}) {
  const url = databaseUrl(await aDatabaseConnection(stage));
  const directory = await mkdtemp(path.join(tmpdir(), "embed-"));
  const logFile = path.join(directory, "log");
  const db = new pg.Client(url);
  await db.connect();
  await db.query("create table purchase (id text); create table effect (id text, by text)");
  stage.after(async () => {
    for (const pid of pidsBelow(`${directory}/`)) process.kill(pid, "SIGKILL");
    await db.end();
    await tellLogOnFailure(stage, logFile);
    await rm(directory, { recursive: true, force: true });
  });
  const column = async (text: string): Promise<unknown[]> =>
    (await db.query({ text, rowMode: "array" })).rows.flat();

  const replica = async (host: string, environment: Record<string, string> = {}) => {
    const TMPDIR = path.join(directory, host);
    mkdirSync(TMPDIR, { recursive: true });
    const program = startProgram({
      program: path.join(import.meta.dirname, "replica-program.ts"),
      arguments: [JSON.stringify({ databaseUrl: url, ...options })],
      environment: { TMPDIR, ...environment },
      logFile,
    });
    stage.after(() => program.end("SIGKILL"));
    const address = String(await program.message());
    const client = createClient({ address, connectTimeout: "90s", timeout: "90s" });
    stage.after(() => client.close());
    const children = () => pidsBelow(`${TMPDIR}\0`);
    return {
      ...{ program, address, client, children },
      signalChildren: (signal: NodeJS.Signals) => {
        for (const pid of children()) process.kill(pid, signal);
      },
      echo: async (text: string) => (await client.enqueue("echo", text)).result(),
    };
  };
  return { url, column, replica, log: () => readFileSync(logFile, "utf8") };
}

export function eventually(what: string, isSo: () => boolean | Promise<boolean>) {
  return until(what, 90_000, async () => (await isSo()) || undefined);
}

/** The processes whose TMPDIR begins so. @param command a part of their command line */
export function pidsBelow(prefix: string, command = "\0embed\0"): number[] {
  const has = (pid: string, file: string, text: string) => {
    try {
      return readFileSync(`/proc/${pid}/${file}`, "utf8").includes(text);
    } catch {
      return false;
    }
  };
  return readdirSync("/proc")
    .filter((pid) => has(pid, "cmdline", command) && has(pid, "environ", `TMPDIR=${prefix}`))
    .map(Number);
}
