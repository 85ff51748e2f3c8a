/** What the work of the upgrade tests is written with. record.ts lets a release leave that work, and open-dump.ts finishes it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";

import type { Client, Run } from "@baton/sdk";
import type pg from "pg";

import { isAtLeast, RELEASES, type ReleaseCommit } from "../../scripts/revisions.ts";
import type { Stage } from "../stage.ts";
import { until } from "../until.ts";
import { execute } from "./past-clock.ts";
import { programIn, WAIT_MS, type Release, type Server } from "./release.ts";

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

/** A server with its tools. They are the release's while its dump is recorded, and today's in a test. */
export interface Site {
  readonly stage: Stage;
  /** The release that leaves the work. */
  readonly commit: ReleaseCommit;
  readonly isUpgraded: boolean;
  readonly release: Release;
  readonly server: Server;
  readonly client: Client;
  readonly baton: (...args: readonly string[]) => Promise<unknown>;
  /** The values with which the task was called for a job or run. */
  readonly calls: (of: string) => readonly unknown[];
  /**
   * Has the release leave some work. A test does not call `leave`, and gets its result from the dump.
   *
   * @param name unique in the dump
   * @param leave returns JSON, such as the ids of what it has created
   */
  readonly left: <Left>(name: string, leave: () => Promise<Left>) => Promise<Left>;
  /** A database of an application, which is part of the dump. */
  readonly database: (name: string) => Promise<pg.ClientConfig>;
}

/** Work that a release has left, at rest. */
export interface Work {
  readonly name: string;
  /** Today's code cannot finish it as the release does, so its end differs from that of its twin. */
  readonly isEndedByHand?: boolean;
  /** Must be the same before and after the upgrade, apart from new fields. */
  read(): Promise<unknown>;
  /** Brings it to its end, and asserts the results. @returns what must equal that of its twin, if it has one */
  finish(): Promise<unknown>;
}

export function aSite(parts: Omit<Site, "client" | "baton" | "calls">): Site {
  const { release, server } = parts;
  return {
    ...parts,
    client: release.client({ address: server.address, apiKey: ADMIN_KEY }),
    baton: (...args) => release.command(environmentOf(server), ...args),
    calls: (of) => release.calls().flatMap((call) => (call.of === of ? [call.value] : [])),
  };
}

function environmentOf({ address }: Server): Readonly<Record<string, string>> {
  return { BATON_ADDRESS: address, BATON_API_KEY: ADMIN_KEY };
}

/** @param form in which a second worker runs functions-program.ts, if there is one */
export function startWorkers({ release, server }: Site, form?: "durable" | "workflow") {
  const environment = environmentOf(server);
  const tasks = release.worker(environment, "--queues=default,paused,limited");
  const program = programIn(release.directory, "functions-program.ts");
  const functions =
    form && release.worker({ ...environment, BATON_TEST_FORM: form }, `--tasks=${program}`);
  /** Functions are drained. The worker of the tasks is killed, so that the database has running jobs too. */
  const stop = async (): Promise<void> => {
    await tasks.end("SIGKILL");
    await functions?.end("SIGTERM");
  };
  return { tasks, stop };
}

/** Lets halted handlers return, and ends the delays of {@link LATER_MS}. */
export function proceed({ release }: Site, database: pg.ClientConfig): Promise<void> {
  release.proceed();
  return execute(
    database,
    `create or replace function baton.clock() returns timestamptz language sql stable parallel safe
       as $$ select now() + interval '${LATER_MS} ms' $$`,
  );
}

/** A reference to a secret in a job's input. Up to release 0.5, such text was one. */
export function secretIn(
  { commit, release }: Pick<Site, "commit" | "release">,
  name: string,
): unknown {
  return isAtLeast(commit, "0b5a27991") ? release.sdk.secret(name) : `\${secret.${name}}`;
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
export function aWebServer(site: Site): Promise<string> {
  return listen(site, 0, (_request, response) => {
    response.setHeader("content-type", "application/json").end('{"answer":42}');
  });
}

/** Below the ports that systems hand out by themselves. */
const FIRST_PORT = 21_400;
const PORTS_PER_RELEASE = 2;

/**
 * Starts a web server whose URL a dump can contain, also in an encrypted channel. So each release has fixed ports, and a test waits while
 * the same test of another run has them.
 *
 * @param number of the server among those of the release
 * @returns its URL
 */
export async function listen(
  { stage, commit }: Site,
  number: 0 | 1,
  answer: RequestListener,
): Promise<string> {
  const index = RELEASES.findIndex((one) => one.commit === commit);
  const port = FIRST_PORT + index * PORTS_PER_RELEASE + number;
  const server = createServer(answer);
  stage.after(() => server.close());
  await until(`port ${port} to be free`, 5 * WAIT_MS, () =>
    once(server.listen(port, "127.0.0.1"), "listening").catch((error: unknown) => {
      assert.partialDeepStrictEqual({ ...Object(error) }, { code: "EADDRINUSE" });
      return undefined;
    }),
  );
  return `http://127.0.0.1:${port}/`;
}
