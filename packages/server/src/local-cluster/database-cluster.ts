/**
 * Three PostgreSQL with Patroni, which promotes another one when the primary is gone, and three etcd, in which Patroni keeps who the
 * primary is. Replication is synchronous: what was committed is on two of them.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { accessSync, constants, globSync } from "node:fs";
import { chmod, chown, mkdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { createInterface } from "node:readline/promises";
import { setTimeout as sleep } from "node:timers/promises";

import { z } from "zod";

import type { Account } from "../db/embedded/account.ts";
import { openDataDirectory, POSTGRES_USER } from "../db/embedded/data-directory.ts";
import { runningPostmaster, stopPostmaster } from "../db/embedded/postmaster.ts";
import {
  logFileOf,
  pidInBackground,
  startInBackground,
  stopInBackground,
  type BackgroundProgram,
} from "./background-process.ts";
import type { DatabaseNode } from "./cluster-plan.ts";
import type { ClusterProcess } from "./cluster-process.ts";
import { CliError } from "../base/shell/cli-error.ts";

export interface DatabaseCluster {
  /** Names all servers; connections follow the primary. */
  readonly url: string;
  readonly processes: readonly ClusterProcess[];
  /** With several installations: the variables of the processes of each. */
  readonly environmentOf?: (installation: string) => NodeJS.ProcessEnv;
}

/** Of Debian and Ubuntu. */
export const INSTALL_COMMAND = "apt-get install --yes etcd-server patroni postgresql";
const READY_MS_MAX = 120_000;
const POLL_MS = 300;
const ANSWER_MS_MAX = 2_000;
const STOP_MS_MAX = 30_000;

/** The state of a node, as Patroni tells it. */
const NodeState = z.looseObject({
  state: z.string(),
  role: z.string(),
  sync_standby: z.boolean().optional(),
});
type NodeState = z.infer<typeof NodeState>;

/**
 * Starts what does not run, and waits until there are a primary and a standby that has everything.
 *
 * @throws CliError missing_program, start_failed
 */
export async function startDatabaseCluster(
  directory: string,
  nodes: readonly DatabaseNode[],
): Promise<DatabaseCluster> {
  const binaries = await requirePrograms();
  // Its password and its account are those of an embedded PostgreSQL, and so are the checks of both.
  const { path: home, password, account } = await openDataDirectory(path.join(directory, "nodes"));
  await mkdir(path.join(directory, "logs"), { recursive: true });
  const running = new Set<string>();
  const ends: Promise<never>[] = [];
  const start = async (program: BackgroundProgram): Promise<void> => {
    if ((await pidInBackground(directory, program.name)) !== undefined) running.add(program.name);
    else ends.push((await startInBackground(directory, program)).ended);
  };
  for (const node of nodes) {
    await makeDirectory(path.join(home, node.name), account);
    await start(etcdProgram(path.join(home, node.name), node, nodes, account));
  }
  // Patroni starts after etcd is ready, because it would retry only every 5 s.
  await until("etcd has no majority", directory, ends, () => isHealthy(nodes));
  const scriptFile = path.join(home, "create-database.sh");
  await writeFile(scriptFile, createDatabaseScript(binaries));
  await chmod(scriptFile, 0o755);
  for (const node of nodes) {
    const own = path.join(home, node.name);
    const file = path.join(home, `${node.name}.json`);
    const settings = patroniSettings({ node, nodes, own, password, binaries, scriptFile });
    await writeFile(file, `${JSON.stringify(settings, undefined, 2)}\n`, { mode: 0o600 });
    if (account !== undefined) await chown(file, account.uid, account.gid);
    await start({
      name: node.name,
      program: "patroni",
      arguments: [file],
      environment: environmentOf(own),
      account,
    });
  }
  let states: readonly (NodeState | undefined)[] = [];
  await until("PostgreSQL has no primary with a synchronous standby", directory, ends, async () => {
    states = await Promise.all(nodes.map(stateOf));
    return (
      states.some((state) => isPrimaryRole(state?.role)) &&
      states.some((state) => state?.sync_standby === true)
    );
  });
  const hosts = nodes.map(({ port }) => `127.0.0.1:${port}`).join(",");
  const names = [
    ...nodes.map(({ etcdName }) => ({ name: etcdName, place: "" })),
    ...nodes.map(({ name }, index) => ({ name, place: roleText(states[index]) })),
  ];
  return {
    url: `postgres://${POSTGRES_USER}:${password}@${hosts}/${POSTGRES_USER}?target_session_attrs=read-write`,
    processes: await Promise.all(
      names.map(async ({ name, place }) => ({
        name,
        pid: await pidInBackground(directory, name),
        databasePid: await runningPostmaster(path.join(home, name, "data")),
        places: [place],
        logFile: logFileOf(directory, name),
        isOld: running.has(name),
      })),
    ),
  };
}

