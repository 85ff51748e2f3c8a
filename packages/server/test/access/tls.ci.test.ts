/** Encrypted connections from end to end: real servers, clients and certificates, right and wrong ones. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { chmod, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import http from "node:http";
import https, { type RequestOptions } from "node:https";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { TLSSocket } from "node:tls";
import { before, describe, it, type TestContext } from "node:test";

import { createClient, createWorker, task, type Client, type TlsOptions } from "@baton/sdk";
import type pg from "pg";
import { pino } from "pino";

import {
  makeAuthority,
  makeCertificate,
  type CertificateRequest,
  type KeyedCertificate,
} from "../../src/cli/make-certificates.ts";
import { readConfig } from "../../src/config/config.ts";
import { isCertificateError } from "../../src/db/errors.ts";
import { startServer, type RunningServer } from "../../src/main.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import { aBlockableWorker } from "../engine/a-blockable-worker.ts";
import { suiteCleanup } from "../suite.ts";

const DAY_MS = 86_400_000;
const LONG_AGO = new Date(Date.now() - 10 * DAY_MS);

describe("with TLS and client certificates", () => {
  const cleanup = suiteCleanup();
  let directory: string;
  let authority: KeyedCertificate;
  let stranger: KeyedCertificate;
  let server: RunningServer;
  const lines: string[] = [];

  const fileOf = (name: string): string => path.join(directory, `${name}.pem`);
  const write = async (name: string, { certificate, key }: KeyedCertificate): Promise<void> => {
    await writeFile(fileOf(name), certificate);
    await writeFile(fileOf(`${name}-key`), key);
  };
  const serverCertificate = (given: Partial<CertificateRequest> = {}) =>
    makeCertificate(authority, {
      name: "server",
      kind: "server",
      hosts: ["localhost", "127.0.0.1"],
      validDays: 30,
      ...given,
    });
  const clientCertificate = (by: KeyedCertificate, role: string, validFrom?: Date) =>
    makeCertificate(by, {
      name: "ann",
      kind: "client",
      roles: [role],
      validDays: 1,
      ...(validFrom && { validFrom }),
    });
  const start = async (
    settings: Readonly<Record<string, string>>,
    owner: Pick<TestContext, "after"> = cleanup,
  ): Promise<RunningServer> => {
    const started = await startServer({
      config: readConfig({
        DATABASE_URL: databaseUrl(await aDatabaseConnection(cleanup)),
        BATON_HTTP_PORT: "0",
        BATON_GRPC_PORT: "0",
        BATON_TLS_CERT_FILE: fileOf("server"),
        BATON_TLS_KEY_FILE: fileOf("server-key"),
        ...settings,
      }),
      logger: pino({ level: "info" }, { write: (line) => void lines.push(line) }),
    });
    owner.after(() => started.stop());
    return started;
  };

  before(async () => {
    directory = await mkdtemp(path.join(tmpdir(), "baton-tls-"));
    await chmod(directory, 0o700);
    cleanup.after(() => rm(directory, { recursive: true }));
    [authority, stranger] = await Promise.all([makeAuthority(30), makeAuthority(30)]);
    await write("ca", authority);
    await write("other-ca", stranger);
    await write("server", await serverCertificate());
    await write("admin", await clientCertificate(authority, "admin"));
    await write("viewer", await clientCertificate(authority, "viewer"));
    await write("expired", await clientCertificate(authority, "admin", LONG_AGO));
    await write("foreign", await clientCertificate(stranger, "admin"));
    server = await start({ BATON_TLS_CLIENT_CA_FILE: fileOf("ca"), BATON_ACCESS: "on" });
  });

  /** The options of a client with this certificate. */
  const as = (name: string, more: TlsOptions = {}): TlsOptions => ({
    caFile: fileOf("ca"),
    certFile: fileOf(name),
    keyFile: fileOf(`${name}-key`),
    ...more,
  });
  const client = (t: TestContext, tls: TlsOptions | false, port = server.grpcPort): Client => {
    const made = createClient({ address: `localhost:${port}`, tls, connectTimeoutMs: 500 });
    t.after(() => made.close());
    return made;
  };

  it("runs jobs, and takes name and roles of a caller from its certificate", async (t) => {
    const double = task({ name: "double", run: (input: number) => input * 2 });
    const worker = createWorker({
      address: `localhost:${server.grpcPort}`,
      tls: as("admin"),
      tasks: [double],
    });
    await worker.start();
    t.after(() => worker.stop());
    const admin = client(t, as("admin"));

    const job = await admin.enqueue(double, 21);

    assert.equal(await job.result(), 42);
    const { name, roles } = await admin.whoAmI();
    assert.deepEqual([name, roles], ["ann", ["admin"]]);
    await assert.rejects(client(t, as("viewer")).enqueue(double, 1), { code: "permission_denied" });
  });

  it("renews the lease of a blocked worker with its certificate", async (t) => {
    const options = { address: `localhost:${server.grpcPort}`, tls: as("admin"), leaseMs: 2_000 };
    const worker = await aBlockableWorker(t, client(t, as("admin")), options);

    assert.deepEqual(await worker.outlastLease(), ["blocked worker", 1]);
  });

  it("renews the lease of a blocked worker with the key that its token function gives", async (t) => {
    const key = `baton_${"k".repeat(40)}`;
    const { grpcPort } = await start({ BATON_ACCESS: "on", BATON_ADMIN_KEY: key }, t);
    const connection = { address: `localhost:${grpcPort}`, tls: { caFile: fileOf("ca") } };
    const admin = createClient({ ...connection, apiKey: key });
    t.after(() => admin.close());
    const tokenFile = fileOf("token");
    await writeFile(tokenFile, key);
    const worker = await aBlockableWorker(t, admin, { ...connection, tokenFile, leaseMs: 2_000 });

    assert.deepEqual(await worker.outlastLease(), ["blocked worker", 1]);
  });

  for (const [fault, tls, code, message] of [
    ["no certificate", { certFile: undefined }, "unauthenticated", /needs a client certificate/],
    ["an expired one", "expired", "unauthenticated", /^The client certificate has expired/],
    ["one of another CA", "foreign", "unauthenticated", /is not signed by the server's client CA/],
    ["the server's own", "server", "unauthenticated", /is not valid for client authentication/],
  ] as const) {
    it(`tells a client with ${fault} what is wrong, over gRPC and HTTP`, async (t) => {
      const options = typeof tls === "string" ? as(tls) : { caFile: fileOf("ca") };

      await assert.rejects(client(t, options).listJobs(), { code, message });
      const answer = await request(server.httpPort, options);

      assert.equal(answer.status, 401);
      assert.match(answer.body, new RegExp(message.source.replace("^", "")));
    });
  }

  it("tells the operator of refused certificates", async () => {
    await request(server.httpPort, as("expired"));

    assert.match(lines.join(""), /its client certificate has expired.*refused a TLS connection/);
  });

  it("tells a client that trusts another CA", async (t) => {
    await assert.rejects(client(t, as("admin", { caFile: fileOf("other-ca") })).listJobs(), {
      code: "connection_failed",
      message: /certificate is not signed by a CA that this client trusts/,
    });
  });

  it("tells a client that expects another name", async (t) => {
    await assert.rejects(client(t, as("admin", { serverName: "db" })).listJobs(), {
      code: "connection_failed",
      message: /certificate is not for this host name/,
    });
  });

  it("reaches a server by its IP address, if the certificate is for it", async (t) => {
    const warnings: Error[] = [];
    const note = (warning: Error) => void warnings.push(warning);
    process.on("warning", note);
    t.after(() => process.off("warning", note));
    const at = (host: string, more: TlsOptions = {}) => {
      const address = `${host}:${server.grpcPort}`;
      const made = createClient({ address, tls: as("admin", more), connectTimeoutMs: 500 });
      t.after(() => made.close());
      return made;
    };

    assert.equal((await at("127.0.0.1").whoAmI()).name, "ann");
    await assert.rejects(at("localhost", { serverName: "127.0.0.2" }).whoAmI(), {
      code: "connection_failed",
      message: /certificate is not for this host name/,
    });
    assert.deepEqual(warnings, []);
  });

  it("tells clients without TLS, and the operator", async (t) => {
    await assert.rejects(client(t, false).listJobs(), {
      code: "connection_failed",
      message: /closed at once\. If the server uses TLS, set `tls` or BATON_CA_FILE/,
    });
    const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
      http.get({ host: "localhost", port: server.httpPort }, resolve).on("error", reject);
    });

    assert.equal(answer.statusCode, 400);
    assert.match(await text(answer), /accepts only TLS/);
    assert.match(lines.join(""), /the client does not use TLS/);
  });

  it("tells a client with TLS that the server has none", async (t) => {
    const plain = await start({ BATON_TLS_CERT_FILE: "", BATON_TLS_KEY_FILE: "" }, t);

    const encrypted = client(t, as("admin"), plain.grpcPort);

    await assert.rejects(encrypted.listJobs(), {
      code: "connection_failed",
      message: /the server does not use TLS, but this client does/,
    });
    // Otherwise it connects again and again, and the server waits for it when it stops.
    encrypted.close();
  });

  it("accepts API keys instead of certificates where these are optional", async (t) => {
    const key = "an administrator's key of the settings";
    const open = await start(
      {
        BATON_TLS_CLIENT_CA_FILE: fileOf("ca"),
        BATON_TLS_CLIENT_CERTIFICATES: "optional",
        BATON_ACCESS: "on",
        BATON_ADMIN_KEY: key,
      },
      t,
    );
    const { status } = await request(open.httpPort, { caFile: fileOf("ca") }, key);

    assert.equal(status, 200);
    await assert.rejects(client(t, as("expired"), open.grpcPort).listJobs(), {
      code: "unauthenticated",
    });
  });

  it("uses renewed certificates without a restart, and keeps the old ones when new ones are wrong", async (t) => {
    const renewed = await start({}, t);
    const nameOf = async () => (await request(renewed.httpPort, { caFile: fileOf("ca") })).name;
    const old = await nameOf();

    await writeFile(fileOf("server"), "nonsense");
    await renewed.reloadCertificates();
    const meanwhile = await nameOf();
    await write("server", await serverCertificate({ name: "renewed" }));
    await renewed.reloadCertificates();

    assert.deepEqual([old, meanwhile, await nameOf()], ["server", "server", "renewed"]);
    assert.match(lines.join(""), /must be a PEM file.*kept the old certificates/);
    const admin = client(t, { caFile: fileOf("ca") }, renewed.grpcPort);
    assert.deepEqual((await admin.listJobs()).jobs, []);
  });

  it("does not start with an expired certificate, nor with the key of another one", async (t) => {
    await write("old", await serverCertificate({ validDays: 1, validFrom: LONG_AGO }));
    const files = (cert: string, key: string) => ({
      BATON_TLS_CERT_FILE: fileOf(cert),
      BATON_TLS_KEY_FILE: fileOf(key),
    });

    await assert.rejects(start(files("old", "old-key"), t), /old\.pem expired on .*Renew it/);
    await assert.rejects(start(files("server", "admin-key"), t), /not a certificate and its key/);
  });

  it("encrypts connections to PostgreSQL, and refuses one with a wrong certificate", async (t) => {
    const connection = await aDatabaseConnection(cleanup);
    const port = await encryptedPostgres(t, connection);
    const url = new URL(databaseUrl(connection));
    url.search = `?host=localhost&port=${port}&sslmode=verify-full`;
    const withCa = (name: string) => ({ DATABASE_URL: `${url.href}&sslrootcert=${fileOf(name)}` });

    const encrypted = await start(withCa("ca"), t);

    const { status } = await request(encrypted.httpPort, { caFile: fileOf("ca") });
    assert.equal(status, 200);
    await assert.rejects(start(withCa("other-ca"), t), (error) => isCertificateError(error));
  });

  it("does not start in production with generated certificates", async (t) => {
    const settings = { BATON_PROFILE: "production", BATON_ADMIN_KEY: "x".repeat(32) };

    await assert.rejects(start(settings, t), {
      code: "invalid_config",
      message: /^Production does not start with generated certificates.*Use one that your own/,
    });
  });

  /** The PostgreSQL of the tests behind a port that speaks TLS as PostgreSQL does. @returns the port */
  async function encryptedPostgres(t: TestContext, connection: pg.ClientConfig): Promise<number> {
    const [cert, key] = await Promise.all(
      ["server", "server-key"].map((name) => readFile(fileOf(name))),
    );
    const listener = net.createServer((socket) => {
      // The client asks whether there is TLS, and begins with it after this answer.
      socket.once("data", () => {
        socket.write("S");
        const encrypted = new TLSSocket(socket, { isServer: true, cert, key });
        const postgres = net.connect(`${connection.host}/.s.PGSQL.${connection.port}`);
        const ends = [socket, encrypted, postgres];
        for (const end of ends) {
          end.on("error", () => undefined);
          end.once("close", () => ends.forEach((other) => other.destroy()));
        }
        encrypted.pipe(postgres).pipe(encrypted);
      });
    });
    await once(listener.listen(0, "localhost"), "listening");
    t.after(() => void listener.close());
    const address = listener.address();
    assert(typeof address === "object" && address !== null);
    return address.port;
  }

  /** Asks for the list of jobs over HTTPS. */
  async function request(port: number, tls: TlsOptions, key?: string) {
    const read = async (file: string | undefined) =>
      file === undefined ? undefined : readFile(file);
    const options: RequestOptions = {
      host: "localhost",
      port,
      path: "/api/v1/jobs",
      agent: false,
      ca: await read(tls.caFile),
      cert: await read(tls.certFile),
      key: await read(tls.keyFile),
      headers: key === undefined ? {} : { authorization: `Bearer ${key}` },
    };
    const found = Promise.withResolvers<http.IncomingMessage>();
    let name: unknown;
    https
      .get(options, found.resolve)
      .on("error", found.reject)
      .on("socket", (socket) =>
        socket.once("secureConnect", () => {
          if ("getPeerCertificate" in socket && typeof socket.getPeerCertificate === "function") {
            name = socket.getPeerCertificate().subject.CN;
          }
        }),
      );
    const answer = await found.promise;
    return { status: answer.statusCode, body: await text(answer), name };
  }
});
