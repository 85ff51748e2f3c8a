import assert from "node:assert/strict";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it } from "node:test";

import { createClient } from "@baton/sdk";

import { runCli, startCli } from "../../../test/cli.ts";
import {
  aDatabaseConnection,
  anEmptyDatabaseConnection,
  databaseUrl,
} from "../../../test/database.ts";
import { until } from "../../../test/until.ts";

describe("baton server", () => {
  it("serves a database of one's own, logs JSON, and stops on SIGTERM", async (t) => {
    const url = databaseUrl(await aDatabaseConnection(t));
    const server = startCli(t, ["server", "--http-port", "0", "--grpc-port", "0"], {
      env: { DATABASE_URL: url, BATON_SERVER_NAME: "alpha" },
    });
    const ready = JSON.parse(await server.line(/"msg":"ready"/));
    const client = createClient({ address: `127.0.0.1:${ready.grpcPort}` });
    t.after(() => client.close());

    const [view] = await client.servers();
    server.child.kill("SIGTERM");

    assert.equal(view?.name, "alpha");
    const { exitCode, stdout } = await server.ended;
    assert.equal(exitCode, 0);
    assert.match(stdout, /"msg":"stopped"\}\n$/);
  });

  it("reads its settings again on SIGHUP, and keeps them when a new one is wrong", async (t) => {
    const file = path.join(await mkdtemp(path.join(tmpdir(), "baton-")), "settings.yaml");
    t.after(() => rm(path.dirname(file), { recursive: true }));
    await writeFile(file, "log_level: info\nhttp_port: 0\ngrpc_port: 0\n");
    const server = startCli(t, ["server", "--config-file", file], {
      env: { DATABASE_URL: databaseUrl(await aDatabaseConnection(t)) },
    });
    await server.line(/"msg":"ready"/);

    await writeFile(file, "log_level: loud\nhttp_port: 0\ngrpc_port: 0\n");
    server.child.kill("SIGHUP");
    await server.line(/log_level in .*got .*loud.*"msg":"the settings were not reloaded"/);
    await writeFile(file, "log_level: debug\nhttp_port: 0\ngrpc_port: 1\n");
    server.child.kill("SIGHUP");

    await server.line(/"changed":\["log_level"\],"msg":"reloaded the settings"/);
    await server.line(/"settings":\["grpc_port"\],"msg":"these settings change with the next/);
    server.child.kill("SIGTERM");
    assert.match((await server.ended).stdout, /"level":20/);
  });

  it("reads the roles of its policy file again on SIGHUP, and keeps them when one is wrong", async (t) => {
    const file = path.join(await mkdtemp(path.join(tmpdir(), "baton-")), "policies.json");
    t.after(() => rm(path.dirname(file), { recursive: true }));
    const write = async (permission: string) =>
      writeFile(file, JSON.stringify({ roles: [{ name: "mine", permissions: [permission] }] }));
    await write("job:submit");
    const administratorKey = "k".repeat(32);
    const server = startCli(t, ["server", "--http-port", "0", "--grpc-port", "0"], {
      env: {
        DATABASE_URL: databaseUrl(await aDatabaseConnection(t)),
        BATON_ACCESS: "on",
        BATON_ADMIN_KEY: administratorKey,
        BATON_POLICY_FILE: file,
      },
    });
    const { grpcPort } = JSON.parse(await server.line(/"msg":"ready"/));
    const client = createClient({ address: `127.0.0.1:${grpcPort}`, apiKey: administratorKey });
    t.after(() => client.close());
    const permissions = async () =>
      (await client.roles.list()).find(({ name }) => name === "mine")?.permissions;
    const before = await permissions();

    await write("job:sumbit");
    server.child.kill("SIGHUP");
    await server.line(/line 1: roles\[0\].*sumbit.*the roles of the policy file were not reloaded/);
    const meanwhile = await permissions();
    await write("job:cancel");
    server.child.kill("SIGHUP");
    await until(async () => (await permissions())?.includes("jobs:change") === true);

    assert.deepEqual([before, meanwhile], [["jobs:submit"], ["jobs:submit"]]);
  });

  it("refuses an option that it does not have", async (t) => {
    const { exitCode, stderr } = await runCli(t, ["server", "--json"]);

    assert.equal(exitCode, 2);
    assert.match(stderr, /unknown option '--json'/);
  });

  it("ends with 1 when PostgreSQL cannot be reached", async (t) => {
    const { exitCode, stderr } = await runCli(t, ["server"], {
      env: { DATABASE_URL: "postgres://localhost:1/x" },
    });

    assert.equal(exitCode, 1);
    assert.match(
      stderr,
      /Cannot use the database: connect ECONNREFUSED .*\(database_unusable\)\n$/,
    );
  });

  it("takes options over variables, and names a wrong one before it starts anything", async (t) => {
    const { exitCode, stderr } = await runCli(t, ["server", "--http-port", "http"], {
      env: { BATON_HTTP_PORT: "0" },
    });

    assert.equal(exitCode, 2);
    assert.match(stderr, /BATON_HTTP_PORT: .*got "http".*\(invalid_config\)/);
  });
});

