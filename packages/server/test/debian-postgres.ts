/** Debian's PostgreSQL and PgBouncer on loopback, as operators run them. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, globSync } from "node:fs";
import { chown, mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";

import { freePorts } from "../src/local-cluster/free-ports.ts";
import { postgresAccount } from "../src/db/embedded/account.ts";
import { installPackage } from "./install-package.ts";
import { aProgramLog } from "./program-log.ts";
import { until } from "./until.ts";

type Cleanup = { readonly after: (cleanup: () => Promise<void>) => void };

const PGBOUNCER = "/usr/sbin/pgbouncer";
const run = promisify(execFile);
const binaries = (): string | undefined =>
  globSync("/usr/lib/postgresql/*/bin/initdb")
    .map((file) => path.dirname(file))
    .toSorted()[0];

/** Installs the packages where that is possible. @returns why tests are skipped, or false */
export function lacksDebianPostgres(): string | false {
  if (binaries() === undefined) installPackage("postgresql");
  if (!existsSync(PGBOUNCER)) installPackage("pgbouncer");
  const isInstalled = binaries() !== undefined && existsSync(PGBOUNCER);
  return !isInstalled && "Debian's postgresql and pgbouncer are not installed";
}

/** Runs psql, pg_dump or another client program. @returns its output */
export async function runClient(
  name: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<string> {
  return (await run(path.join(binaries() ?? "", name), args, { env })).stdout.trim();
}

export interface DebianPostgres {
  readonly port: number;
  /** Of the superuser and the database `postgres`. */
  readonly url: string;
  /** With TLS, `server.crt` in it is a self-signed certificate for `localhost`; `other.crt` is another one. */
  readonly directory: string;
}

/** Starts a new cluster that trusts all roles. With TLS, the role `tls_only` must use it, and `plain_only` must not. */
export async function aDebianPostgres(
  cleanup: Cleanup,
  { hasTls = false }: { readonly hasTls?: boolean } = {},
): Promise<DebianPostgres> {
  const { directory, account, port } = await aPlace(cleanup);
  const options = { ...account, cwd: directory };
  const bin = binaries() ?? "";
  const initdb = "-D data -U postgres -A trust -E UTF8 --locale=C --no-sync";
  await run(path.join(bin, "initdb"), initdb.split(" "), options);
  const settings = [`port=${port}`, "listen_addresses=127.0.0.1", "unix_socket_directories="];
  settings.push("fsync=off", "max_prepared_transactions=1");
  if (hasTls) {
    for (const name of ["server", "other"]) {
      const request = `req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=localhost -keyout ${name}.key -out ${name}.crt`;
      await run("openssl", request.split(" "), options);
    }
    settings.push("ssl=on", "ssl_cert_file=../server.crt", "ssl_key_file=../server.key");
    await writeFile(
      path.join(directory, "data/pg_hba.conf"),
      "hostnossl all tls_only all reject\nhostssl all plain_only all reject\nhost all all all trust\n",
    );
  }
  const args = ["-D", "data", ...settings.flatMap((setting) => ["-c", setting])];
  await start(cleanup, path.join(bin, "postgres"), args, { directory, account, port });
  return { port, directory, url: `postgres://postgres@127.0.0.1:${port}/postgres` };
}

/** Starts PgBouncer in front of a cluster. @returns its port */
export async function aPgBouncer(
  cleanup: Cleanup,
  postgres: { readonly port: number; readonly login?: string },
  settings: Readonly<Record<string, string | number>>,
): Promise<number> {
  const place = await aPlace(cleanup);
  const lines = [
    "[databases]",
    `* = host=127.0.0.1 port=${postgres.port} ${postgres.login ?? "user=postgres"}`,
    "[pgbouncer]",
    "listen_addr = 127.0.0.1",
    `listen_port = ${place.port}`,
    "unix_socket_dir =",
    "auth_type = any",
    ...Object.entries(settings).map(([name, value]) => `${name} = ${value}`),
  ];
  await writeFile(path.join(place.directory, "pgbouncer.ini"), lines.join("\n"));
  await start(cleanup, PGBOUNCER, ["pgbouncer.ini"], place);
  return place.port;
}

async function aPlace(cleanup: Cleanup) {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-debian-"));
  const account = await postgresAccount();
  if (account !== undefined) await chown(directory, account.uid, account.gid);
  cleanup.after(() => rm(directory, { recursive: true, force: true }));
  const [port = 0] = await freePorts(1);
  return { directory, account, port };
}

/** @param cleanup runs in reverse order */
async function start(
  cleanup: Cleanup,
  program: string,
  args: readonly string[],
  { directory, account, port }: Awaited<ReturnType<typeof aPlace>>,
): Promise<void> {
  const log = aProgramLog(path.join(directory, "log"));
  const child = spawn(program, args, { ...account, cwd: directory, stdio: log.stdio, env: {} });
  const exited = once(child, "exit");
  cleanup.after(async () => {
    child.kill("SIGQUIT");
    await exited;
  });
  await until(() => {
    if (child.exitCode !== null) throw new Error(`${program} has ended: ${log.tail()}`);
    return runClient("pg_isready", ["-h", "127.0.0.1", "-p", String(port), "-U", "postgres"]).then(
      () => true,
      () => false,
    );
  });
}
