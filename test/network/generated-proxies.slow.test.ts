/** What real proxies do with the files of `baton homes proxy`: long errors, reloads and changing addresses. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import http from "node:http";
import path from "node:path";
import { describe, it } from "node:test";

import { createWorker, task } from "@baton/sdk";

import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { PROXY_PROGRAMS } from "../../packages/server/src/local-cluster/local-proxy.ts";
import type { ProxyPlan } from "../../packages/server/src/proxy/proxy-plan.ts";
import { haproxyProgram } from "../../packages/torture/src/herd/haproxy.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { installPackage } from "../../packages/server/test/install-package.ts";
import { aNginx, documentedBlocks, lacksNginx } from "../a-nginx.ts";
import { aClient, aSite } from "../a-site.ts";
import { aStage, type Stage } from "../stage.ts";
import { until } from "../until.ts";

const WAIT_MS_MAX = 60_000;
if (haproxyProgram() === undefined) installPackage("haproxy");
const skip = lacksNginx() || (haproxyProgram() === undefined && "HAProxy is not installed");
/** Debian 12 has an nginx that cannot follow DNS, so this variable can name a newer one. */
const PROGRAMS = {
  nginx: process.env["BATON_TEST_NGINX"] ?? "/usr/sbin/nginx",
  haproxy: haproxyProgram() ?? "",
};

function lacksResolve(): string | false {
  const version = /\d+\.\d+\.\d+/.exec(String(spawnSync(PROGRAMS.nginx, ["-v"]).stderr))?.[0] ?? "";
  return (
    version.localeCompare("1.27.3", "en", { numeric: true }) < 0 &&
    "set BATON_TEST_NGINX to nginx 1.27.3 or newer"
  );
}

async function aPlan(
  httpServer: string,
  grpcServer = httpServer,
): Promise<Required<Pick<ProxyPlan, "first" | "routes" | "http">> & { grpc: ProxyPlan["http"] }> {
  const ports = await freePorts(2);
  const listener = (index: number, server: string) => ({
    address: `127.0.0.1:${ports[index]}`,
    upstreams: new Map([["east", [server]]]),
  });
  return {
    first: "east",
    routes: [],
    http: listener(0, httpServer),
    grpc: listener(1, grpcServer),
  };
}

/** With a master process, as a service has. Its limit for reloads is shortened to a second. */
async function aProxy(stage: Stage, name: keyof typeof PROGRAMS, plan: ProxyPlan) {
  const { configOf, argumentsOf } = PROXY_PROGRAMS[name];
  const file = path.join(aDirectory(stage), "proxy.conf");
  const generated = configOf(plan).replaceAll(/(?<=hard-stop-after |shutdown_timeout )30s/g, "1s");
  const noted = /worker_shutdown_timeout .*/.exec(generated)?.[0] ?? "";
  writeFileSync(file, generated.replace("master_process off;", `${noted} user root;`));
  const words = [...(name === "haproxy" ? ["-W"] : []), ...argumentsOf(file)];
  const child = spawn(PROGRAMS[name], words, { stdio: "ignore" });
  const exited = once(child, "exit");
  stage.after(() => (child.kill() ? exited : undefined));
  const get = () =>
    fetch(`http://${plan.http.address}/ready`).then(
      (response) => response.text(),
      () => undefined,
    );
  await until(name, WAIT_MS_MAX, () => {
    assert.equal(child.exitCode, null, `${name} has ended`);
    return get();
  });
  return {
    get,
    reload: () => child.kill(name === "nginx" ? "SIGHUP" : "SIGUSR2"),
    processes: () =>
      readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8").trim().split(" "),
  };
}

