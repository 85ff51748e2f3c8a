/** One URL or one port for everything, and what both SDKs say when it is wrong. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { createInterface } from "node:readline";
import { describe, it } from "node:test";
import { promisify } from "node:util";

import { createClient, createWorker, task, type ClientOptions } from "@baton/sdk";
import { Client } from "@grpc/grpc-js";

import { resolveConnection } from "../../packages/sdk/src/transport/connection.ts";
import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { aServer, runCli, startCli } from "../../packages/server/test/cli.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { until } from "../../packages/server/test/until.ts";
import { ensureDashboard } from "../../scripts/launch/dashboard.mjs";
import { lacksNginx } from "../a-nginx.ts";
import { ROOT } from "../deploy/documented.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage, type Stage } from "../stage.ts";
import { ACCESS, aPlatform, behindNginx, portOf } from "./a-platform.ts";
import { lacksRuntime, RUNTIME, runtimeCommand } from "./other-runtime.ts";
import { aDirectory, aTasksWorker, WORKERS } from "./tasks-process.ts";

const run = promisify(execFile);
const PYTHON = `
from batonq import Worker, task
@task(name="length")
def length(text: str) -> int: return len(text)
with Worker([length]): print(length.enqueue("x" * 900_000).result())`;
const DJANGO = `
import sys, django, django.conf, batonq
django.conf.settings.configure(INSTALLED_APPS=["batonq.django"], BATON={"address": sys.argv[1]})
django.setup()
batonq.task(name="zero")(lambda: 0).enqueue()`;
const BRIEF_PYTHON = `
from batonq import Worker, task
Worker([task(name="one")(lambda: 1)]).run(idle="1s")`;
const WORKER = `import { createWorker, task } from "@baton/sdk"; const worker = createWorker({ tasks: [task({ name: "one", run: () => 1 })] });`;
/** It closes no client, which must not keep its process. */
const SCRIPT = `import { createClient } from "@baton/sdk"; console.log((await createClient().servers()).length);`;

