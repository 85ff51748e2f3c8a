/** The course of an upgrade test: a release leaves work unfinished, and today's server finishes it for the release's clients. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import type { TestContext } from "node:test";

import type { Client } from "@baton/sdk";
import pg from "pg";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { mustRun } from "../../scripts/gates/run-tool.ts";
import type { ReleaseCommit } from "../../scripts/revisions.ts";
import { aStage, type Stage } from "../stage.ts";
import { until } from "../until.ts";
import { Release, TODAY, WAIT_MS, type Server } from "./release.ts";

/** A delay that ends only when the test moves the clock, after the upgrade. */
export const LATER_MS = 20 * 60_000;
export const ADMIN_KEY = "0123456789abcdef".repeat(4);

export interface Site {
  readonly stage: Stage;
  readonly release: Release;
  readonly server: Server;
  readonly client: Client;
  /** The release's command. */
  readonly baton: (...args: readonly string[]) => Promise<unknown>;
  /** The values with which the task was called for a job or run. */
  readonly calls: (of: string) => readonly unknown[];
}

/** Work that a release has left, at rest. */
export interface Work {
  readonly name: string;
  /** Must be the same before and after the upgrade. */
  read(): Promise<unknown>;
  /** Brings it to its end, and asserts the results. */
  finish(): Promise<void>;
}

interface Upgrade {
  readonly commit: ReleaseCommit;
  readonly settings?: Readonly<Record<string, string>>;
  readonly fill: (site: Site) => Promise<readonly Work[]>;
}

export async function testUpgrade(
  t: TestContext,
  { commit, settings = {}, fill }: Upgrade,
): Promise<void> {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const database = await anEmptyDatabaseConnection(stage);
  const server = await release.server({ DATABASE_URL: databaseUrl(database), ...settings });
  const environment = { BATON_ADDRESS: server.address, BATON_API_KEY: ADMIN_KEY };
  release.worker(environment, "--queues=default,paused,limited");
  const client = release.client({ address: server.address, apiKey: ADMIN_KEY });
  const isConnected = async () =>
    (await client.workers()).some(
      ({ state, tasks }) => state === "active" && tasks.includes("step"),
    );
  await eventually("the worker", isConnected);
  const works = await fill({
    ...{ stage, release, server, client },
    baton: (...args) => release.command(environment, ...args),
    calls: (of) => release.calls().flatMap((call) => (call.of === of ? [call.value] : [])),
  });
  const before: unknown[] = [];
  for (const work of works) before.push(await work.read());

  await server.replace(TODAY);
  await eventually("the worker to reconnect", isConnected);

  for (const [index, work] of works.entries()) {
    await t.test(`keeps ${work.name}`, async () =>
      assert.deepEqual(await work.read(), before[index]),
    );
  }
  release.proceed();
  await skipDelays(database);
  for (const work of works) await t.test(`continues ${work.name}`, () => work.finish());
  await t.test("opens the data directory of the embedded PostgreSQL", () =>
    upgradeEmbedded(release, commit),
  );
  await t.test("compiles a program that compiles with the release", async () => {
    for (const [tree, folder] of [
      [release.directory, "upgrade"],
      [TODAY, "test/upgrade"],
    ] as const) {
      await compile(release, path.join(tree, folder, `${commit}-program.ts`));
    }
  });
}

export async function eventually(
  what: string,
  isTrue: () => boolean | Promise<boolean>,
): Promise<void> {
  await until(what, WAIT_MS, async () => (await isTrue()) || undefined);
}

async function skipDelays(database: pg.ClientConfig): Promise<void> {
  const client = new pg.Client(database);
  await client.connect();
  await client.query(`
    create or replace function baton.clock() returns timestamptz language sql stable parallel safe
      as $$ select now() + interval '${LATER_MS} ms' $$`);
  await client.end();
}

async function upgradeEmbedded(release: Release, commit: ReleaseCommit): Promise<void> {
  const hasSecrets = commit !== "3ad186d";
  const server = await release.server({
    BATON_DATA_DIRECTORY: path.join(release.directory, "data"),
    ...(hasSecrets && { BATON_METRICS_PORT: "off" }),
  });
  const client = release.client({ address: server.address });
  await client.tasks.put({ name: "step" });
  // Its key is a file in the data directory.
  if (hasSecrets) await client.secrets.set("word", "kept whole");
  const job = await client.enqueue("step", {
    of: "embedded",
    value: hasSecrets ? "${secret.word}" : "kept whole",
  });

  await server.replace(TODAY);
  release.worker({ BATON_ADDRESS: server.address });

  await job.result({ timeoutMs: WAIT_MS });
  assert.deepEqual(release.calls().at(-1), { of: "embedded", value: "kept whole" });
}

async function compile({ directory }: Release, program: string): Promise<void> {
  const config = path.join(directory, "tsconfig.program.json");
  const compilerOptions = { typeRoots: [path.join(TODAY, "node_modules/@types")] };
  await writeFile(
    config,
    JSON.stringify({
      extends: path.join(TODAY, "tsconfig.json"),
      compilerOptions,
      include: [program],
    }),
  );
  await mustRun(TODAY, ["tsc", "-p", config]);
}
