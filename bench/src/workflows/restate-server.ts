/** Restate's server from a directory where npm has installed it: one node with default settings, on loopback, without telemetry. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { freePort } from "../free-port.ts";

/** How the workflow process reaches Restate. */
export type RestateTarget = readonly [directory: string, ingressUrl: string, adminUrl: string];

export interface RestateServer extends AsyncDisposable {
  readonly target: RestateTarget;
  readonly pid: number;
}

const START_MS_MAX = 30_000;
/** It has the executable; `restate-server` only wraps it in a second process. */
const SERVER_PACKAGE = `restate-server-${process.platform}-${process.arch}`;

/** Versions by package name. @returns `undefined` unless the server and the SDK are installed */
export async function restateVersions(
  directory: string,
): Promise<Record<string, string> | undefined> {
  const versions: Record<string, string> = {};
  for (const name of [SERVER_PACKAGE, "restate-sdk"]) {
    const text = await readFile(fileOf(directory, name, "package.json"), "utf8").catch(() => "");
    const version = /"version":\s*"([^"]+)"/.exec(text)?.[1];
    if (version === undefined) return undefined;
    versions[name] = version;
  }
  return versions;
}

/** Starts Restate, and waits until it accepts calls. Disposing of it removes the data directory. */
export async function startRestate(
  directory: string,
  dataDirectory: string,
): Promise<RestateServer> {
  const address = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
  const [node, ingress, admin] = await Promise.all([address(), address(), address()]);
  const child = spawn(fileOf(directory, SERVER_PACKAGE, "bin/restate-server"), ["--no-logo"], {
    env: {
      RESTATE_BASE_DIR: dataDirectory,
      RESTATE_DISABLE_TELEMETRY: "true",
      RESTATE_LISTEN_MODE: "tcp",
      RESTATE_BIND_IP: "127.0.0.1",
      RESTATE_ADVERTISED_HOST: "127.0.0.1",
      RESTATE_BIND_ADDRESS: node,
      RESTATE_INGRESS__BIND_ADDRESS: ingress,
      RESTATE_ADMIN__BIND_ADDRESS: admin,
      // By default it logs lines for each invocation.
      RESTATE_LOG_FILTER: "error",
    },
    // The table stands on stdout; the server's log does not belong there.
    stdio: ["ignore", 2, 2],
  });
  await once(child, "spawn");
  const kill = (): void => void child.kill("SIGKILL");
  process.once("exit", kill);
  const exited = once(child, "exit");
  const stop = async (): Promise<void> => {
    // Its data is thrown away, so it need not end in order.
    kill();
    await exited;
    process.off("exit", kill);
    await rm(dataDirectory, { recursive: true, force: true });
  };
  const target = [directory, `http://${ingress}`, `http://${admin}`] as const;
  const deadlineMs = performance.now() + START_MS_MAX;
  // The query needs all partitions.
  while ((await unfinishedCount(target[2]).catch(() => undefined)) === undefined) {
    if (performance.now() > deadlineMs) {
      await stop();
      throw new Error(`restate-server does not answer on ${admin}`);
    }
    await sleep(100);
  }
  return { target, pid: child.pid ?? 0, [Symbol.asyncDispose]: stop };
}

/** Invocations whose end is not in Restate's log yet. */
export async function unfinishedCount(adminUrl: string): Promise<number> {
  const query = "select count(*) as count from sys_invocation_status where status != 'completed'";
  const answer = await postAdmin(`${adminUrl}/query`, { query });
  const count = /"count":\s*(\d+)/.exec(answer)?.[1];
  if (count === undefined) throw new Error(`Expected a count from Restate, got ${answer}`);
  return Number(count);
}

/** Calls the admin API. @returns the body of its answer */
export async function postAdmin(url: string, body: object): Promise<string> {
  const response = await fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json", accept: "application/json" },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(START_MS_MAX),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url} answered ${response.status}: ${text}`);
  return text;
}

function fileOf(directory: string, name: string, path: string): string {
  return join(directory, "node_modules/@restatedev", name, path);
}