describe("one URL", { skip: lacksPython() || lacksNginx() }, () => {
  it("serves both SDKs, the CLI and the dashboard", async (t) => {
    await ensureDashboard(ROOT);
    const stage = aStage(t);
    const { httpPort } = await aServer(stage, ACCESS);
    const address = await aPlatform(t, `http://127.0.0.1:${httpPort}`);
    const env = { BATON_ADDRESS: address, BATON_API_KEY: ACCESS.BATON_ADMIN_KEY };

    assert.equal(await aJobBy(stage, { address }), 900_000);
    const TMPDIR = aDirectory(stage);
    assert.equal(
      (await run(pythonEnvironment(), ["-c", PYTHON], { env: { ...env, TMPDIR } })).stdout,
      "900000\n",
    );
    assert.deepEqual(readdirSync(TMPDIR), []);
    await run(pythonEnvironment(), ["-c", DJANGO, address], {
      env: { BATON_API_KEY: env.BATON_API_KEY },
    });
    assert.match((await runCli(t, ["list"], { env })).stdout, /succeeded +length/);
    assert.equal(
      (await run(process.execPath, ["--conditions=source", "-e", SCRIPT], { env })).stdout,
      "1\n",
    );
    assert.equal((await fetch(`${address}/ui/`)).status, 200);
    await assert.rejects(aClient(stage, { address, apiKey: "wrong" }).servers(), {
      code: "unauthenticated",
    });
  });

  for (const { name, style, skip } of WORKERS.filter((one) =>
    ["", RUNTIME, "def", "go"].includes(one.style),
  ))
    it(`restarts no attempt of ${name} for a cut`, { skip }, async (t) => {
      const stage = aStage(t);
      const server = await aServer(stage, { ...ACCESS, BATON_CLUSTER_WORKER_LEASE_MS: "30000" });
      let cutCount = 0;
      const address = await aPlatform(t, `http://127.0.0.1:${server.httpPort}`, {
        isCutting: true,
        onCut: () => (cutCount += 1),
      });
      const [client, directory] = [aClient(stage, { address: server.address }), aDirectory(stage)];
      await client.tasks.put({ name: "act" });
      const { starts } = aTasksWorker(stage, style, directory, { address });
      const job = await client.enqueue("act", { wait: "obey", size: 900_000 });
      await until(() => starts.length > 0 && cutCount >= 3);

      writeFileSync(`${directory}/${job.id}`, "");

      assert.equal(await job.result(), "x".repeat(900_000));
      assert.deepEqual(starts, [`${job.id} 1`]);
    });

  it("names the cause of a failure", async (t) => {
    const stage = aStage(t);
    const { httpPort, address: grpc } = await aServer(stage);
    const edited = (from: string | RegExp, to: string) =>
      behindNginx(stage, httpPort, (block) => block.replace(from, to));
    const cases = {
      [await edited(/proxy_set_header Upgrade.*/, "")]: /proxy has removed the headers Upgrade/,
      [await edited("$http_host", "other.example")]: /BATON_ALLOWED_HOSTS/,
      [await edited("X-Forwarded-Prefix /baton", "Origin http://localhost")]: /Web pages cannot/,
      [await edited(/proxy_pass.*/, "return 301 /moved;")]: /redirects to .*moved/,
      [await edited(/proxy_pass.*/, "return 502;")]: /no server is ready/,
      [`http://127.0.0.1:${httpPort}/wrong`]: /HTTP 404.*scheme and path/,
      [`https://127.0.0.1:${httpPort}`]: /does not use TLS/,
      [`http://${grpc}`]: /without a scheme/,
    };

    for (const [address, message] of Object.entries(cases)) {
      await assert.rejects(aClient(stage, { address, connectTimeoutMs: 0 }).servers(), {
        code: "connection_failed",
        message,
      });
      const python = spawn(pythonEnvironment(), ["-c", PYTHON], {
        env: { BATON_ADDRESS: address },
      });
      const [line] = await once(createInterface(python.stderr), "line");
      python.kill("SIGKILL");
      assert.match(line, message);
    }
  });

  it("logs a cause that has changed, and names it when a worker gives up", async (t) => {
    const proxy = await aProxy(aStage(t));
    const seen = new Set<unknown>();
    proxy.http.on("request", ({ url }, response) => {
      response.writeHead(seen.has(url) ? 404 : 502).end();
      seen.add(url);
    });
    const fails = (path: string, program: string, ...words: string[]) =>
      assert.rejects(run(program, words, { env: { BATON_ADDRESS: proxy.url + path } }), {
        stderr: /HTTP 404[^]*before it was connected: .*HTTP 404/,
      });

    await Promise.all([
      fails("/a", pythonEnvironment(), "-c", BRIEF_PYTHON),
      fails(
        "/b",
        process.execPath,
        "--conditions=source",
        "-e",
        `${WORKER} await worker.run({ idle: "1s" });`,
      ),
    ]);
  });

  // After faye/faye-websocket-node#32.
  it("lets a process end whose worker has stopped during a handshake", async (t) => {
    const proxy = await aProxy(aStage(t));
    // This timer fires only if something else keeps the process, such as the longer one of the handshake.
    const script = `${WORKER} await worker.run(); setTimeout(process.exit, 8_000, 1).unref();`;
    const ended = run(process.execPath, ["--conditions=source", "-e", script], {
      env: { BATON_ADDRESS: proxy.url },
    });
    await once(proxy.http, "request");

    ended.child.kill();

    await ended;
  });

  it("audits the address that the proxy gives, whatever a call says", async (t) => {
    const stage = aStage(t);
    const { httpPort } = await aServer(stage, { ...ACCESS, BATON_TRUSTED_PROXIES: "127.0.0.1" });
    const address = await behindNginx(stage, httpPort, (block) =>
      block.replace("$proxy_add_x_forwarded_for", "192.0.2.7"),
    );
    const { target, credentials, metadata } = resolveConnection({ address, apiKey: "wrong" });
    const [client, headers] = [new Client(target, credentials), metadata()];
    stage.after(() => client.close());
    headers.set("x-forwarded-for", "192.0.2.99");

    client.makeUnaryRequest(
      "/baton.v1.ServerService/List",
      () => Buffer.alloc(0),
      String,
      {},
      headers,
      () => undefined,
    );

    const audit = async () =>
      (
        await fetch(`${address}/api/v1/audit`, { headers: { "x-api-key": ACCESS.BATON_ADMIN_KEY } })
      ).text();
    await until(async () => (await audit()).includes("192.0.2."));
    assert.deepEqual((await audit()).match(/192\.0\.2\.\d+/g), ["192.0.2.7"]);
  });

  it("leaves other offers of an upgrade to HTTP", async (t) => {
    const { httpPort } = await aServer(aStage(t));
    const headers = { connection: "Upgrade", upgrade: "h2c", "content-type": "application/json" };

    const sent = request(`http://127.0.0.1:${httpPort}/api/v1/jobs`, {
      method: "POST",
      headers,
    }).end('{"task":"absent"}');

    const [response] = await once(sent, "response");
    assert.match((await Array.fromAsync(response)).join(""), /absent/);
  });

  it("shares a port under mutual TLS", async (t) => {
    const stage = aStage(t);
    const [[port], cwd] = [await freePorts(1), aDirectory(stage)];
    const words =
      "req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=localhost/O=admin -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert";
    await run("openssl", words.split(" "), { cwd });
    const [certFile, keyFile] = [`${cwd}/cert`, `${cwd}/key`];
    await aServer(stage, {
      BATON_HTTP_PORT: `${port}`,
      BATON_GRPC_PORT: `${port}`,
      BATON_TLS_CERT_FILE: certFile,
      BATON_TLS_KEY_FILE: keyFile,
      BATON_TLS_CLIENT_CA_FILE: certFile,
    });

    for (const address of [`127.0.0.1:${port}`, `https://127.0.0.1:${port}`]) {
      assert.equal(
        await aJobBy(stage, { address, tls: { caFile: certFile, certFile, keyFile } }),
        900_000,
      );
      await assert.rejects(
        aClient(stage, { address, tls: { caFile: certFile } }).servers(),
        /client certificate/,
      );
      await assert.rejects(aClient(stage, { address, tls: true }).servers(), /not signed by a CA/);
    }
    const env = {
      BATON_ADDRESS: `https://127.0.0.1:${port}`,
      BATON_CA_FILE: certFile,
      BATON_CERT_FILE: certFile,
      BATON_KEY_FILE: keyFile,
    };
    assert.equal((await run(pythonEnvironment(), ["-c", PYTHON], { env })).stdout, "900000\n");
    await t.test(`also on ${RUNTIME}`, { skip: lacksRuntime() }, async () => {
      const sdk = import.meta.resolve("@baton/sdk");
      writeFileSync(`${cwd}/script.mjs`, SCRIPT.replace("@baton/sdk", sdk));
      const [program, ...flags] = runtimeCommand(`${cwd}/script.mjs`);
      const runWith = (own: object) =>
        run(program, flags, { env: { ...env, ...own }, timeout: 60_000 });

      assert.equal((await runWith({})).stdout, "1\n");
      await assert.rejects(runWith({ BATON_CA_FILE: undefined }), /not signed by a CA/);
    });
  });

  it("is at PORT, beside the usual ports or without them, and stops with workers connected", async (t) => {
    const stage = aStage(t);
    // Its own loopback address, where the usual ports are free.
    const [BATON_HOST, DATABASE_URL] = [
      "127.0.0.83",
      databaseUrl(await aDatabaseConnection(stage)),
    ];
    const servers = [];

    for (const port of await freePorts(2)) {
      const env = {
        BATON_HOST,
        DATABASE_URL,
        PORT: `${port}`,
        BATON_HTTP_PORT: "",
        BATON_GRPC_PORT: "",
        BATON_METRICS_PORT: "off",
      };
      servers.push(startCli(t, ["server", "--platform-port"], { env }).child);
      // The clients also wait through the start.
      for (const address of [
        `${BATON_HOST}:${port}`,
        `http://${BATON_HOST}:${port}`,
        `${BATON_HOST}:9000`,
      ])
        assert.equal(await aJobBy(stage, { address }), 900_000);
    }

    for (const server of servers) {
      server.kill();
      assert.deepEqual(await once(server, "exit"), [0, null]);
    }
  });
});

async function aProxy(stage: Stage) {
  const http = createServer();
  return { http, url: `http://127.0.0.1:${await portOf(stage, http)}` };
}

function aClient(stage: Stage, options: ClientOptions) {
  const client = createClient({ connectTimeoutMs: 60_000, timeoutMs: 60_000, ...options });
  stage.after(() => client.close());
  return client;
}

async function aJobBy(stage: Stage, options: Pick<ClientOptions, "address" | "tls">) {
  const client = aClient(stage, options);
  await client.servers();
  const size = task({ name: `size-${crypto.randomUUID()}`, run: (text: string) => text.length });
  const worker = createWorker({ ...options, tasks: [size] });
  stage.after(() => worker.stop());
  await worker.start();
  return (await client.enqueue(size, "x".repeat(900_000))).result();
}
