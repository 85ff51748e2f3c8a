import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { describe, it } from "node:test";

import { aWireJob, FakeServer, fault, jobId, status } from "../../test/fake-server.ts";
import { createClient } from "../create-client.ts";
import { inRandomOrder } from "./several-servers.ts";

const CALL_MS = 5_000;
/** Each second. Without a bound there are hundreds. */
const CONNECTIONS_MAX = 12;

describe("a client with the addresses of several servers", () => {
  it("moves on from a server that has no database", async (t) => {
    const unavailable = fault(status.UNAVAILABLE, { code: "unavailable", message: "no database" });
    // The order is random, so the server that is asked first plays the broken one.
    let broken: string | undefined;
    const servers = await Promise.all(
      ["a", "b"].map((name) =>
        FakeServer.start(t, {
          jobs: {
            get: (_, callback) => {
              broken ??= name;
              if (broken === name) callback(unavailable);
              else callback(null, aWireJob({ state: "running" }));
            },
          },
        }),
      ),
    );
    const client = createClient({ address: servers.map(({ address }) => address).join(",") });
    t.after(() => client.close());

    const job = await client.getJob(jobId(1));

    assert.equal(job.state, "running");
  });

  it("connects at a bounded rate while none of them answers", async (t) => {
    let connectionCount = 0;
    const addresses = await Promise.all(
      [1, 2].map(async () => {
        const server = net.createServer((socket) => {
          connectionCount += 1;
          socket.on("error", () => undefined);
          socket.destroy();
        });
        t.after(() => server.close());
        await once(server.listen(0, "127.0.0.1"), "listening");
        const address = server.address();
        assert.ok(typeof address === "object" && address !== null);
        return `127.0.0.1:${address.port}`;
      }),
    );
    const client = createClient({ address: addresses.join(","), timeoutMs: CALL_MS });
    t.after(() => client.close());

    await assert.rejects(client.servers());

    const most = (CONNECTIONS_MAX * CALL_MS) / 1_000;
    assert.ok(connectionCount > 0 && connectionCount <= most, `${connectionCount} connections`);
  });
});

describe("inRandomOrder", () => {
  for (const [host, peer] of [
    ["192.0.2.1", "192.0.2.1:9000"],
    ["2001:db8::1", "[2001:db8::1]:9000"],
  ] as const) {
    it(`puts the server last that has sent the worker away: ${peer}`, () => {
      const left = { addresses: [{ host, port: 9000 }] };
      const other = { addresses: [{ host, port: 9002 }] };

      const orders = Array.from({ length: 50 }, () => inRandomOrder([left, other], peer));

      assert.ok(orders.every((order) => order.at(-1) === left));
    });
  }
});
