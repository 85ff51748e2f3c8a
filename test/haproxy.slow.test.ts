/** Clients and workers behind Debian's HAProxy, which cuts their streams as a load balancer's timeout does. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";

import { createWorker, task } from "@baton/sdk";
import { EventSource } from "undici";

import { freePorts } from "../packages/server/src/local-cluster/free-ports.ts";
import { installPackage } from "../packages/server/test/install-package.ts";
import { until } from "../packages/server/test/until.ts";
import { aClient, aSite } from "./a-site.ts";
import { aStage } from "./stage.ts";

const HAPROXY = "/usr/sbin/haproxy";
if (!existsSync(HAPROXY)) installPackage("haproxy");
const skip = !existsSync(HAPROXY) && "HAProxy is not installed: apt-get install haproxy";

/** A server, and a proxy that ends streams after 2 s of silence. */
async function behindProxy(t: TestContext) {
  const stage = aStage(t);
  const site = await aSite(stage, { BATON_SYSTEM_WORKER: "off" });
  const directory = await mkdtemp(path.join(tmpdir(), "baton-haproxy-"));
  stage.after(() => rm(directory, { recursive: true }));
  const [address = "", host = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const socket = path.join(directory, "admin.sock");
  const config = `
    global
      maxconn 200
      stats socket ${socket} level admin
    defaults
      mode http
      log stdout format raw daemon
      log-format "%b %ts %ST"
      timeout connect 1m
      timeout client 1m
      timeout server 2s
    listen grpc
      bind ${address} proto h2
      server baton ${site.address} proto h2
    listen http
      bind ${host}
      server baton ${new URL(site.server.origin).host}\n`;
  await writeFile(path.join(directory, "config"), config);
  const proxy = spawn(HAPROXY, ["-db", "-f", "config"], { cwd: directory });
  const exited = once(proxy, "exit");
  stage.after(() => (proxy.kill() ? exited : undefined));
  let log = "";
  proxy.stdout.on("data", (chunk) => (log += String(chunk)));
  const command = (line: string) => text(connect(socket).end(`${line}\n`));
  await until(() => command("show info").then(Boolean, () => false));
  return {
    ...{ stage, address, host, command, direct: site.client, client: aClient(stage, address) },
    origin: site.server.origin,
    timedOut: (backend: string) => until(() => log.includes(`${backend} s`)),
    cut: () => command("shutdown sessions server grpc/baton"),
  };
}

describe("behind a proxy that cuts streams", { skip }, () => {
  it("a quiet watch gets the events between two streams, over gRPC and HTTP", async (t) => {
    const { stage, origin, host, command, direct, client, timedOut, cut } = await behindProxy(t);
    for (const name of ["between", "later"]) {
      const headers = { "content-type": "application/json" };
      await fetch(`${origin}/api/v1/tasks/${name}`, { method: "PUT", headers, body: "{}" });
    }
    const seen = { grpc: [] as string[], http: [] as string[] };
    const stop = new AbortController();
    const watching = (async () => {
      for await (const { job } of client.watch({}, stop)) seen.grpc.push(job.task);
    })();
    const source = new EventSource(`http://${host}/api/v1/events`);
    source.addEventListener("job", (event) => {
      seen.http.push(/"task":"(\w+)"/.exec("data" in event ? String(event.data) : "")?.[1] ?? "");
    });
    stage.after(() => {
      stop.abort();
      source.close();
      return watching;
    });
    await Promise.all([timedOut("grpc"), timedOut("http")]);

    await command("disable server grpc/baton; shutdown sessions server http/baton");
    await cut();
    await direct.enqueue("between", null);
    await command("enable server grpc/baton");
    await until(async () => {
      await direct.enqueue("later", null);
      return seen.grpc.includes("later") && seen.http.includes("later");
    });

    assert.deepEqual(seen.grpc.slice(0, 2), ["between", "later"]);
    assert.deepEqual(seen.http.slice(0, 2), ["between", "later"]);
  });

  it("submits, workers, logs and waits for jobs and runs lose and repeat nothing", async (t) => {
    const { stage, address, direct, client, timedOut, cut } = await behindProxy(t);
    const gate = Promise.withResolvers<void>();
    const ran: number[] = [];
    const work = task({
      name: "work",
      run: async (number: number, ctx) => {
        ran.push(number);
        ctx.log.info("before");
        await gate.promise;
        ctx.log.info("after");
        return number;
      },
    });
    const logger = { debug: String, info: String, warn: String, error: String };
    const worker = createWorker({ address, tasks: [work], logger, leaseMs: 60_000 });
    stage.after(() => worker.stop());
    stage.after(() => gate.resolve());
    await worker.start();
    const definition = { name: "flow", steps: { only: { task: "work", input: 1 } } };
    const [job, run] = [
      await client.enqueue(work, 0),
      await client.runs.start({ definition }, null),
    ];
    const ends = Promise.all([job.result(), run.result()]);
    const logs = async () => (await Array.fromAsync(client.logs(job.id))).map((one) => one.message);
    await until(async () => (await logs()).length > 0);
    await timedOut("grpc");

    const numbers = Array.from({ length: 122 }, (_, number) => number);
    for (const number of numbers.slice(2))
      await Promise.all([client.enqueue(work, number), number % 30 === 0 && cut()]);
    gate.resolve();

    assert.deepEqual(await ends, [0, 1]);
    const states = async () =>
      (await direct.listJobs({}, { limit: 200 })).jobs.map((one) => one.state);
    await until(async () => (await states()).every((state) => state === "succeeded"));
    assert.deepEqual(
      ran.toSorted((a, b) => a - b),
      numbers,
    );
    assert.deepEqual(await logs(), ["before", "after"]);
  });
});
