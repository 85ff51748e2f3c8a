/** The course of an upgrade test: a release leaves work unfinished, and today's server, workers and clients finish it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import path from "node:path";
import type { TestContext } from "node:test";

import * as today from "@baton/sdk";
import type { Client, Run } from "@baton/sdk";
import pg from "pg";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { isAtLeast, type ReleaseCommit } from "../../scripts/revisions.ts";
import { aStage, type Stage } from "../stage.ts";
import { until } from "../until.ts";
import { releaseTree } from "./release-tree.ts";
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
  /** These three are the release's until the work is continued, and today's from then on. */
  readonly client: Client;
  readonly sdk: () => typeof today;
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
  readonly settings?: (tree: string) => Readonly<Record<string, string>>;
  /** Whether a second worker runs functions-program.ts. */
  readonly hasFunctions?: boolean;
  readonly fill?: Fill;
  /** This work has twins, which a server of the release finishes. */
  readonly twinned?: Fill;
}

export async function testUpgrade(t: TestContext, upgrade: Upgrade): Promise<void> {
  const stage = aStage(t);
  const [{ site, proceed, stopWorkers, takeOver }, twins] = await Promise.all([
    openSite(stage, upgrade),
    finishTwins(stage, upgrade),
  ]);
  const twinned = (await upgrade.twinned?.(site)) ?? [];
  const works = [...((await upgrade.fill?.(site)) ?? []), ...twinned];
  await stopWorkers();
  const before: unknown[] = [];
  for (const work of works) before.push(await work.read());

  await site.server.replace(TODAY, upgrade.settings?.(TODAY));

  for (const [index, work] of works.entries()) {
    await t.test(`keeps ${work.name}`, async () =>
      assert.deepEqual(await work.read(), before[index]),
    );
  }
  await takeOver();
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

async function openSite(stage: Stage, { commit, settings, hasFunctions = false }: Upgrade) {
  const release = await Release.build(stage, commit);
  const database = await anEmptyDatabaseConnection(stage);
  const own = { DATABASE_URL: databaseUrl(database), ...settings?.(release.directory) };
  const server = await release.server(own);
  const environment = { BATON_ADDRESS: server.address, BATON_API_KEY: ADMIN_KEY };
  const startTasks = (tree: string) =>
    release.workerOf(tree, environment, "--queues=default,paused,limited");
  const startFunctions = (tree: string, BATON_TEST_FUNCTIONS = "all") =>
    release.workerOf(
      tree,
      {
        ...environment,
        BATON_TEST_FUNCTIONS,
        BATON_TEST_FORM: isDurable || tree === TODAY ? "durable" : "workflow",
      },
      `--tasks=${programIn(tree, "functions-program.ts")}`,
    );
  const isDurable = isAtLeast(commit, "5405dd86");
  const tasks = startTasks(release.directory);
  const functions = hasFunctions ? startFunctions(release.directory) : undefined;
  const connect = (sdk: typeof today) =>
    release.client({ address: server.address, apiKey: ADMIN_KEY }, sdk);
  let inUse = { tree: release.directory, sdk: release.sdk, client: connect(release.sdk) };
  await eventually("the worker", async () =>
    (await inUse.client.workers()).some(
      (one) => one.state === "active" && one.tasks.includes("step"),
    ),
  );
  const site: Site = {
    ...{ stage, release, server },
    client: following(() => inUse.client),
    sdk: () => inUse.sdk,
    baton: (...args) => release.commandOf(inUse.tree, environment, ...args),
    calls: (of) => release.calls().flatMap((call) => (call.of === of ? [call.value] : [])),
  };
  /** Functions are drained, as the procedure says. The worker of the tasks is killed, so that the database has running jobs too. */
  const stopWorkers = async (): Promise<void> => {
    await tasks.end("SIGKILL");
    await functions?.end("SIGTERM");
  };
  const takeOver = async (): Promise<void> => {
    inUse = { tree: TODAY, sdk: today, client: connect(today) };
    release.voidHaltedCalls(tasks);
    // The long lease of the killed worker has kept its jobs as they were while they were compared.
    await query(database, `update baton.worker set lease_ms = 1000 where pid = ${tasks.pid}`);
    startTasks(TODAY);
    if (!hasFunctions) return;
    startFunctions(TODAY, isDurable ? "all" : "ordinary");
    if (!isDurable) startFunctions(await releaseTree("1a088bc9"), "others");
  };
  const proceed = async (): Promise<void> => {
    release.proceed();
    await skipDelays(database);
  };
  return { site, proceed, stopWorkers, takeOver };
}

/** Stands for whichever object is current at a call, also in the parts that a caller has taken from it before, such as `client.runs`. */
function following<Target extends object>(current: () => Target): Target {
  return new Proxy<Target>(Object.create(null), {
    get(_first, name) {
      const member = (): unknown => Reflect.get(current(), name);
      if (typeof member() === "function")
        return (...args: unknown[]): unknown => Reflect.apply(Object(member()), current(), args);
      return member() instanceof Object ? following((): object => Object(member())) : member();
    },
  });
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

/** Retries a run of the release. Today's server asks about all its effects, and the release's own would refuse needless answers. */
export function retryOldRun({ client: { runs } }: Site, id: string): Promise<void> {
  return runs.retry(id).catch((error: unknown) => {
    assert.match(String(error), /could repeat or lose an effect/);
    return runs.retry(id, { decisions: [{ step: "*", answer: "happened" }] });
  });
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

function skipDelays(database: pg.ClientConfig): Promise<void> {
  return query(
    database,
    `create or replace function baton.clock() returns timestamptz language sql stable parallel safe
       as $$ select now() + interval '${LATER_MS} ms' $$`,
  );
}

async function query(database: pg.ClientConfig, text: string): Promise<void> {
  const client = new pg.Client(database);
  await client.connect();
  await client.query(text);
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
  release.workerOf(TODAY, { BATON_ADDRESS: server.address });

  await job.result({ timeoutMs: WAIT_MS });
  assert.deepEqual(release.calls().at(-1), { of: "embedded", value: "kept whole" });
}
