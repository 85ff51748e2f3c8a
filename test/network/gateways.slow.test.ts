/** Both SDKs and the CLI behind Debian's tinyproxy, and behind an nginx that has TLS, a login and a firewall's rule. */
import assert from "node:assert/strict";
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import http from "node:http";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";

import { createClient, createWorker, task } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";
import { embedBaton } from "@baton/server";

import { ConductorApi } from "../../packages/server/src/cli/import/conductor-api.ts";
import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { installPackage } from "../../packages/server/test/install-package.ts";
import { aNginx, lacksNginx } from "../a-nginx.ts";
import { aSite } from "../a-site.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage, type Stage } from "../stage.ts";
import { until } from "../until.ts";
import { CASES, SECRET } from "./network-cases.ts";

const TINYPROXY = "/usr/bin/tinyproxy";
const KEY = `baton_${"k".repeat(40)}`;
const LOGIN = `Basic ${btoa(`ada:${SECRET}`)}`;
const WAIT_MS_MAX = 60_000;
const BATON = [
  "--conditions=source",
  path.join(import.meta.dirname, "../../packages/server/src/cli/baton.ts"),
];
const PYTHON_PROGRAM = `
import itertools, os
from batonq import Client, Worker, task

@task
def double(number: int) -> int:
    return 2 * number

# Through the URL, the first token has expired. The worker must connect with a later one.
calls = itertools.count(0 if "//" in os.environ["BATON_ADDRESS"] else 1)
def headers():
    return {"Authorization": os.environ["LOGIN"] if next(calls) else "Basic b2xkOm9sZA=="}

# The servers are on loopback, where only the option applies.
proxy = os.environ["PROXY"]
with Worker([double], gateway_headers=headers, proxy=proxy):
    print(Client(proxy=proxy).enqueue(double, {"number": 21}).result(60))
`;

const run = promisify(execFile);

function lacksPrograms(): string | false {
  if (!existsSync(TINYPROXY)) installPackage("tinyproxy-bin");
  return existsSync(TINYPROXY)
    ? lacksNginx()
    : "tinyproxy is not installed: apt-get install tinyproxy-bin";
}