/** Standbys stop first, so that none is promoted meanwhile. @returns how many processes ran */
export async function stopDatabaseCluster(
  directory: string,
  nodes: readonly DatabaseNode[],
): Promise<number> {
  const states = await Promise.all(nodes.map(stateOf));
  const isPrimary = (index: number): boolean => isPrimaryRole(states[index]?.role);
  const ordered = [
    ...nodes.filter((_, index) => !isPrimary(index)),
    ...nodes.filter((_, index) => isPrimary(index)),
  ].map(({ name }) => name);
  let count = 0;
  for (const name of [...ordered, ...nodes.map(({ etcdName }) => etcdName)]) {
    if (await stopInBackground(directory, name, STOP_MS_MAX)) count += 1;
    // A PostgreSQL outlives a Patroni that was killed.
    count += await stopPostgres(path.join(directory, "nodes", name, "data"));
  }
  return count;
}

/** @returns how many processes ran */
export async function stopPostgres(pgdata: string): Promise<number> {
  const postmaster = await runningPostmaster(pgdata);
  if (postmaster === undefined) return 0;
  await stopPostmaster(postmaster, pgdata);
  return 1;
}

function etcdProgram(
  home: string,
  node: DatabaseNode,
  nodes: readonly DatabaseNode[],
  account: Account | undefined,
): BackgroundProgram {
  const client = `http://127.0.0.1:${node.etcdPort}`;
  const peerOf = ({ etcdPeerPort }: DatabaseNode): string => `http://127.0.0.1:${etcdPeerPort}`;
  return {
    name: node.etcdName,
    program: "etcd",
    arguments: [
      `--name=${node.etcdName}`,
      `--data-dir=${path.join(home, "etcd")}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peerOf(node)}`,
      `--initial-advertise-peer-urls=${peerOf(node)}`,
      `--initial-cluster=${nodes.map((other) => `${other.etcdName}=${peerOf(other)}`).join(",")}`,
      // All share a machine, whose disk and processor may be busy.
      "--heartbeat-interval=300",
      "--election-timeout=3000",
      "--log-level=warn",
    ],
    environment: environmentOf(home),
    account,
  };
}

interface PatroniFacts {
  readonly node: DatabaseNode;
  readonly nodes: readonly DatabaseNode[];
  readonly own: string;
  readonly password: string;
  readonly binaries: string;
  readonly scriptFile: string;
}

/** Patroni reads YAML, of which JSON is a part. */
function patroniSettings({
  node,
  nodes,
  own,
  password,
  binaries,
  scriptFile,
}: PatroniFacts): object {
  const login = { username: POSTGRES_USER, password };
  return {
    scope: "baton",
    name: node.name,
    restapi: {
      listen: `127.0.0.1:${node.apiPort}`,
      connect_address: `127.0.0.1:${node.apiPort}`,
    },
    etcd3: { hosts: nodes.map(({ etcdPort }) => `127.0.0.1:${etcdPort}`) },
    bootstrap: {
      dcs: {
        // A primary that is gone is replaced after this time; 20 is the least that Patroni takes.
        ttl: 20,
        loop_wait: 5,
        retry_timeout: 5,
        // A crashed PostgreSQL is started again where it is, if that is quick.
        primary_start_timeout: 10,
        synchronous_mode: true,
        postgresql: { use_pg_rewind: true, parameters: { max_connections: 200 } },
      },
      initdb: [{ encoding: "UTF8" }, { locale: "C" }, "data-checksums"],
      pg_hba: [
        "host all all 127.0.0.1/32 scram-sha-256",
        "host replication all 127.0.0.1/32 scram-sha-256",
      ],
      post_bootstrap: scriptFile,
    },
    postgresql: {
      listen: `127.0.0.1:${node.port}`,
      connect_address: `127.0.0.1:${node.port}`,
      data_dir: path.join(own, "data"),
      bin_dir: binaries,
      pgpass: path.join(own, "pgpass"),
      authentication: { superuser: login, replication: login, rewind: login },
      // A standby would wait for minutes for the next checkpoint.
      basebackup: [{ checkpoint: "fast" }],
      parameters: { unix_socket_directories: "", password_encryption: "scram-sha-256" },
    },
  };
}

