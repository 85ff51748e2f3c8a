/** Runs the commands of docs/production.md on the tutorial's files. Ports on loopback stand for its machines. */
import assert from "node:assert/strict";
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { promisify } from "node:util";

import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import {
  aDebianPostgres,
  lacksDebianPostgres,
  runClient,
} from "../../packages/server/test/debian-postgres.ts";
import { until } from "../../packages/server/test/until.ts";
import { documentedBlock, ROOT } from "../deploy/documented.ts";
import { aStage } from "../stage.ts";

const SHOP = ["receipt.ts", "bank.ts", "pay.ts", "shop.ts", "shop-v2.ts"];
const CERTIFICATE =
  "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=baton -addext subjectAltName=DNS:localhost -keyout tls.key -out tls.crt; cp tls.crt ca.crt";

it("takes the tutorial's shop to production", { skip: lacksDebianPostgres() }, async (t) => {
  const stage = aStage(t);
  const postgres = await aDebianPostgres(stage);
  const databases = [
    "create role shop login",
    ...["baton", "restored"].map((name) => `create database ${name} owner shop`),
  ];
  await runClient("psql", [
    postgres.url,
    ...databases.map((statement) => `--command=${statement}`),
  ]);
  const urlOf = (name: string) => `postgres://shop@127.0.0.1:${postgres.port}/${name}`;
  const messages: string[] = [];
  const chat = createServer(
    (request, response) =>
      void text(request).then((body) => response.end(void messages.push(body))),
  );
  await once(chat.listen(0, "127.0.0.1"), "listening");
  stage.after(() => chat.close().closeAllConnections());
  const [grpc1, grpc2, http1, http2] = await freePorts(4);

  const block = (part: string) =>
    documentedBlock("production.md", part)
      .replace(/postgres:\/\/baton:PASSWORD\S+/, urlOf("baton"))
      .replace(/https:\/\/hooks[^"]+/, `http://127.0.0.1:${(chat.address() as AddressInfo).port}/`)
      .replace(
        "baton-1.internal:9000,baton-2.internal:9000",
        `localhost:${grpc1},localhost:${grpc2}`,
      )
      .replaceAll(/baton-\d\.internal/g, "localhost")
      .replaceAll("0.0.0.0", "127.0.0.1")
      .replaceAll("/etc/baton/tls", ".")
      .replaceAll(
        "npx baton",
        `"${process.execPath}" --conditions=source "${ROOT}/packages/server/src/cli/baton.ts"`,
      );
  const shop = SHOP.map((file) => [file, documentedBlock("tutorial.md", `// ${file}\n`)]);
  const cwd = aDirectory(stage, { ...Object.fromEntries(shop), "channels.json": block('"slack"') });
  const env = { PATH: process.env["PATH"], HOME: cwd, NEW_DATABASE_URL: urlOf("restored") };
  const shell = async (commands: string) =>
    (
      await promisify(execFile)("bash", ["-eo", "pipefail", "-c", commands], {
        cwd,
        env,
        timeout: 300_000,
      })
    ).stdout;
  const exports = block("export BATON_ADDRESS").split("\n").slice(0, 2).join("\n");
  const asOperator = (part: string) => shell(`${exports}\n${block(part)}`);
  const stop = async (child: ChildProcess) => {
    if (child.exitCode === null && child.kill("SIGTERM")) await once(child, "exit");
  };
  /** Starts a program that goes on, and waits until it has logged `ready`. */
  const start = async (part: string, ready: RegExp, more: object) => {
    const child = spawn("bash", ["-c", `exec ${block(part)}`], { cwd, env: { ...env, ...more } });
    stage.after(() => stop(child));
    let log = "";
    for (const output of [child.stdout, child.stderr])
      output.on("data", (data) => (log += String(data)));
    await until(() => (assert.equal(child.exitCode, null, log), ready.test(log)));
    return child;
  };
  const aServer = (grpc = 0, http = 0) =>
    start("baton server", /listening|ready/i, {
      ...{
        BATON_GRPC_PORT: String(grpc),
        BATON_HTTP_PORT: String(http),
        BATON_METRICS_PORT: "off",
      },
      BATON_CHANNEL_ADDRESSES: "local",
    });
  const aWorker = (part: string) => start(part, /connected/, { BATON_WORKER_METRICS_PORT: "off" });

  await shell(`ln -s "${ROOT}/node_modules" .; echo '{"type":"module"}' > package.json`);
  await shell(CERTIFICATE);
  await shell(block("cat > server.env"));
  const first = await aServer(grpc1, http1);
  await aServer(grpc2, http2);
  await shell(block("export BATON_ADDRESS"));
  await asOperator("keys create ada");
  const old = await aWorker("shop.ts --source");
  assert.match(await asOperator("runs start order"), /succeeded +receipt\n.*succeeded +run /);
  await asOperator("channels apply");
  assert.equal(messages.length, 1);
  await asOperator("baton doctor");
  await shell(block("pg_dump"));
  await shell(block("pg_restore"));
  assert.equal(
    await runClient("psql", [urlOf("restored"), "-Atc", "select count(*) from baton.run_finished"]),
    "1",
  );
  await asOperator("workflows check");
  await aWorker("--tasks shop-v2.ts");
  await Promise.all([stop(old), stop(first)]);

  assert.match(await asOperator("runs start order"), /succeeded +receipt\n.*succeeded +run /);
  await assert.rejects(shell(`${exports}\nunset BATON_API_KEY\n${block("baton doctor")}`), /key/i);
});