describe("baton config", () => {
  it("shows where each value comes from, and no secrets", async (t) => {
    const { stdout } = await runCli(t, ["config", "--http-port", "81", "--json"], {
      env: { DATABASE_URL: "postgres://baton:secret@db/baton" },
    });

    const { settings } = JSON.parse(stdout);
    const shown = Object.fromEntries(settings.map((row: { key: string }) => [row.key, row]));
    assert.deepEqual(shown["http_port"], {
      key: "http_port",
      value: "81",
      source: "option --http-port",
    });
    assert.deepEqual(shown["database_url"], {
      key: "database_url",
      value: "(hidden)",
      source: "variable DATABASE_URL",
    });
    assert.equal(shown["log_level"].source, "default");
  });

  it("prints a JSON Schema that knows every setting", async (t) => {
    const { stdout } = await runCli(t, ["config", "schema"]);

    const { properties } = JSON.parse(stdout);
    assert.deepEqual(properties.http_port, {
      default: 8080,
      description: "HTTP port. 0 picks a free port.",
      type: "integer",
      minimum: 0,
      maximum: 65_535,
    });
    assert.equal(properties.allow_unauthenticated.type, "boolean");
  });
});

describe("baton certs init", () => {
  it("makes certificates with which a server and its clients work at once", async (t) => {
    const directory = await mkdtemp(path.join(tmpdir(), "baton-certs-"));
    t.after(() => rm(directory, { recursive: true }));
    const options = { cwd: directory };
    const { stdout } = await runCli(t, ["certs", "init"], options);
    const env = Object.fromEntries(
      [...stdout.matchAll(/export (\w+)=(.*)/g)].map(([, name = "", value = ""]) => [name, value]),
    );
    const server = startCli(t, ["server", "--http-port", "0", "--grpc-port", "0"], {
      ...options,
      env: { ...env, DATABASE_URL: databaseUrl(await aDatabaseConnection(t)) },
    });
    const { grpcPort } = JSON.parse(await server.line(/"msg":"ready"/));

    const list = ["servers", "--json", "--address", `localhost:${grpcPort}`];
    const known = await runCli(t, list, { ...options, env });
    const { BATON_CA_FILE = "" } = env;
    const unknown = await runCli(t, list, { ...options, env: { BATON_CA_FILE } });
    server.child.kill("SIGTERM");
    await server.ended;

    assert.equal(JSON.parse(known.stdout).items.length, 1);
    assert.equal(unknown.exitCode, 1);
    assert.match(unknown.stderr, /This server needs a client certificate/);
  });

  it("renews certificates and keeps the authority that signed them", async (t) => {
    const directory = await mkdtemp(path.join(tmpdir(), "baton-certs-"));
    t.after(() => rm(directory, { recursive: true }));
    const read = () =>
      Promise.all(
        ["ca", "server"].map((name) => readFile(path.join(directory, `${name}.pem`), "utf8")),
      );
    await runCli(t, ["certs", "init", "--directory", directory]);
    const [authority, certificate] = await read();

    await runCli(t, ["certs", "init", "--directory", directory]);

    const [sameAuthority, renewed] = await read();
    assert.equal(sameAuthority, authority);
    assert.notEqual(renewed, certificate);
  });
});

describe("baton migrate", () => {
  it("shows what is missing, applies it, and has nothing to do the second time", async (t) => {
    const env = { DATABASE_URL: databaseUrl(await anEmptyDatabaseConnection(t)) };

    const before = await runCli(t, ["migrate", "--status", "--json"], { env });
    const first = await runCli(t, ["migrate", "--json"], { env });
    const second = await runCli(t, ["migrate"], { env });
    const after = await runCli(t, ["migrate", "--status"], { env });

    const { applied, pending } = JSON.parse(before.stdout);
    assert.deepEqual(applied, []);
    assert.deepEqual(JSON.parse(first.stdout).applied, pending);
    assert.deepEqual([second.exitCode, second.stdout], [0, "The schema is up to date.\n"]);
    assert.match(after.stdout, /^MIGRATION +APPLIED\n0001-jobs +2\d{3}-/);
    assert.doesNotMatch(after.stdout, /missing/);
  });

  it("looks for the embedded database without making one", async (t) => {
    const directory = await mkdtemp(path.join(tmpdir(), "baton-"));
    t.after(() => rm(directory, { recursive: true }));

    const { exitCode, stderr } = await runCli(t, ["migrate", "--status"], {
      env: { BATON_DATA_DIRECTORY: directory },
    });

    assert.equal(exitCode, 2);
    assert.match(stderr, /^error: There is no database in .* yet/);
    assert.deepEqual(await readdir(directory), []);
  });

  it("ends with 1 when there is no such database", async (t) => {
    const url = new URL(databaseUrl(await anEmptyDatabaseConnection(t)));
    url.pathname = "/nowhere";

    const { exitCode, stderr } = await runCli(t, ["migrate"], { env: { DATABASE_URL: url.href } });

    assert.equal(exitCode, 1);
    assert.match(
      stderr,
      /^error: .*"nowhere" does not exist\. Check DATABASE_URL.*\(database_unusable\)\n$/,
    );
  });
});
