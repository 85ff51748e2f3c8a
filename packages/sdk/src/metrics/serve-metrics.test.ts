import assert from "node:assert/strict";
import { request, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";

import { serveMetrics, type ServeMetricsOptions } from "./serve-metrics.ts";

describe("serveMetrics", () => {
  it("answers GET /metrics and nothing else", async (t) => {
    const port = await served(t, {});

    assert.deepEqual(await get(port, "/metrics"), [200, "up 1\n"]);
    assert.equal((await get(port, "/"))[0], 404);
  });

  it("answers GET /ready if it is told when it is ready", async (t) => {
    const ports = await Promise.all(
      [() => true, () => false, undefined].map((isReady) => served(t, { isReady })),
    );

    const statuses = await Promise.all(ports.map(async (port) => (await get(port, "/ready"))[0]));

    assert.deepEqual(statuses, [200, 503, 404]);
  });

  it("refuses web pages that reach it by another name", async (t) => {
    const port = await served(t, {});

    assert.equal((await get(port, "/metrics", "evil.example:9090"))[0], 403);
  });

  it("takes another port only when it may", async (t) => {
    const port = await served(t, {});

    assert.notEqual(await served(t, { port, isPortOptional: true }), port);
    await assert.rejects(served(t, { port }), { code: "EADDRINUSE" });
  });

  it("answers 500 when the metrics cannot be collected", async (t) => {
    const errors: unknown[] = [];
    const broken = new Error("broken");
    const port = await served(t, {
      collect: () => Promise.reject(broken),
      onError: (error) => errors.push(error),
    });

    assert.equal((await get(port, "/metrics"))[0], 500);
    assert.deepEqual(errors, [broken]);
  });
});

async function served(t: TestContext, different: Partial<ServeMetricsOptions>): Promise<number> {
  const server = await serveMetrics({ port: 0, collect: () => "up 1\n", ...different });
  t.after(() => server.close());
  return server.port;
}

async function get(port: number, path: string, host?: string): Promise<[number, string]> {
  const headers = host === undefined ? {} : { host };
  const sent = request({ host: "127.0.0.1", port, path, headers, agent: false }).end();
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    sent.once("response", resolve).once("error", reject);
  });
  return [response.statusCode ?? 0, await text(response)];
}