/** Patroni calls it with the address of the new PostgreSQL. */
function createDatabaseScript(binaries: string): string {
  return `#!/bin/sh\nexec '${binaries}/psql' -d "$1" -c 'create database ${POSTGRES_USER}'\n`;
}

async function until(
  problem: string,
  directory: string,
  ends: readonly Promise<never>[],
  isReached: () => Promise<boolean>,
): Promise<void> {
  const deadlineMs = performance.now() + READY_MS_MAX;
  while (!(await isReached())) {
    if (performance.now() > deadlineMs) {
      const logs = path.join(directory, "logs");
      throw new CliError(
        "start_failed",
        `${problem} after ${READY_MS_MAX / 1_000} s. The logs are in ${logs}.`,
      );
    }
    await Promise.race([sleep(POLL_MS), ...ends]);
  }
}

async function isHealthy(nodes: readonly DatabaseNode[]): Promise<boolean> {
  const answers = await Promise.all(
    nodes.map(({ etcdPort }) =>
      fetch(`http://127.0.0.1:${etcdPort}/health`, {
        signal: AbortSignal.timeout(ANSWER_MS_MAX),
      }).catch(() => undefined),
    ),
  );
  return answers.some((answer) => answer?.ok);
}

function roleText(state: NodeState | undefined): string {
  if (state === undefined) return "starting";
  if (isPrimaryRole(state.role)) return "primary";
  return state.sync_standby === true ? "standby, synchronous" : "standby";
}

async function stateOf({ apiPort }: DatabaseNode): Promise<NodeState | undefined> {
  try {
    const answer = await fetch(`http://127.0.0.1:${apiPort}/patroni`, {
      signal: AbortSignal.timeout(ANSWER_MS_MAX),
    });
    return NodeState.parse(await answer.json());
  } catch {
    return undefined;
  }
}

/** Patroni before 4 says "master". */
function isPrimaryRole(role: string | undefined): boolean {
  return role === "primary" || role === "master";
}

async function makeDirectory(directory: string, account: Account | undefined): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  if (account !== undefined) await chown(directory, account.uid, account.gid);
}

function environmentOf(home: string): NodeJS.ProcessEnv {
  return { PATH: process.env["PATH"], HOME: home, LC_ALL: "C", TZ: "UTC" };
}

/** Offers to install what is missing. @returns the directory of PostgreSQL's programs. @throws CliError missing_program */
export async function requirePrograms(): Promise<string> {
  const found = findPrograms();
  if (found !== undefined) return found;
  const needed = `etcd, Patroni and PostgreSQL are needed. On Debian and Ubuntu: ${INSTALL_COMMAND}`;
  if (process.stdin.isTTY && process.getuid?.() === 0) {
    const terminal = createInterface({ input: process.stdin, output: process.stderr });
    const answer = await terminal.question(`\n${needed}\nInstall them now? [y/N] `);
    terminal.close();
    if (/^y/i.test(answer)) {
      await once(
        spawn("apt-get", INSTALL_COMMAND.split(" ").slice(1), { stdio: "inherit" }),
        "exit",
      );
      const installed = findPrograms();
      if (installed !== undefined) return installed;
    }
  }
  throw new CliError("missing_program", needed);
}

/** @returns the directory of PostgreSQL's programs; undefined if it, Patroni or etcd is not installed */
export function findPrograms(): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(path.delimiter);
  const isThere = (file: string): boolean => {
    try {
      accessSync(file, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  };
  const hasAll = ["etcd", "patroni"].every((program) =>
    folders.some((folder) => isThere(path.join(folder, program))),
  );
  // Debian keeps them apart by version, outside the search path.
  const candidates = [...globSync("/usr/lib/postgresql/*/bin").sort().reverse(), ...folders];
  const binaries = candidates.find((folder) => isThere(path.join(folder, "postgres")));
  return hasAll ? binaries : undefined;
}
