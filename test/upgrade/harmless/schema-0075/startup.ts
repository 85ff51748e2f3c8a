import path from "node:path";

import { aPool } from "../../../../packages/server/test/a-pool.ts";
import { aDebianPostgres, aPgBouncer } from "../../../../packages/server/test/debian-postgres.ts";
import { same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

async function runJob(site: Site): Promise<unknown> {
  await site.work({ tasks: [same(site)] });
  return site.endOfJob(site.client.enqueue("same", "Grüße"));
}

/** The values that `baton config` shows for some settings. */
async function configOf(site: Site, names: readonly string[], variables = {}): Promise<unknown> {
  const { stdout } = await site.baton(["config"], variables);
  return names.map((name) => new RegExp(`${name}\\s+(\\S+)`).exec(stdout)?.[1]);
}

export const STARTUP: HarmlessPrograms = {
  "sslmode=require with a root certificate accepts its own server, and refuses another": {
    rows: ["`sslmode=prefer`"],
    needs: "PostgreSQL of Debian",
    isUnmixed: true,
    outcome: { server: true, other: false },
    async run(site) {
      const { port, directory } = await aDebianPostgres(site.stage, { hasTls: true });
      const connects = async (name: string) => {
        const url = `postgres://postgres@localhost:${port}/postgres?sslmode=require&sslrootcert=${path.join(directory, name)}.crt`;
        return (await site.baton(["migrate"], { DATABASE_URL: url })).exitCode === 0;
      };
      return { server: await connects("server"), other: await connects("other") };
    },
  },
  "a server runs behind a pooler in session mode": {
    rows: ["A server starts behind a pooler"],
    needs: "PostgreSQL of Debian",
    isUnmixed: true,
    outcome: "Grüße",
    async run(site) {
      const port = await aPgBouncer(site.stage, await aDebianPostgres(site.stage), {
        pool_mode: "session",
        default_pool_size: 50,
        ignore_startup_parameters:
          "options,statement_timeout,lock_timeout,idle_in_transaction_session_timeout",
      });
      return runJob(
        await site.withOwnServer({
          DATABASE_URL: `postgres://postgres@127.0.0.1:${port}/postgres`,
        }),
      );
    },
  },
  "a submit with a key succeeds right after the database has cut all connections": {
    rows: ["Calls wait 20 s"],
    outcome: "queued",
    async run(shared) {
      const { url, pool } = await shared.database();
      const site = await shared.withOwnServer({ DATABASE_URL: url });
      await pool.query(
        "select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and pid <> pg_backend_pid()",
      );
      return (await site.client.enqueue("idle", null, { idempotencyKey: "7" })).state;
    },
  },
  "Baton shares a database in SQL_ASCII, whose application keeps its asynchronous commits": {
    rows: ["`synchronous_commit = off`", "A new installation accepts"],
    isUnmixed: true,
    outcome: { result: "Grüße", rows: [{ synchronous_commit: "off" }] },
    async run(site) {
      const { url, pool } = await site.database();
      const name = site.namespace;
      await pool.query(
        `create database ${name} template template0 encoding 'SQL_ASCII' locale_provider libc locale 'C'`,
      );
      site.stage.after(() => pool.query(`drop database ${name} with (force)`));
      await pool.query(`alter database ${name} set synchronous_commit = off`);
      const connectionString = Object.assign(new URL(url), { pathname: name }).href;
      const result = await runJob(await site.withOwnServer({ DATABASE_URL: connectionString }));
      const { rows } = await aPool(site.stage, { connectionString }).query(
        "show synchronous_commit",
      );
      return { result, rows };
    },
  },
  "a script calls a restarted server as soon as /health answers": {
    rows: ["The HTTP port opens"],
    isUnmixed: true,
    outcome: 201,
    async run(shared) {
      const site = await shared.withOwnServer({});
      await site.server.stop();
      const restarted = site.server.replace(site.server.tree);
      await site.until("/health", () =>
        site.http("GET /health").then(
          ({ status }) => status === 200,
          () => false,
        ),
      );
      const [{ status }] = await Promise.all([
        site.http("POST /api/v1/jobs", { task: "idle" }),
        restarted,
      ]);
      return status;
    },
  },
  "baton.yaml is read beside a stale baton.yml": {
    rows: ["`baton.yml`"],
    isUnmixed: true,
    outcome: ["current"],
    run(site) {
      site.file("baton.yaml", "server_name: current\n");
      site.file("baton.yml", "server_name: stale\n");
      return configOf(site, ["server_name"]);
    },
  },
  "the config/dev.yaml and LOG_LEVEL of another application leave Baton alone": {
    rows: ["`config/dev.yaml`"],
    isUnmixed: true,
    outcome: ["info"],
    run(site) {
      site.file("config/dev.yaml", "log: { level: debug }\nstorage: { backend: memory }\n");
      return configOf(site, ["log_level"], { LOG_LEVEL: "debug" });
    },
  },
  "another scheduler's file turns TLS and access control off with no and off": {
    rows: ["An invalid `security.tls.enabled`"],
    isUnmixed: true,
    outcome: ["warn"],
    run(site) {
      const file = site.file(
        "scheduler.yaml",
        "log: { level: warn }\nsecurity: { tls: { enabled: no }, rbac: { enabled: off } }\n",
      );
      return configOf(site, ["log_level"], { CONFIG_PATH: file });
    },
  },
};
