/**
 * Job, kill, restart and graceful shutdown, with nothing that a platform lacks. In a fresh clone, `npm test platforms/smoke` installs
 * first. The judge is a file to which the jobs append.
 */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { it } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { socketUrlOf } from "../../packages/server/src/db/embedded/answering.ts";
import { startEmbeddedPostgres } from "../../packages/server/src/db/embedded/embedded.ts";
import {
  runningPostmaster,
  stopPostmaster,
  waitUntilGone,
} from "../../packages/server/src/db/embedded/postmaster.ts";
import { superviseEmbeddedPostgres } from "../../packages/server/src/db/embedded/supervise.ts";
import { aFolder } from "../../packages/server/test/run-postgres.ts";
import { until, within } from "../until.ts";
import { pay } from "./smoke-tasks.ts";

/** Emulators are slow. */
const WAIT_MS_MAX = 600_000;
const JOBS = 20;
const SETTINGS = {
  BATON_HTTP_PORT: "0",
  BATON_GRPC_PORT: "0",
  BATON_METRICS_PORT: "off",
  // In an emulator, a dozen connections at once time out, and a pause can outlast the usual leases.
  BATON_DATABASE_CONNECTIONS: "4",
  BATON_CLUSTER_SERVER_LEASE_MS: "15000",
  BATON_CLUSTER_WORKER_LEASE_MS: "20000",
};
const here = (file: string): string => path.join(import.meta.dirname, file);
const APPLICATION = [here("smoke-program.ts")];
const WAYS = [
  {
    name: "npm start",
    words: [here("../../scripts/launch.mjs"), "dev", "--tasks", here("smoke-tasks.ts")],
  },
  { name: "embedBaton alone", words: APPLICATION },
  { name: "embedBaton with a database URL", words: APPLICATION, hasUrl: true },
];

for (const { name, words, hasUrl = false } of WAYS)
  it(`${name} loses and doubles no job when worker, server and PostgreSQL are killed`, async () => {
    await using stack = new AsyncDisposableStack();
    const parent = stack.adopt(await aFolder(tmpdir()), (one) =>
      rm(one, { recursive: true, maxRetries: 10 }),
    );
    const folder = path.join(parent, "Björn's app");
    mkdirSync(folder);
    const at = (file: string): string => path.join(folder, file);
    const [dataDirectory, pgdata] = [at(".baton"), at(".baton/postgres")];
    stack.defer(async () => {
      const pid = await runningPostmaster(pgdata);
      if (pid !== undefined) await stopPostmaster(pid, pgdata);
    });
    const own =
      hasUrl &&
      stack.adopt(await superviseEmbeddedPostgres({ dataDirectory }), (one) => one.stop());
    const command = own ? [...words, socketUrlOf(own.connection)] : words;
    const submit = (client: Client, gate: string, count = JOBS) =>
      Promise.all(
        keysOf(gate, count).map((key) =>
          client.enqueue(
            pay,
            { key, gate: at(gate), ledger: at("ledger") },
            { idempotencyKey: key },
          ),
        ),
      );
    const finish = async (client: Client, gate: string) => {
      writeFileSync(at(gate), "");
      const jobs = await submit(client, gate);
      return within(WAIT_MS_MAX, `the ${gate} jobs`, Promise.all(jobs.map((job) => job.result())));
    };
    const reached = (gate: string) =>
      until(`a ${gate} job`, WAIT_MS_MAX, () => existsSync(at(`${gate}.reached`)) || undefined);

    const first = await start(stack, folder, command);
    const [workerPid] = await finish(first.client, "early");
    const accepted = await submit(first.client, "killed");
    await reached("killed");
    await kill(Number(workerPid), Number(await serverPid(first.client)));
    first.client.close();
    // This connects last, so PostgreSQL is creating no backend. On Windows, such a one would have to be ended by hand.
    const { pid, isAdopted } = await startEmbeddedPostgres({ dataDirectory });
    assert.ok(isAdopted, "PostgreSQL outlives a killed server");
    await kill(pid);
    if (own) await until("the database", WAIT_MS_MAX, () => own.pid !== pid || undefined);

    const { client, child, exited } = await start(stack, folder, command);
    const repeated = await submit(client, "killed");
    assert.deepEqual(
      repeated.map(({ id }) => id),
      accepted.map(({ id }) => id),
    );
    await finish(client, "early");
    await finish(client, "killed");

    await submit(client, "drained", 1);
    await reached("drained");
    child.disconnect();
    await until("the drain", WAIT_MS_MAX, async () =>
      (await client.workers()).find(({ state }) => state === "draining"),
    );
    client.close();
    writeFileSync(at("drained"), "");

    assert.deepEqual(await within(WAIT_MS_MAX, "the shutdown", exited), [0, null]);
    assert.equal(existsSync(path.join(pgdata, "postmaster.pid")), hasUrl);
    assert.deepEqual(
      readFileSync(at("ledger"), "utf8").trim().split("\n").sort(),
      [...keysOf("early", JOBS), ...keysOf("killed", JOBS), ...keysOf("drained", 1)].sort(),
    );
  });

async function kill(...pids: readonly number[]): Promise<void> {
  for (const pid of pids) process.kill(pid, "SIGKILL");
  for (const pid of pids) await waitUntilGone(pid);
}

function keysOf(gate: string, length: number): readonly string[] {
  return Array.from({ length }, (_, index) => `${gate}-${index}`);
}

/** A server's default name ends with its process id and a random suffix. */
async function serverPid(client: Client): Promise<string | undefined> {
  const server = (await client.servers()).find(({ isAlive }) => isAlive);
  return /-(\d+)-[\da-f]{8}$/.exec(server?.name ?? "")?.[1];
}

async function start(
  stack: AsyncDisposableStack,
  cwd: string,
  [program = "", ...words]: readonly string[],
) {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(BATON_|DATABASE_URL$)/.test(name),
  );
  const child = fork(program, words, {
    cwd,
    execArgv: ["--conditions=source"],
    env: { ...Object.fromEntries(inherited), ...SETTINGS },
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  const exited = once(child, "exit");
  stack.defer(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  const ready = new Promise<string>((resolve, reject) => {
    assert(child.stdout !== null);
    createInterface(child.stdout).on(
      "line",
      (line) => line.includes('"msg":"ready"') && resolve(line),
    );
    child.once("exit", (code) => reject(new Error(`${program} exited with ${code}`)));
  });
  const told: { address?: string; grpcPort?: number } = JSON.parse(
    await within(WAIT_MS_MAX, "the start", ready),
  );
  const client = createClient({
    address: told.address ?? `127.0.0.1:${told.grpcPort}`,
    timeoutMs: WAIT_MS_MAX,
  });
  stack.defer(() => client.close());
  return { client, child, exited };
}
