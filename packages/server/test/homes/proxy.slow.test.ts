/** The generated configurations, in Debian's nginx and HAProxy. */
import assert from "node:assert/strict";
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it } from "node:test";
import { promisify } from "node:util";

import { createWorker, task } from "@baton/sdk";
import { Agent, fetch } from "undici";

import { lacksPython, pythonEnvironment } from "../../../../test/python-environment.ts";
import { freePort } from "../../src/local-cluster/free-ports.ts";
import { PROXY_PROGRAMS } from "../../src/local-cluster/local-proxy.ts";
import { planProxy, type ProxyPlan } from "../../src/proxy/proxy-plan.ts";
import { randomOf } from "../../../torture/src/random.ts";
import { sealToken } from "../../src/workflows/runs/domain/run-token.ts";
import { installPackage } from "../install-package.ts";
import { logger } from "../outbox/an-outbox.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { twoInstallations } from "./installations.ts";

type Cleanup = ReturnType<typeof testCleanup>;

const PYTHON_PROGRAM = `
from batonq import Client, Worker, task

@task
def double(n: int) -> int:
    return 2 * n

with Worker([double]), Client() as client:
    print(client.enqueue(double, {"n": 21}).result())
`;

async function aFolder(cleanup: Cleanup) {
  const folder = await mkdtemp(path.join(tmpdir(), "baton-proxy-"));
  cleanup.after(() => rm(folder, { recursive: true }));
  return folder;
}

