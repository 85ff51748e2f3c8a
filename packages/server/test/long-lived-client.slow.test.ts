import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { describe, it } from "node:test";

import { createClient, createWorker, task } from "@baton/sdk";

import { aServer } from "./cli.ts";
import { suiteCleanup } from "./suite.ts";

const LOOPS = 100;
/** Several times the 1,000 resets that close a connection. BATON_TEST_REQUESTS=50000 makes it a soak test. */
const ROUNDS = Math.ceil(Number(process.env["BATON_TEST_REQUESTS"] ?? 5_000) / LOOPS) * LOOPS;

describe("one connection", () => {
  const cleanup = suiteCleanup();

  it(`carries ${ROUNDS} rounds of enqueue and result`, async (t) => {
    const { address } = await aServer(cleanup);
    let runCount = 0;
    const echo = task({ name: "echo", run: (n: number) => ((runCount += 1), n) });
    const worker = createWorker({ address, tasks: [echo], slots: 100 });
    cleanup.after(() => worker.stop());
    await worker.start();
    const client = createClient({ address });
    cleanup.after(() => client.close());
    const connect = t.mock.method(http2, "connect");

    const loop = async () => {
      for (let n = 0; n < ROUNDS / LOOPS; n += 1)
        assert.equal(await (await client.enqueue(echo, n)).result(), n);
    };
    await Promise.all(Array.from({ length: LOOPS }, loop));

    assert.deepEqual([runCount, connect.mock.callCount()], [ROUNDS, 1]);
  });

  it("survives thousands of cancelled calls, as SDK 0.1.0 makes them", async () => {
    const session = http2.connect(`http://${(await aServer(cleanup)).address}`);
    cleanup.after(() => session.destroy());
    session.on("error", () => undefined);
    const headers = {
      ":method": "POST",
      ":path": "/grpc.health.v1.Health/Watch",
      "content-type": "application/grpc",
    };

    const cancelOne = async () => {
      const call = session.request(headers).end(Buffer.alloc(5));
      await once(call, "response");
      call.close(http2.constants.NGHTTP2_CANCEL);
    };
    for (let n = 0; n < 25; n += 1) await Promise.all(Array.from({ length: 200 }, cancelOne));

    assert.equal(session.closed || session.destroyed, false);
  });
});
