/** Runs the tests of the Go SDK with the race detector, against real servers and a TypeScript worker. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";

import { createOutbox, createWorker, durable, Fatal, task } from "@baton/sdk";
import pg from "pg";

import { makeAuthority, makeCertificate } from "../../packages/server/src/cli/make-certificates.ts";
import { aServer } from "../../packages/server/test/cli.ts";
import { runTool } from "../../scripts/gates/run-tool.ts";
import { GO_MODULE, goCommand, lacksGo } from "../go-environment.ts";
import { aStage, type Stage } from "../stage.ts";

const API_KEY = "an-admin-key-for-the-tests-of-the-go-sdk";
const SETTINGS = {
  BATON_ACCESS: "on",
  BATON_ADMIN_KEY: API_KEY,
  BATON_OUTBOX: "on",
  BATON_SECRETS_KEY: "ab".repeat(32),
};

/** What the Go tests call in the namespace `default`. */
const TASKS = [
  task({ name: "echo", run: (input) => input }),
  task({ name: "length", run: (input: { text: string }) => input.text.length }),
  task({ name: "bytes", run: (input: Uint8Array) => Buffer.from(input).toString("base64") }),
  task({ name: "fail", run: () => Promise.reject(new Fatal("the card was declined")) }),
  task({
    name: "hold",
    run: (_, { signal }) => once(signal, "abort").then(() => signal.throwIfAborted()),
  }),
];
const collect = durable({
  name: "collect",
  async run(input: unknown, ctx) {
    const received = [input];
    for (;;) {
      const { payload } = await ctx.receive("item");
      if (payload === "end") return received;
      received.push(payload);
    }
  },
});

it("passes go test -race", { skip: lacksGo(), timeout: 15 * 60_000 }, async (t) => {
  const stage = aStage(t);
  const variables = {
    ...(await aPlainServer(stage)),
    ...(await aTlsServer(stage)),
    COMMAND: `"${process.execPath}" --conditions=source "${GO_MODULE}/../packages/server/src/cli/baton.ts"`,
  };
  const assignments = Object.entries(variables).map(
    ([name, value]) => `BATON_TEST_${name}=${value}`,
  );
  const selected = process.env["BATON_TEST_GO_RUN"] ?? ".";
  const flags = ["-race", "-count=1", "-v", "-timeout=5m", `-run=${selected}`];

  const { isOk, output } = await runTool(GO_MODULE, [
    "env",
    ...assignments,
    goCommand(),
    "test",
    ...flags,
    "./...",
  ]);

  const results = [...output.matchAll(/^--- (PASS|FAIL|SKIP): (\S+ \S+)/gm)];
  const problems = output.replaceAll(/^(?: *--- PASS|=== |\? ).*\n/gm, "");
  assert.ok(isOk && results.length > 0, problems);
  // With the servers running, no test has a reason to skip.
  for (const [, outcome, name] of results) await t.test(name, () => assert.equal(outcome, "PASS"));
});

async function aPlainServer(stage: Stage): Promise<Record<string, string>> {
  const { address, httpPort, databaseUrl } = await aServer(stage, SETTINGS);
  const pool = new pg.Pool({ connectionString: databaseUrl });
  await createOutbox(pool).install();
  await pool.end();
  const worker = createWorker({
    address,
    apiKey: API_KEY,
    tasks: TASKS,
    workflows: [collect],
    slots: 50,
    logger: SILENT,
  });
  stage.after(() => worker.stop());
  await worker.start();
  const secretive = createWorker({
    address,
    apiKey: API_KEY,
    codec: `test:${Buffer.alloc(32, 7).toString("base64")}`,
    tasks: [task({ name: "encrypt", run: () => "private" })],
    logger: SILENT,
  });
  stage.after(() => secretive.stop());
  await secretive.start();
  return {
    ADDRESS: address,
    URL: `http://127.0.0.1:${httpPort}`,
    API_KEY,
    DATABASE_URL: databaseUrl,
  };
}

const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

/** It needs client certificates, and stores values of more than 4 KiB by reference. */
async function aTlsServer(stage: Stage): Promise<Record<string, string>> {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-go-tls-"));
  stage.after(() => rm(directory, { recursive: true }));
  const authority = await makeAuthority(1);
  await writeFile(path.join(directory, "ca.pem"), authority.certificate);
  for (const kind of ["server", "client"] as const) {
    const request = { name: kind, kind, hosts: ["127.0.0.1"], validDays: 1 };
    const { certificate, key } = await makeCertificate(authority, request);
    await writeFile(path.join(directory, `${kind}.pem`), certificate);
    await writeFile(path.join(directory, `${kind}.key`), key);
  }
  const { address, httpPort } = await aServer(stage, {
    ...SETTINGS,
    BATON_TLS_CERT_FILE: path.join(directory, "server.pem"),
    BATON_TLS_KEY_FILE: path.join(directory, "server.key"),
    BATON_TLS_CLIENT_CA_FILE: path.join(directory, "ca.pem"),
    BATON_PAYLOAD_BYTES_MAX: "4096",
    BATON_VALUE_BYTES_MAX: "100000",
  });
  return {
    TLS_ADDRESS: address,
    TLS_URL: `https://127.0.0.1:${httpPort}`,
    TLS_DIRECTORY: directory,
  };
}
