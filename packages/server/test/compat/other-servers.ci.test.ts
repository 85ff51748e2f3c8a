/** `baton server` in the place of another scheduler: with its file, its variables and the calls of its programs. */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, chmodSync } from "node:fs";
import { connect } from "node:net";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { Client, credentials, Metadata } from "@grpc/grpc-js";

import { freePort } from "../../src/local-cluster/free-ports.ts";
import { MasterServiceService as master } from "../../src/compat/gen/conductor/master.ts";
import { OrchestratorService } from "../../src/compat/gen/orchestrator/orchestrator.ts";
import { aDirectory } from "../a-directory.ts";
import { startCli } from "../cli.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import type { UnaryDefinition } from "../grpc.ts";
import { until } from "../until.ts";

type Texts = Readonly<Record<string, string>>;
const FREE_PORTS = { BATON_GRPC_PORT: "0", BATON_METRICS_PORT: "0", BATON_SYSTEM_WORKER: "off" };

async function aServer(t: TestContext, cwd: string, env: Texts) {
  const server = startCli(t, ["server"], { cwd, env: { ...FREE_PORTS, ...env } });
  const ports: Record<"grpcPort" | "metricsPort", number> = JSON.parse(
    await server.line(/"ready"/),
  );
  const stop = async (): Promise<void> => {
    server.child.kill("SIGTERM");
    assert.equal((await server.ended).exitCode, 0);
  };
  return { ...ports, line: (pattern: RegExp) => server.line(pattern), stop };
}

/** @returns what resolves to the answer, or to the error */
function aCaller(t: TestContext, port: number) {
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  t.after(() => client.close());
  return <Request>(
    method: UnaryDefinition<Request, unknown>,
    request: Request,
    headers: Texts = {},
  ) =>
    new Promise<unknown>((resolve) => {
      const { requestSerialize: write, responseDeserialize: read } = method;
      const metadata = Metadata.fromHttp2Headers(headers);
      client.makeUnaryRequest(method.path, write, read, request, metadata, (error, answer) =>
        resolve(error ?? answer),
      );
    });
}

describe("baton server with the file of the orchestrator", () => {
  /** PostgreSQL's account can pass it. */
  const aPlace = (t: TestContext, files: Texts = {}): string => {
    const directory = aDirectory(t, files);
    chmodSync(directory, 0o755);
    return directory;
  };
  const submit = { task: "echo", args: ["hello"] };

  it("answers HTTP and gRPC at scheduler.host, and leaves nothing behind with memory", async (t) => {
    const [port, TMPDIR] = [await freePort(), aPlace(t)];
    const text = `scheduler: {host: "127.0.0.1:${port}"}\nstorage: {backend: memory}`;
    const cwd = aPlace(t, { "config/dev.yaml": text });
    const databases = (): string[] => readdirSync(TMPDIR).filter((name) => name.includes("memory"));
    const server = await aServer(t, cwd, { TMPDIR });
    const silent = connect(port, "127.0.0.1").on("error", () => undefined);
    t.after(() => silent.destroy());

    const called = await aCaller(t, port)(OrchestratorService.submitJob, submit);
    const body = JSON.stringify(submit);
    const headers = { "content-type": "application/json" };
    const posted = await fetch(`http://127.0.0.1:${port}/job`, { method: "POST", headers, body });

    assert.match(JSON.stringify(called), /^\{"jobId":"[\w-]{36}"\}$/);
    assert.deepEqual([posted.status, databases().length], [201, 1]);
    await server.stop();
    assert.deepEqual([databases(), existsSync(path.join(cwd, ".baton"))], [[], false]);
  });

  it("opens a data directory that exists despite memory, and serves gRPC where clients look", async (t) => {
    const address = `127.0.0.1:${await freePort()}`;
    const text = `scheduler: {host: "${address}"}\nclient: {scheduler_addr: "${address}"}`;
    const cwd = aPlace(t, { "a.yaml": text });
    mkdirSync(path.join(cwd, ".baton"), { mode: 0o711 });
    const env = { CONFIG_PATH: "a.yaml", STORAGE_BACKEND: "memory", BATON_HTTP_PORT: "0" };
    const server = await aServer(t, cwd, env);

    const call = aCaller(t, Number(address.split(":")[1]));

    assert.match(JSON.stringify(await call(OrchestratorService.submitJob, submit)), /jobId/);
    await server.line(/is memory, but the data directory .* exists/);
    await server.stop();
    assert.ok(existsSync(path.join(cwd, ".baton/postgres/PG_VERSION")));
  });
});

describe("baton server with the file of the Raft-backed scheduler", () => {
  const SECRET = "thirty-characters-in-a-secret!";
  const TRACE_ID = "0af7651916cd43dd8448eb211c80319c";
  const bearerOf = (sub: string, role: string): Texts => {
    const claims = { sub, roles: [role], aud: ["api"], exp: Math.ceil(Date.now() / 1_000) + 600 };
    const signed = [{ alg: "HS256" }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    const signature = createHmac("sha256", SECRET).update(signed).digest("base64url");
    return { authorization: `Bearer ${signed}.${signature}` };
  };

  it("logs decisions and trace ids, and names its metrics and its policy", async (t) => {
    const cwd = aDirectory(t, {
      "config/staging.yaml": [
        "scheduler: {scheduling_policy: capacity-aware}",
        "log: {level: info, audit_output: logs/audit.log}",
        "security: {jwt: {secret_key: '${CONDUCTOR_JWT_SECRET}', audience: api}}",
      ].join("\n"),
    });
    const server = await aServer(t, cwd, {
      ...{ CONDUCTOR_PROFILE: "staging", JWT_SECRET_KEY: SECRET, HTTP_PORT: "0" },
      DATABASE_URL: databaseUrl(await aDatabaseConnection(t)),
      BATON_AUDIT: "stdout",
      // No span is sampled, so none is sent.
      ...{ OTEL_TRACE_ENABLED: "true", OTEL_TRACES_SAMPLER: "always_off" },
    });
    const call = aCaller(t, server.grpcPort);
    const job = { type: "t", payload: Buffer.of(), priority: 0, maxRetries: 0, timeoutSeconds: 0 };
    const traceparent = `00-${TRACE_ID}-b7ad6b7169203331-01`;

    await call(master.submitJob, job, { ...bearerOf("ada", "admin"), traceparent });
    await call(master.submitJob, job, bearerOf("bob", "viewer"));
    await call(master.submitJob, job);

    const lines = (): string[] =>
      readFileSync(path.join(cwd, "logs/audit.log"), "utf8").trim().split("\n");
    await until(() => lines().length >= 5);
    assert.deepEqual(
      lines().map((line) => {
        const { logger, msg, user_id: user, method }: Texts = JSON.parse(line);
        return [logger, msg, user, method === "/proto.MasterService/SubmitJob"];
      }),
      [
        ["audit", "Authentication successful", "ada", true],
        ["rbac-audit", "Authorization successful", "ada", true],
        ["audit", "Authentication successful", "bob", true],
        ["rbac-audit", "Authorization failed: permission denied", "bob", true],
        ["audit", "Authentication failed: missing token", undefined, true],
      ],
    );
    assert.match(await server.line(/"audit":.*bob/), /"bob\\".*?"operation\\":\\"submit/);
    await server.line(new RegExp(`MasterService/SubmitJob.*"traceId":"${TRACE_ID}"`));
    const metrics = await fetch(`http://127.0.0.1:${server.metricsPort}/metrics`);
    assert.match(
      await metrics.text(),
      /^conductor_scheduling_attempts_total\{policy="capacity-aware"/m,
    );
    await server.stop();
  });
});