async function aTinyproxy(stage: Stage, directory: string) {
  const [port] = await freePorts(1);
  const file = path.join(directory, "tinyproxy.conf");
  writeFileSync(file, `Listen 127.0.0.1\nPort ${port}\nBasicAuth eve ${SECRET}\nLogLevel Info\n`);
  const child = spawn("stdbuf", ["-oL", TINYPROXY, "-d", "-c", file], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(child, "exit");
  stage.after(() => (child.kill("SIGKILL") ? exited : undefined));
  let log = "";
  child.stdout.on("data", (data) => (log += data));
  await until("tinyproxy", WAIT_MS_MAX, () => /Accepting connections/.exec(log) ?? undefined);
  return {
    proxy: `http://eve:${SECRET}@127.0.0.1:${port}`,
    tunnelCount: () => log.match(/Established connection/g)?.length ?? 0,
  };
}

/** nginx passes its own `Authorization` on to Baton, as many gateways do. */
async function aCompany(t: TestContext) {
  const stage = aStage(t);
  const directory = aDirectory(stage);
  chmodSync(directory, 0o755);
  const { server } = await aSite(stage, { BATON_ACCESS: "on", BATON_ADMIN_KEY: KEY });
  const [caFile, users] = [path.join(directory, "gateway.pem"), path.join(directory, "users")];
  const words =
    "req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1";
  writeFileSync(caFile, execFileSync("openssl", words.split(" "), { stdio: "pipe" }));
  writeFileSync(users, `ada:{PLAIN}${SECRET}\n`);
  const [httpPort, grpcPort, plainPort] = await freePorts(3);
  await aNginx(
    stage,
    `ssl_certificate ${caFile}; ssl_certificate_key ${caFile}; client_max_body_size 0;
     auth_basic company; auth_basic_user_file ${users};
     server { listen 127.0.0.1:${httpPort} ssl; listen 127.0.0.1:${plainPort}; location / {
       if ($http_user_agent !~ "^baton") { return 403; }
       proxy_pass http://${new URL(server.origin).host}; proxy_http_version 1.1;
       proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection; } }
     server { listen 127.0.0.1:${grpcPort} ssl http2; location / { grpc_pass grpc://${server.address}; } }`,
  );
  const [url, grpc] = [`https://127.0.0.1:${httpPort}`, `127.0.0.1:${grpcPort}`];
  const plainUrl = `http://127.0.0.1:${plainPort}`;
  return { stage, directory, url, plainUrl, grpc, caFile, ...(await aTinyproxy(stage, directory)) };
}

describe(
  "behind a forward proxy and a gateway with its own login",
  { skip: lacksPrograms() },
  () => {
    it("TypeScript runs jobs with large values, and renews a lease while a handler blocks", async (t) => {
      const { stage, url, plainUrl, grpc, caFile, proxy, tunnelCount } = await aCompany(t);
      const gatewayHeaders = () => ({ Authorization: LOGIN });
      for (const [index, address] of [url, grpc, `${grpc},${grpc}`].entries()) {
        const options = { address, proxy, gatewayHeaders, apiKey: KEY, tls: { caFile } };
        const measure = task({
          name: `measure-${index}`,
          run: (text: string) => {
            // Longer than the lease, so the job survives only if the renewing thread finds the server too.
            if (index === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 12_000);
            return text.length;
          },
        });
        const [worker, client] = [
          createWorker({ ...options, tasks: [measure] }),
          createClient(options),
        ];
        stage.after(() => worker.stop().then(() => client.close()));
        const before = tunnelCount();
        await worker.start();

        const job = await client.enqueue(measure, "x".repeat(3_000_000));

        assert.equal(await job.result({ timeoutMs: WAIT_MS_MAX }), 3_000_000);
        assert(tunnelCount() >= before + 2);
        const plain = createFetchClient({ url: plainUrl, gatewayHeaders, apiKey: KEY });
        assert.equal((await plain.getJob(job.id)).attempt, 1);
        await worker.stop();
        client.close();
      }
    });

    it("a mounted dashboard and an import reach the HTTP API", async (t) => {
      const { stage, url, plainUrl, caFile, proxy, tunnelCount } = await aCompany(t);
      const gatewayHeaders = { Authorization: LOGIN };
      const baton = await embedBaton({
        address: url,
        proxy,
        gatewayHeaders,
        apiKey: KEY,
        tls: { caFile },
      });
      stage.after(() => baton.stop());
      const dashboard = baton.fetchDashboard({ path: "/admin", authorize: () => true });
      const before = tunnelCount();

      const listed = await dashboard(new Request("http://shop.test/admin/api/v1/jobs"));
      const api = new ConductorApi(
        plainUrl,
        { ...gatewayHeaders, "x-api-key": `Bearer ${KEY}` },
        proxy,
      );

      assert.equal(listed.status, 200, await listed.text());
      assert.equal((await api.call("GET", "/metadata/taskdefs")).status, 200);
      await until("two more tunnels", WAIT_MS_MAX, () => tunnelCount() >= before + 2 || undefined);
    });

    it("Python runs a job, also after a token has expired", { skip: lacksPython() }, async (t) => {
      const { url, grpc, caFile, proxy, tunnelCount } = await aCompany(t);
      for (const address of [url, grpc]) {
        const before = tunnelCount();
        const env = {
          ...{ BATON_ADDRESS: address, BATON_URL: url, BATON_API_KEY: KEY, BATON_CA_FILE: caFile },
          ...{ PROXY: proxy, BATON_GATEWAY_HEADERS: `Authorization: ${LOGIN}`, LOGIN },
        };

        const { stdout, stderr } = await run(pythonEnvironment(), ["-c", PYTHON_PROGRAM], {
          env,
          signal: t.signal,
        });

        assert.equal(stdout, "42\n");
        assert(!stderr.includes(SECRET) && !stderr.includes(LOGIN), stderr);
        assert(tunnelCount() >= before + 2);
      }
    });

    it("the CLI takes flags, and names what has refused it", async (t) => {
      const { directory, url, grpc, caFile, proxy } = await aCompany(t);
      const file = path.join(directory, "headers");
      writeFileSync(file, `Authorization: ${LOGIN}\n`);
      const baton = (address: string, ...flags: string[]) =>
        run(
          process.execPath,
          [
            ...BATON,
            "queues",
            "list",
            "--json",
            "--address",
            address,
            "--ca-file",
            caFile,
            ...flags,
          ],
          { env: { BATON_API_KEY: KEY } },
        );
      const refusal = (cause: RegExp) => (error: { stdout: string; stderr: string }) => {
        assert.match(error.stdout + error.stderr, cause);
        return !(error.stdout + error.stderr).includes(SECRET);
      };

      const { stdout } = await baton(
        url,
        "--proxy",
        proxy,
        "--gateway-header",
        `@${file}`,
        "--gateway-header",
        "A: b",
      );

      assert.match(stdout, /"items"/);
      for (const address of [url, grpc])
        await assert.rejects(
          baton(address, "--proxy", proxy),
          refusal(/a gateway before Baton asks for a login/),
        );
      await assert.rejects(
        baton(url, "--proxy", proxy.replace("eve", "bob")),
        refusal(/the proxy asks for a login/),
      );
    });
  },
);

it("curl reads the exceptions of no_proxy as the shared cases do", async (t) => {
  // Whichever route curl takes, it ends at one of these two listeners.
  let isProxied = false;
  const [direct, proxy] = await freePorts(2);
  for (const port of [direct, proxy]) {
    const server = http.createServer().on("connection", (socket) => {
      isProxied = port === proxy;
      socket.destroy();
    });
    t.after(() => void server.close());
    await once(server.listen(port, "127.0.0.1"), "listening");
  }
  const cases = CASES.exceptions.filter(({ differsFromCurl }) => !differsFromCurl);
  const seen = [];
  for (const one of cases) {
    const env = { http_proxy: `http://127.0.0.1:${proxy}`, NO_PROXY: one.list };
    const words = [
      "-q",
      "--globoff",
      "--connect-to",
      `::127.0.0.1:${direct}`,
      `http://${one.host}/`,
    ];
    await assert.rejects(run("/usr/bin/curl", words, { env }), /curl: \((?:5[256])\)/);
    seen.push({ ...one, isExempt: !isProxied });
  }

  assert.deepEqual(seen, cases);
});
