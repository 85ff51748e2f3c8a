import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import * as fastCheck from "fast-check";

import {
  aDebianPostgres,
  lacksDebianPostgres,
  runClient,
  type DebianPostgres,
} from "../../test/debian-postgres.ts";
import { suiteCleanup } from "../../test/suite.ts";
import { checkDatabase } from "./check-database.ts";
import { openDatabase, type Database } from "./db.ts";
import { Statement } from "./sql.ts";

const MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];
const HOW = `select case when ssl then 'encrypted' else 'plain' end as how from pg_stat_ssl where pid = pg_backend_pid()`;

describe("a connection string", { skip: lacksDebianPostgres() }, () => {
  const cleanup = suiteCleanup();
  let tls: DebianPostgres;
  let plain: DebianPostgres;
  before(async () => {
    tls = await aDebianPostgres(cleanup, { hasTls: true });
    plain = await aDebianPostgres(cleanup);
    await runClient("psql", [tls.url, "-c", "create user tls_only; create user plain_only"]);
  });
  const urlOf = (user: string, host: string, query: string): string =>
    `postgres://${user}@${host}:${tls.port}/postgres?${query}`;

  for (const mode of MODES.filter((one) => one !== "allow" && one !== "prefer")) {
    it(`with sslmode=${mode} connects where and how psql does`, async () => {
      const root = (name: string): string => `sslmode=${mode}&sslrootcert=${tls.directory}/${name}`;
      const urls = [
        `${plain.url}?sslmode=${mode}`,
        ...["postgres", "tls_only", "plain_only"].map((user) =>
          urlOf(user, "localhost", `sslmode=${mode}`),
        ),
        ...["server.crt", "other.crt", "missing.crt"].map((name) =>
          urlOf("postgres", "localhost", root(name)),
        ),
        // Not the name in the certificate.
        urlOf("postgres", "127.0.0.1", root("server.crt")),
      ];

      for (const url of urls) assert.equal(await byBaton(url), await byPsql(url), url);
    });
  }

  for (const query of ["", "sslmode=allow", "sslmode=prefer"]) {
    it(`on loopback uses TLS if it is offered, and tries no second way: ?${query}`, async () => {
      assert.equal(await byBaton(`${plain.url}?${query}`), "plain");
      assert.equal(await byBaton(urlOf("postgres", "localhost", query)), "encrypted");
      assert.equal(await byBaton(urlOf("plain_only", "localhost", query)), "refused");
    });
  }

  it("in the form of keywords reaches what psql reaches", async () => {
    const who =
      "select concat_ws('|', current_user, current_database(), inet_server_port(), (select ssl from pg_stat_ssl where pid = pg_backend_pid())) as how";
    await runClient("psql", [
      tls.url,
      "-c",
      `create user "o'b @x" in role tls_only`,
      "-c",
      'create database "my shöp%"',
    ]);
    const texts = fastCheck.tuple(
      fastCheck.constantFrom(
        `host=localhost port=${tls.port}`,
        `hostaddr = 127.0.0.1  port='${tls.port}'`,
        `host=127.0.0.1,localhost port=${tls.port}`,
      ),
      fastCheck.constantFrom("user=postgres", "user='o\\'b @x'", "user=absent user=tls_only"),
      fastCheck.constantFrom("dbname=postgres", "dbname='my shöp%'", "dbname=my\\ shöp%"),
      fastCheck.constantFrom(
        "",
        "sslmode=disable",
        "password='' sslmode=require",
        "options='-c role=tls_only -c work_mem=1MB'",
      ),
    );

    for (const text of (await fastCheck.sample(texts, { numRuns: 40 })).map((parts) =>
      parts.join(" "),
    ))
      assert.equal(await byBaton(text, who), await byPsql(text, {}, who), text);
  });

  it("takes PGSSLMODE and PGSSLROOTCERT as psql does", async (t) => {
    const env = { PGSSLMODE: "verify-ca", PGSSLROOTCERT: `${tls.directory}/server.crt` };
    t.mock.property(process, "env", env);

    assert.deepEqual(
      [await byBaton(tls.url), await byPsql(tls.url, env)],
      ["encrypted", "encrypted"],
    );
  });

  it("with sslrootcert=system verifies the name and the system's CAs", async (t) => {
    const url = urlOf("postgres", "localhost", "sslrootcert=system");
    assert.equal(await byBaton(url), "refused");

    t.mock.property(process, "env", { SSL_CERT_FILE: `${tls.directory}/server.crt` });

    assert.equal(await byBaton(url), "encrypted");
    assert.equal(await byBaton(url.replace("localhost", "127.0.0.1")), "refused");
    assert.throws(() => open(`${url}&sslmode=require`), { code: "invalid_config" });
  });

  it("gets a warning that names verify-full when it verifies less", async () => {
    const warned = [];
    for (const mode of MODES) {
      const db = open(
        urlOf("postgres", "localhost", `sslmode=${mode}&sslrootcert=${tls.directory}/server.crt`),
      );
      const findings = await checkDatabase(db);
      await db.close();
      if (findings.some(({ remedy }) => remedy.includes("verify-full"))) warned.push(mode);
    }

    assert.deepEqual(warned, ["allow", "prefer", "require", "verify-ca"]);
  });

  it("with a slash in its password is refused with the remedy, and without the password", () => {
    assert.throws(() => open("postgres://baton:top/secret@localhost/baton"), {
      code: "invalid_config",
      message: /^(?!.*(top|secret)).*\/ as %2F/,
    });
  });
});

function open(connectionString: string): Database {
  return openDatabase({
    connection: { connectionString },
    connectionsMax: 1,
    applicationName: "test",
    onError: () => undefined,
  });
}

async function byBaton(url: string, query = HOW): Promise<string> {
  const db = open(url);
  const rows = await db.query<{ how: string }>(new Statement([query], [])).catch(() => []);
  await db.close();
  return rows[0]?.how ?? "refused";
}

function byPsql(url: string, env?: NodeJS.ProcessEnv, query = HOW): Promise<string> {
  return runClient("psql", [url, "-Atc", query], env).catch(() => "refused");
}