/** Answers each question for an IPv4 address with the current `address`, or with NXDOMAIN while it has none (RFC 1035). */
async function aDnsServer(stage: Stage) {
  const socket = createSocket("udp4");
  const zone: { address?: readonly number[] } = {};
  socket.on("message", (query, peer) => {
    const end = query.indexOf(0, 12) + 5;
    const record =
      zone.address && query.readUInt16BE(end - 4) === 1
        ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, ...zone.address]
        : [];
    const head = [0x81, zone.address ? 0x80 : 0x83, 0, 1, 0, Math.sign(record.length), 0, 0, 0, 0];
    socket.send(
      Buffer.from([...query.subarray(0, 2), ...head, ...query.subarray(12, end), ...record]),
      peer.port,
      peer.address,
    );
  });
  stage.after(() => socket.close());
  await once(socket.bind(0, "127.0.0.1"), "listening");
  return { zone, resolver: `127.0.0.1:${socket.address().port}` };
}

async function checkLongError(stage: Stage, address: string): Promise<void> {
  const steps = Object.fromEntries(
    Array.from({ length: 50 }, (_, index) => [
      `step${index}`,
      { task: "pay", needs: `missing${index}` },
    ]),
  );
  await assert.rejects(
    aClient(stage, address).workflows.put({ name: "wrong", steps }),
    (error: Error) => {
      assert.equal(Reflect.get(error, "code"), "invalid_workflow", error.message);
      return JSON.stringify(Reflect.get(error, "details")).length + error.message.length > 4_096;
    },
  );
}

it("the manual's file for nginx passes a long error", { skip }, async (t) => {
  const stage = aStage(t);
  const { address } = await aSite(stage, { BATON_ALLOW_UNAUTHENTICATED: "true" });
  const proxy = `127.0.0.1:${(await freePorts(1)).join()}`;
  const [block = ""] = await documentedBlocks();
  await aNginx(
    stage,
    block.replace("listen 9000", `listen ${proxy}`).replaceAll(/baton-\d:9000/g, address),
  );

  await checkLongError(stage, proxy);
});

for (const name of ["nginx", "haproxy"] as const)
  describe(`the generated file for ${name}`, { skip }, () => {
    it("passes a long error, and a reload ends the old process but no job", async (t) => {
      const stage = aStage(t);
      const { server, client } = await aSite(stage, { BATON_ALLOW_UNAUTHENTICATED: "true" });
      const plan = await aPlan(new URL(server.origin).host, server.address);
      const proxy = await aProxy(stage, name, plan);
      await checkLongError(stage, plan.grpc.address);
      const [started, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const slow = task({ name: "slow", run: () => (started.resolve(), released.promise) });
      const worker = createWorker({ address: `http://${plan.http.address}`, tasks: [slow] });
      stage.after(() => (released.resolve(), worker.stop()));
      await worker.start();
      const job = await client.enqueue(slow, undefined);
      await started.promise;
      const [old = ""] = proxy.processes();

      proxy.reload();

      await until(
        "the end of the old process",
        WAIT_MS_MAX,
        () => !proxy.processes().includes(old) || undefined,
      );
      released.resolve();
      await job.result({ timeoutMs: WAIT_MS_MAX });
      assert.equal((await job.get()).attempt, 1);
    });

    it(
      "finds a server whose name appears later, and follows it to another address",
      { skip: name === "nginx" && lacksResolve() },
      async (t) => {
        const stage = aStage(t);
        const { zone, resolver } = await aDnsServer(stage);
        const [port] = await freePorts(1);
        const proxy = await aProxy(stage, name, {
          ...(await aPlan(`baton.invalid:${port}`)),
          resolver,
        });

        for (const last of [1, 2]) {
          await using server = http.createServer((_, response) => response.end(`127.0.0.${last}`));
          await once(server.listen(port, `127.0.0.${last}`), "listening");
          zone.address = [127, 0, 0, last];
          await until(
            `127.0.0.${last}`,
            WAIT_MS_MAX,
            async () => (await proxy.get()) === `127.0.0.${last}` || undefined,
          );
        }
      },
    );
  });
