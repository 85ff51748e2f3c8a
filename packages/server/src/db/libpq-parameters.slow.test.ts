/** Compares logins with those of libpq 18, which comes with the embedded PostgreSQL. Debian's psql is too old for `require_auth`. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import path from "node:path";
import { before, describe, it } from "node:test";
import { promisify } from "node:util";

import { findPython, lacksPython } from "../../../../test/python-environment.ts";
import {
  aDebianPostgres,
  lacksDebianPostgres,
  runClient,
  type DebianPostgres,
} from "../../test/debian-postgres.ts";
import { suiteCleanup } from "../../test/suite.ts";
import { until } from "../../test/until.ts";
import { checkDatabase } from "./check-database.ts";
import { openDatabase, type Database } from "./db.ts";
import { postgresBinaries } from "./embedded/binaries.ts";
import { LIBPQ_PARAMETERS } from "./login/libpq-parameters.ts";
import { migrate } from "./migrate.ts";
import { sql } from "./sql.ts";

const run = promisify(execFile);
const [PYTHON, { PATH }] = [findPython() ?? "", process.env];

const LIBPQ = `
import ctypes as c, json, sys
pq = c.CDLL(sys.argv[1])
class Option(c.Structure):
    _fields_ = [(name, c.c_char_p) for name in "keyword variable a b c d".split()] + [("e", c.c_int)]
pq.PQconndefaults.restype, pq.PQconnectdb.restype = c.POINTER(Option), c.c_void_p
def how(text):
    connection = c.c_void_p(pq.PQconnectdb(text.encode()))
    found = "refused" if pq.PQstatus(connection) else "encrypted" if pq.PQsslInUse(connection) else "plain"
    pq.PQfinish(connection)
    return found
def names(options=pq.PQconndefaults(), at=0):
    return [options[at].keyword.decode(), *names(at=at + 1)] if options[at].keyword else []
print(json.dumps([how(text) for text in sys.argv[2:]] or names()))`;

const HBA = `host all clear all password
host all hashed all md5
host all scram all scram-sha-256
hostssl all certified all cert
host all all all trust
`;

describe("the parameters of libpq", { skip: lacksDebianPostgres() || lacksPython() }, () => {
  const cleanup = suiteCleanup();
  let postgres: DebianPostgres;
  const file = (name: string) => path.join(postgres.directory, name);
  const openssl = (words: string) => run("openssl", words.split(" "), { cwd: postgres.directory });
  const urlOf = (user: string, query: string) =>
    `postgres://${user}:secret@localhost:${postgres.port}/postgres?${query}`;
  const psql = (...commands: string[]) =>
    runClient("psql", [postgres.url, "-At", ...commands.flatMap((one) => ["-c", one])]);

  before(async () => {
    postgres = await aDebianPostgres(cleanup, { hasTls: true });
    await openssl(
      "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=certified -passout pass:a+b -keyout client.key -out client.crt",
    );
    // Node's OpenSSL does not look a self-signed certificate up in revocation lists, so the server shows one that server.crt has issued.
    await openssl(
      "req -x509 -key server.key -CA server.crt -CAkey server.key -subj /O=db/CN=localhost -out issued.crt",
    );
    await writeFile(file("data/pg_hba.conf"), HBA);
    await psql(
      "create user clear password 'secret'; create user scram password 'secret'; create user certified",
      "set password_encryption = md5; create user hashed password 'secret'",
      "alter system set ssl_cert_file = '../issued.crt'",
      "alter system set ssl_ca_file = '../client.crt'",
      "alter system set ssl_max_protocol_version = 'TLSv1.2'",
      "select pg_reload_conf()",
    );
    await until(async () => (await psql("show ssl_max_protocol_version")) === "TLSv1.2");
  });

  async function assertAsLibpq(texts: readonly string[], env: NodeJS.ProcessEnv = {}) {
    const expected = await byLibpq(texts, env);
    const found = [];
    for (const text of texts) found.push(await byBaton(text));
    const labelled = (all: readonly string[]) => all.map((how, at) => `${how}: ${texts[at]}`);
    assert.deepEqual(labelled(found), labelled(expected));
    assert.ok(new Set(expected).size > 1, "the cases must not all end alike");
  }

  it("are all in Baton's table", async () => {
    const known = Object.keys(LIBPQ_PARAMETERS).filter((name) => name !== "requiressl");

    assert.deepEqual(known.toSorted(), (await byLibpq([])).toSorted());
  });

  it("accept and refuse each login method as libpq does", async () => {
    const methods = ["password", "md5", "scram-sha-256", "none", "gss", "md5,none", "!none"];
    const demands = [
      ...["disable", "prefer", "require", "required"].map((one) => `channel_binding=${one}`),
      ...[...methods, "!password,!md5", "md5,!none", "scram"].map((one) => `require_auth=${one}`),
    ];

    await assertAsLibpq(
      ["postgres", "clear", "hashed", "scram"].flatMap((user) =>
        ["disable", "require"].flatMap((mode) =>
          demands.map((demand) => urlOf(user, `sslmode=${mode}&${demand}`)),
        ),
      ),
    );
  });

  it("come from the environment as for libpq", async (t) => {
    const env = { PGCHANNELBINDING: "require" };
    t.mock.property(process, "env", env);

    await assertAsLibpq(
      [urlOf("clear", ""), urlOf("scram", ""), urlOf("clear", "channel_binding=disable")],
      env,
    );
  });

  it("apply to TLS as in libpq", async () => {
    await writeFile(file("index.txt"), "");
    await writeFile(file("ca.cnf"), "[ca]\ndefault_ca=own\n[own]\ndatabase=index.txt\n");
    const ca = "ca -config ca.cnf -cert server.crt -keyfile server.key -md sha256";
    await openssl(`${ca} -gencrl -crldays 1 -out empty.crl`);
    await openssl(`${ca} -revoke issued.crt`);
    await openssl(`${ca} -gencrl -crldays 1 -out revoked.crl`);
    const hash = (await openssl("crl -hash -noout -in revoked.crl")).stdout.trim();
    await writeFile(file(`${hash}.r0`), await readFile(file("revoked.crl")));
    const verified = `sslmode=verify-full&sslrootcert=${file("server.crt")}`;
    const certificate = `sslmode=require&sslcert=${file("client.crt")}&sslkey=${file("client.key")}`;
    const keywords = `port=${postgres.port} user=postgres ${verified.replace("&", " ")}`;

    await assertAsLibpq([
      ...["empty.crl", "revoked.crl"].map((one) =>
        urlOf("postgres", `${verified}&sslcrl=${file(one)}`),
      ),
      urlOf("postgres", `${verified}&sslcrldir=${postgres.directory}`),
      ...["TLSv1.2", "tlsv1.3", "1.3"].map((one) =>
        urlOf("postgres", `sslmode=require&ssl_min_protocol_version=${one}`),
      ),
      urlOf("postgres", "requiressl=1&ssl_min_protocol_version=TLSv1.3"),
      ...["sslpassword=a+b", "sslpassword=wrong", "sslpassword=a+b&sslcertmode=disable"].map(
        (one) => urlOf("certified", `${certificate}&${one}`),
      ),
      urlOf("postgres", "gssencmode=require"),
      urlOf("postgres", "requirepeer=nobody"),
      `host=localhost hostaddr=127.0.0.1 ${keywords}`,
      `host=other.invalid hostaddr=127.0.0.1 ${keywords}`,
      `host=localhost,other.invalid hostaddr=127.0.0.1,127.0.0.1 ${keywords}`,
    ]);
  });

  const AUTHENTICATED = Buffer.from("R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I", "latin1");
  for (const [what, request] of Object.entries({
    "asks for it in clear text": "R\0\0\0\x08\0\0\0\x03",
    "breaks SCRAM off": "R\0\0\0\x17\0\0\0\x0aSCRAM-SHA-256\0\0",
  }))
    it(`keep the password and all statements from a server that ${what}`, async () => {
      const received: Buffer[] = [];
      const server = createServer((socket) => {
        socket.on("error", () => undefined).on("data", (bytes: Buffer) => received.push(bytes));
        socket.once("data", () =>
          socket.write(Buffer.concat([Buffer.from(request, "latin1"), AUTHENTICATED])),
        );
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      const { port } = Object(server.address());
      const db = open(
        `postgres://app:secret@127.0.0.1:${port}/shop?sslmode=disable&require_auth=scram-sha-256`,
      );

      await assert.rejects(db.query(sql`select 1`), /but the connection has require_auth/);

      await db.close();
      await once(server.close(), "close");
      assert.doesNotMatch(Buffer.concat(received).toString(), /secret|select|set /);
    });

  it("get a warning without their values if they have no effect", async () => {
    const query = "oauth_client_secret=hidden&sslmod=require&keepalives=1&sslcrl=/missing";

    const [finding, ...others] = await findingsOf(urlOf("postgres", query));

    assert.deepEqual([finding?.severity, others], ["warning", []]);
    assert.match(finding?.message ?? "", /oauth_client_secret has no.*"sslmod" has no.*sslcrl and/);
    assert.doesNotMatch(finding?.message ?? "", /hidden|keepalives/);
  });

  it("are not quoted if they may be the rest of a password", async () => {
    const url = `postgres://localhost:${postgres.port}?user=postgres&hidden&hidden@db/shop`;

    const [finding] = await findingsOf(url);

    assert.match(finding?.message ?? "", /write \? as %3F/);
    assert.doesNotMatch(finding?.message ?? "", /hidden/);
  });

  it("name TLS as what is missing if channel binding is required without it", async () => {
    const db = open(urlOf("scram", "sslmode=disable&channel_binding=require"));
    await using _ = { [Symbol.asyncDispose]: () => db.close() };

    await assert.rejects(db.query(sql`select 1`), /scram-sha-256 without TLS, but/);
  });

  it("get a warning for the driver's sslmode=no-verify", async () => {
    const db = open(urlOf("scram", "sslmode=no-verify"));
    await using _ = { [Symbol.asyncDispose]: () => db.close() };

    const findings = await checkDatabase(db, { connectionCount: 12 });

    const warning = findings.find(({ check }) => check === "sslmode");
    assert.match(warning?.message ?? "", /sslmode=no-verify does not verify/);
  });

  it("never move an installation, and never begin one where psql would not connect", async () => {
    await psql("create database installed");
    const base = `postgres://postgres@localhost:${postgres.port}`;
    const db = open(`${base}/installed`);
    await migrate(db);
    await db.close();
    const severities = (query: string) =>
      Promise.all(
        ["postgres", "installed"].map(async (name) =>
          (await findingsOf(`${base}/${name}?${query}`)).map(({ severity }) => severity).join(),
        ),
      );

    assert.deepEqual(await severities("dbname=shop"), ["error", "warning"]);
    assert.deepEqual(await severities("dbname=postgres"), ["", "warning"]);
    assert.deepEqual(await severities("hostaddr=127.0.0.2"), ["error", "warning"]);
    assert.deepEqual(await severities("hostaddr=127.0.0.1"), ["", ""]);
    assert.deepEqual(await severities("service=shop"), ["warning", "warning"]);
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

async function findingsOf(url: string) {
  const db = open(url);
  const findings = await checkDatabase(db, { connectionCount: 12 });
  await db.close();
  return findings.filter(({ check }) => check === "database_url");
}

async function byBaton(text: string): Promise<string> {
  try {
    const db = open(text);
    await using _ = { [Symbol.asyncDispose]: () => db.close() };
    const [row] = await db.query<{ ssl: boolean }>(
      sql`select ssl from pg_stat_ssl where pid = pg_backend_pid()`,
    );
    return row?.ssl ? "encrypted" : "plain";
  } catch {
    return "refused";
  }
}

/** @returns how each login has ended; without any, the names of all parameters */
async function byLibpq(texts: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string[]> {
  const { postgres } = await postgresBinaries(undefined);
  const library = path.join(postgres, "../../lib/libpq.so.5");
  const { stdout } = await run(PYTHON, ["-c", LIBPQ, library, ...texts], { env: { PATH, ...env } });
  return JSON.parse(stdout);
}