/** Answers with its name and what it was asked. */
async function anEcho(cleanup: Cleanup, name: string) {
  const port = await freePort();
  const server = createServer(({ url, headers }, response) => {
    response.setHeader("set-cookie", "baton_session=s; Path=/; HttpOnly");
    response.end(`${name} ${url} ${String(headers["x-forwarded-prefix"] ?? "")}`.trim());
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  cleanup.after(() => void server.close());
  return [name, [`127.0.0.1:${port}`]] as const;
}

/** Names that differ only in case, in a prefix, or in characters that patterns and URLs treat specially. */
function generatedHomes(names: readonly string[]) {
  const random = randomOf(1);
  const pick = (all: ArrayLike<string>) => all[Math.floor(random() * all.length)] ?? "";
  const short = Array.from(
    { length: 400 },
    () => pick("aA1") + Array.from({ length: random() * 4 }, () => pick("aA1_.:/-")).join(""),
  );
  const long = ["a", "b", "c", "d", "e", "f"].map((first) => first.padEnd(128, "/"));
  return [
    { namespace: "default", installation: "east" },
    ...[...new Set([...short, ...long])].map((namespace) => ({
      namespace,
      installation: pick(names),
    })),
    { namespace: "shop", installation: "west" },
  ];
}

it("refuses one address for HTTP and gRPC, at which a proxy would serve only one of them", () => {
  const http = { address: "127.0.0.1:8080", upstreams: new Map([["east", ["127.0.0.1:8081"]]]) };

  assert.throws(
    () => planProxy([{ namespace: "default", installation: "east" }], { http, grpc: http }),
    /must differ/,
  );
});

for (const [name, { configOf, argumentsOf }] of Object.entries(PROXY_PROGRAMS)) {
  const program = `/usr/sbin/${name}`;
  if (!existsSync(program)) installPackage(name);

  const start = async (cleanup: Cleanup, plan: ProxyPlan) => {
    const file = path.join(await aFolder(cleanup), "proxy.conf");
    await writeFile(file, configOf(plan));
    const proxy = spawn(program, argumentsOf(file), { stdio: ["ignore", "ignore", "inherit"] });
    const exited = once(proxy, "exit");
    cleanup.after(async () => void (proxy.kill() && (await exited)));
    await until(async () => {
      assert.equal(proxy.exitCode, null);
      const socket = connect(Number(plan.http.address.split(":")[1]), "127.0.0.1");
      return once(socket, "connect")
        .then(Boolean, () => false)
        .finally(() => socket.destroy());
    });
  };

  describe(
    name,
    { skip: !existsSync(program) && `${name} is not installed: apt-get install ${name}` },
    () => {
      it("sends each request unchanged to the home, however it names its namespace", async (t) => {
        const cleanup = testCleanup(t);
        const names = ["east", "west", "west-2"];
        const homes = generatedHomes(names);
        const address = `127.0.0.1:${await freePort()}`;
        const upstreams = new Map(await Promise.all(names.map((one) => anEcho(cleanup, one))));
        await start(cleanup, planProxy(homes, { http: { address, upstreams } }));
        const get = (url: string, headers = {}) => fetch(`http://${address}${url}`, { headers });
        const seen = async (url: string, headers = {}) => (await get(url, headers)).text();

        for (const { namespace, installation } of [
          ...homes,
          { namespace: "new", installation: "east" },
        ]) {
          const encoded = encodeURIComponent(namespace);
          const token = sealToken("key", {
            runId: "r",
            namespace,
            expiresAtMs: 1,
            messages: [],
            state: [],
            streams: [],
          });
          for (const [url, headers] of [
            [
              "/api/v1/queues/a%2Fb?tag=%20",
              { "baton-namespace": namespace, "x-forwarded-prefix": "/made-up" },
            ],
            [`/api/v1/jobs?inNamespace=shop&namespace=${encoded}&a=b`],
            [`/api/v1/jobs?namespace=${namespace}`],
            [`/webhooks/${encoded}/stripe?namespace=shop`],
            ["/api/v1/live/state", { authorization: `Bearer ${token}` }],
            [`/api/v1/live/state?token=${token}`],
          ] as const)
            assert.equal(await seen(url, headers), `${installation} ${url}`);
        }
        assert.equal(
          await seen("/at/west-2/approvals/x?namespace=shop"),
          "west-2 /approvals/x?namespace=shop /at/west-2",
        );
        assert.equal(
          await seen("/ui/jobs?namespace=shop"),
          "west /ui/jobs?namespace=shop /at/west",
        );
        assert.equal(
          await seen("/at/west-2/ui/?namespace=shop"),
          "west /ui/?namespace=shop /at/west",
        );
        assert.equal(
          await seen("/at/west/ui/?namespace=default"),
          "east /ui/?namespace=default /at/east",
        );
        assert.equal(await seen("/at/west/ui/assets/a.js"), "west /ui/assets/a.js /at/west");
        assert.match(
          (await get("/at/west/api/v1/session")).headers.get("set-cookie") ?? "",
          /Path=\/at\/west\/;/,
        );
        assert.match((await get("/api/v1/session")).headers.get("set-cookie") ?? "", /Path=\/;/);
      });

      it("leads a Python worker with a URL to its home", { skip: lacksPython() }, async (t) => {
        const python = pythonEnvironment();
        const cleanup = testCleanup(t);
        const { clientOf, ...servers } = await twoInstallations(cleanup, () => ({
          BATON_ALLOW_UNAUTHENTICATED: "true",
        }));
        const address = `127.0.0.1:${await freePort()}`;
        const upstreams = new Map(
          Object.entries(servers).map(([one, { httpPort }]) => [one, [`127.0.0.1:${httpPort}`]]),
        );
        const homes = await clientOf({ address: servers.west.address }).homes.list();
        await start(cleanup, planProxy(homes, { http: { address, upstreams } }));
        const url = `http://${address}`;

        const { stdout } = await promisify(execFile)(python, ["-c", PYTHON_PROGRAM], {
          env: { BATON_ADDRESS: url, BATON_URL: url, BATON_NAMESPACE: "west" },
          signal: t.signal,
        });

        assert.equal(stdout, "42\n");
      });

      for (const isTls of [false, true])
        it(`serves workers, clients and approval links of two installations, ${isTls ? "with" : "without"} TLS`, async (t) => {
          const cleanup = testCleanup(t);
          const file = path.join(await aFolder(cleanup), "both.pem");
          const words =
            "req -x509 -nodes -newkey rsa:2048 -subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout -";
          await writeFile(file, execFileSync("openssl", words.split(" "), { stdio: "pipe" }));
          const [httpPort, grpcPort] = [await freePort(), await freePort()];
          const url = `${isTls ? "https" : "http"}://localhost:${httpPort}`;
          const { clientOf, ...servers } = await twoInstallations(cleanup, (one) => ({
            BATON_PUBLIC_URL: `${url}/at/${one}/`,
            BATON_ALLOW_UNAUTHENTICATED: "true",
            ...(isTls && { BATON_TLS_CERT_FILE: file, BATON_TLS_KEY_FILE: file }),
          }));
          const tls = isTls ? { caFile: file, serverName: "localhost" } : undefined;
          const listenerOf = (port: number, portOf: (server: typeof servers.west) => unknown) => ({
            address: `127.0.0.1:${port}`,
            upstreams: new Map(
              Object.entries(servers).map(([one, server]) => [
                one,
                [`localhost:${String(portOf(server))}`],
              ]),
            ),
          });
          await start(
            cleanup,
            planProxy(await clientOf({ address: servers.west.address, tls }).homes.list(), {
              http: listenerOf(httpPort, (server) => server.httpPort),
              grpc: listenerOf(grpcPort, (server) => server.address.split(":")[1]),
              ...(isTls && { certificateFile: file, caFile: file }),
            }),
          );
          const dispatcher = new Agent({ connect: { ca: readFileSync(file) } });
          cleanup.after(() => dispatcher.destroy());

          for (const namespace of ["default", "west"])
            for (const address of [url, `localhost:${grpcPort}`]) {
              const echo = task({ name: "echo", run: (text: string) => namespace + text });
              const worker = createWorker({ address, namespace, tls, logger, tasks: [echo] });
              cleanup.after(() => worker.stop());
              await worker.start();
              const client = clientOf({ address, namespace, tls });
              const inputs = [
                "x".repeat(3_000_000),
                ...Array.from({ length: 200 }, (_, index) => String(index)),
              ];
              const results = await Promise.all(
                inputs.map(async (input) => (await client.enqueue(echo, input)).result()),
              );
              assert.ok(results.every((result, index) => result === namespace + inputs[index]));
              await worker.stop();

              await client.workflows.put({ name: "ask", steps: { boss: { approval: {} } } });
              const run = await client.runs.start("ask", {});
              const body = new URLSearchParams({ decision: "approve" });
              const decided = await fetch(await client.runs.approvalLink(run.id, "boss"), {
                method: "POST",
                body,
                dispatcher,
              });
              assert.match(await decided.text(), /was approved/);
            }
        });
    },
  );
}
