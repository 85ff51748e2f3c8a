/** The course of an upgrade test: a release leaves work unfinished, and today's server finishes it for the release's clients. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import path from "node:path";
import type { TestContext } from "node:test";

import type { Client, Run } from "@baton/sdk";
import pg from "pg";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import type { ReleaseCommit } from "../../scripts/revisions.ts";
import { aStage, type Stage } from "../stage.ts";
import { until } from "../until.ts";
import { programIn, Release, TODAY, WAIT_MS, type Server } from "./release.ts";

/** A delay that ends only when the test moves the clock, after the upgrade. */
export const LATER_MS = 20 * 60_000;
export const ADMIN_KEY = "0123456789abcdef".repeat(4);

/** For the releases that have access control. */
export const SETTINGS = {
  BATON_ACCESS: "on",
  BATON_ADMIN_KEY: ADMIN_KEY,
  BATON_SECRETS_KEY: ADMIN_KEY,
  BATON_CALLS_PER_SECOND: "0",
  BATON_METRICS_PORT: "off",
  BATON_CHANNEL_ADDRESSES: "local",
  BATON_TASKS_ALLOWED_ADDRESSES: "127.0.0.1/32",
};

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
  /** Brings it to its end, and asserts the results. @returns what must equal that of its twin, if it has one */
  finish(): Promise<unknown>;
}

type Fill = (site: Site) => Promise<readonly Work[]>;

interface Upgrade {
  readonly commit: ReleaseCommit;
  readonly settings?: (release: Release) => Readonly<Record<string, string>>;
  /** Files of this folder that the worker loads beside tasks-program.ts. */
  readonly programs?: readonly string[];
  readonly fill?: Fill;
  /** This work has twins, which a server of the release finishes. */
  readonly twinned?: Fill;
}

export async function testUpgrade(t: TestContext, upgrade: Upgrade): Promise<void> {
  const stage = aStage(t);
  const [{ site, proceed, isConnected }, twins] = await Promise.all([
    openSite(stage, upgrade),
    finishTwins(stage, upgrade),
  ]);
  const twinned = (await upgrade.twinned?.(site)) ?? [];
  const works = [...((await upgrade.fill?.(site)) ?? []), ...twinned];
  const before: unknown[] = [];
  for (const work of works) before.push(await work.read());

  await site.server.replace(TODAY);
  await eventually("the worker to reconnect", isConnected);

  for (const [index, work] of works.entries()) {
    await t.test(`keeps ${work.name}`, async () =>
      assert.deepEqual(await work.read(), before[index]),
    );
  }
  await proceed();
  for (const work of works) {
    await t.test(`continues ${work.name}`, async () => {
      const outcome = await work.finish();
      if (twinned.includes(work)) assert.deepEqual(outcome, twins.get(work.name));
    });
  }
}

/** What does not depend on the work that a release has left. */
export async function testRelease(t: TestContext, commit: ReleaseCommit): Promise<void> {
  const release = await Release.build(aStage(t), commit);
  await t.test("opens the data directory of the embedded PostgreSQL", () =>
    upgradeEmbedded(release, commit),
  );
}

async function openSite(stage: Stage, { commit, settings, programs = [] }: Upgrade) {
  const release = await Release.build(stage, commit);
  const database = await anEmptyDatabaseConnection(stage);
  const own = { DATABASE_URL: databaseUrl(database), ...settings?.(release) };
  const server = await release.server(own);
  const environment = { BATON_ADDRESS: server.address, BATON_API_KEY: ADMIN_KEY };
  const files = programs.map((name) => `--tasks=${programIn(release.directory, name)}`);
  release.worker(environment, "--queues=default,paused,limited", ...files);
  const client = release.client({ address: server.address, apiKey: ADMIN_KEY });
  const isConnected = async () =>
    (await client.workers()).some(
      ({ state, tasks }) => state === "active" && tasks.includes("step"),
    );
  await eventually("the worker", isConnected);
  const site: Site = {
    ...{ stage, release, server, client },
    baton: (...args) => release.command(environment, ...args),
    calls: (of) => release.calls().flatMap((call) => (call.of === of ? [call.value] : [])),
  };
  const proceed = async (): Promise<void> => {
    release.proceed();
    await skipDelays(database);
  };
  return { site, proceed, isConnected };
}

/** The outcomes of the twinned work, by name, on a server that is not upgraded. */
async function finishTwins(stage: Stage, upgrade: Upgrade): Promise<ReadonlyMap<string, unknown>> {
  const outcomes = new Map<string, unknown>();
  if (upgrade.twinned === undefined) return outcomes;
  const { site, proceed } = await openSite(stage, upgrade);
  const works = await upgrade.twinned(site);
  await proceed();
  for (const work of works) outcomes.set(work.name, (await work.finish()) ?? assert.fail());
  return outcomes;
}

/** What a run and the steps that did work have come to, without ids and times. */
export function outcomeOf({ id, state, output, error, steps }: Run, calls: unknown): unknown {
  const ends = steps
    .filter((step) => step.kind !== "group" && !["pending", "skipped"].includes(step.state))
    .map((step) => [step.name, step.state, step.error?.code]);
  const text = JSON.stringify({ state, output, error: error?.code, steps: ends, calls });
  return JSON.parse(text.replaceAll(id, "run"));
}

export async function eventually(
  what: string,
  isTrue: () => boolean | Promise<boolean>,
): Promise<void> {
  await until(what, WAIT_MS, async () => (await isTrue()) || undefined);
}

/** Answers `{"answer":42}`. @returns its URL */
export async function aWebServer({ stage }: Site): Promise<string> {
  const server = createServer((_request, response) => {
    response.setHeader("content-type", "application/json").end('{"answer":42}');
  });
  stage.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  assert(address instanceof Object);
  return `http://127.0.0.1:${address.port}/`;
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
    BATON_DATA_DIRECTORY: path.join(release.folder, "data"),
    ...(hasSecrets && { BATON_METRICS_PORT: "off" }),
  });
  const client = release.client({ address: server.address });
  await client.tasks.put({ name: "step" });
  // Its key is a file in the data directory.
  if (hasSecrets) await client.secrets.set("word", "kept whole", { tasks: [] });
  const job = await client.enqueue("step", {
    of: "embedded",
    value: hasSecrets ? "${secret.word}" : "kept whole",
  });

  await server.replace(TODAY);
  release.worker({ BATON_ADDRESS: server.address });

  await job.result({ timeoutMs: WAIT_MS });
  assert.deepEqual(release.calls().at(-1), { of: "embedded", value: "kept whole" });
}
