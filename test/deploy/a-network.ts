/**
 * A network namespace with only loopback, which containers share. So they listen on the ports and addresses that deploy/ gives
 * them, and nothing outside reaches them. Programs without an image here, such as PostgreSQL, come from the machine's `/usr`.
 */
import { execFile, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { globSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { z } from "zod";

import type { Podman } from "../a-podman.ts";
import type { Stage } from "../stage.ts";
import { until } from "../until.ts";
import { BASE_IMAGE } from "./an-image.ts";

const HOSTS = ["localhost", "baton", "db.internal", "postgres", "server", "worker"];
const PROMETHEUS = "127.0.0.2:9099";
/** Each look starts a process. */
const LOOK_PAUSE_MS = 250;

export const DATABASE_URL = "postgres://baton:PASSWORD@db.internal/baton?sslmode=disable";
export const MACHINE_PROGRAMS = "/usr:/usr:ro";

/** A shell script that does with its variables what the official image of PostgreSQL does. */
export function postgresScript(): string {
  const [initdb = ""] = globSync("/usr/lib/postgresql/*/bin/initdb");
  return `cd /home/node && printenv POSTGRES_PASSWORD > password && user=$POSTGRES_USER &&
    ${initdb} -D data -U $user -A scram-sha-256 --pwfile password -E UTF8 --no-sync &&
    echo "create database $user" | ${path.dirname(initdb)}/postgres --single -D data postgres &&
    exec ${path.dirname(initdb)}/postgres -D data -k /tmp -F`;
}

export function prometheusCommand(): readonly string[] {
  return [
    "prometheus",
    "--config.file=/etc/prometheus/prometheus.yml",
    "--storage.tsdb.path=/prometheus",
    `--web.listen-address=${PROMETHEUS}`,
  ];
}

export interface Network {
  /** For `--network`. */
  readonly mode: string;
  /** For `--volume`: the names of all services lead to loopback. */
  readonly hostsVolume: string;
  /** Starts a container with these arguments of `podman run`. @returns its id */
  run(...args: readonly string[]): Promise<string>;
  /** Resolves when it accepts connections at {@link DATABASE_URL}. @returns the id of its container */
  startPostgres(): Promise<string>;
  /** Does not verify certificates, as the kubelet. The status is 0 without an answer. */
  get(url: string): Promise<{ readonly status: number; readonly body: string }>;
  /** @returns the values of a query; undefined while Prometheus starts */
  query(text: string): Promise<readonly number[] | undefined>;
  /** Stops a container with SIGTERM, and with SIGKILL after `graceSeconds`. @returns its exit code */
  stop(container: string, graceSeconds: number): Promise<number>;
}

const QueryAnswer = z.object({
  data: z.object({ result: z.array(z.object({ value: z.tuple([z.number(), z.string()]) })) }),
});

/** After the test all containers are removed. If it has failed, their logs are shown. */
export async function aNetwork(stage: Stage, podman: Podman): Promise<Network> {
  const hostsFile = path.join(podman.directory, "hosts");
  writeFileSync(hostsFile, `127.0.0.1 ${HOSTS.join(" ")}\n`);
  const hostsVolume = `${hostsFile}:/etc/hosts:ro`;
  const name = randomUUID();
  await podman.cli("run", "--detach", `--name=${name}`, BASE_IMAGE, "sleep", "infinity");
  stage.after(async () => {
    const names = await podman.cli("ps", "--all", "--format={{.Names}}");
    for (const container of stage.hasFailed ? names.split("\n") : []) {
      const { stdout, stderr } = spawnSync("podman", ["logs", "--tail=20", container], {
        env: podman.environment,
        encoding: "utf8",
      });
      stage.diagnostic(`${container}:\n${stdout}${stderr}`);
    }
    await podman.cli("rm", "--force", "--depend", "--time=0", name);
  });
  const pid = await podman.cli("inspect", "--format={{.State.Pid}}", name);
  const enter = (...command: readonly string[]) =>
    promisify(execFile)("nsenter", [`--target=${pid}`, "--net", ...command]);

  const mode = `container:${name}`;
  const run: Network["run"] = (...args) =>
    podman.cli("run", "--detach", `--network=${mode}`, `--volume=${hostsVolume}`, ...args);
  const get: Network["get"] = async (url) => {
    const options = ["--silent", "--insecure", "--noproxy", "*", "--write-out", "%{http_code}"];
    // As with the address of a container, a process that listens on 127.0.0.1 does not answer there.
    options.push("--connect-to", "::127.0.0.2:", "--max-time", "60");
    const { stdout } = await enter("curl", ...options, url).catch(() => ({ stdout: "000" }));
    return { status: Number(stdout.slice(-3)), body: stdout.slice(0, -3) };
  };
  return {
    mode,
    hostsVolume,
    run,
    get,
    startPostgres: async () => {
      const container = await run(
        ...["--user=node", "--env=POSTGRES_USER=baton", "--env=POSTGRES_PASSWORD=PASSWORD"],
        ...[`--volume=${MACHINE_PROGRAMS}`, BASE_IMAGE, "sh", "-c", postgresScript()],
      );
      await eventually("PostgreSQL", () => succeeds(enter("pg_isready", "--host=127.0.0.1")));
      return container;
    },
    query: async (text) => {
      const url = `http://${PROMETHEUS}/api/v1/query?query=${encodeURIComponent(text)}`;
      const { status, body } = await get(url);
      if (status === 0 || status === 503) return undefined;
      if (status !== 200) throw new Error(`Prometheus refuses ${text}: ${body}`);
      return QueryAnswer.parse(JSON.parse(body)).data.result.map(({ value }) => Number(value[1]));
    },
    stop: async (container, graceSeconds) => {
      await podman.cli("stop", `--time=${graceSeconds}`, container);
      return Number(await podman.cli("inspect", "--format={{.State.ExitCode}}", container));
    },
  };
}

/** Waits until `isTrue`, for a minute on a quiet machine. */
export async function eventually(what: string, isTrue: () => Promise<boolean>): Promise<void> {
  await until(what, 10 * 60_000, async () => (await isTrue()) || sleep(LOOK_PAUSE_MS));
}

export function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}
