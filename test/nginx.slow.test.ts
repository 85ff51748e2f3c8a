/** Workers behind Debian's nginx. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { createWorker, task } from "@baton/sdk";

import { freePorts } from "../packages/server/src/local-cluster/free-ports.ts";
import { aNginx, documentedBlocks, lacksNginx } from "./a-nginx.ts";
import { aSite } from "./a-site.ts";
import { aStage } from "./stage.ts";

const WAIT = { timeoutMs: 120_000 };
/** The largest result that a server accepts: with its message it is above nginx's default limit of 1 MiB. */
const LARGEST = 1024 * 1024 - 2;
const DEFAULTS = "server { listen 9000 http2; location / { grpc_pass grpc://baton-1:9000; } }";

const large = task({ name: "large", run: (bytes: number) => "x".repeat(bytes) });

/** A server, nginx with this part of its `http` block, and a worker behind it. */
async function behindNginx(t: TestContext, block: string) {
  const stage = aStage(t);
  const { client, address } = await aSite(stage, { BATON_ALLOW_UNAUTHENTICATED: "true" });
  const proxy = `127.0.0.1:${(await freePorts(1)).join()}`;
  const local = block
    .replace("listen 9000", `listen ${proxy}`)
    .replaceAll(/baton-\d:9000/g, address);
  await aNginx(stage, local);
  const log: string[] = [];
  const write = (message: string): void => void log.push(message);
  const logger = { debug: write, info: write, warn: write, error: write };
  const worker = createWorker({ address: proxy, tasks: [large], logger });
  stage.after(() => worker.stop());
  await worker.start();
  const run = async (sizes: readonly number[]) => {
    const jobs = await Promise.all(sizes.map((bytes) => client.enqueue(large, bytes)));
    await Promise.allSettled(jobs.map((job) => job.result(WAIT)));
    const ended = await Promise.all(jobs.map((job) => job.get()));
    return ended.map(({ state, attempt, error }) => [state, attempt, error?.code]);
  };
  return { run, log };
}

describe("a worker behind nginx", { skip: lacksNginx() }, () => {
  const sizes = [LARGEST, ...Array.from({ length: 20 }, () => 200_000)];
  const succeeded = ["succeeded", 1, undefined];

  it("with default settings delivers the results that fit, and fails the one that cannot", async (t) => {
    const { run, log } = await behindNginx(t, DEFAULTS);

    const ends = await run(sizes);

    const undelivered = ["dead", 1, "result_undeliverable"];
    assert.deepEqual(ends, [undelivered, ...sizes.slice(1).map(() => succeeded)]);
    assert.ok(log.some((line) => line.includes("client_max_body_size")));
  });

  it("with the documented settings delivers all results on one connection", async (t) => {
    const [block = ""] = await documentedBlocks();
    const { run, log } = await behindNginx(t, block);

    const ends = await run(sizes);

    assert.deepEqual(
      ends,
      sizes.map(() => succeeded),
    );
    assert.equal(log.filter((line) => line === "connected").length, 1);
  });
});
