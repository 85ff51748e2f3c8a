import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { FakeServer, Mailbox } from "../../../test/fake-server.ts";
import { ManualClock } from "../../../test/manual-clock.ts";
import { resolveConnection } from "../../transport/connection.ts";
import { Renewer } from "./renewer.ts";

const LEASE_MS = 8_000;

async function aRenewer(t: TestContext) {
  const calls = new Mailbox<{ readonly peer: string; readonly answer: () => void }>();
  const grantedUntil = new Mailbox<number>();
  const { address } = await FakeServer.start(t, {
    workers: {
      renewLease: (call, respond) =>
        calls.put({
          peer: call.getPeer(),
          answer: () => respond(null, { leaseMs: LEASE_MS, hasOtherServers: true }),
        }),
    },
  });
  const clock = new ManualClock();
  const renewer = new Renewer({
    clock,
    random: () => 0,
    connection: () => resolveConnection({ address }),
    sharingKey: () => address,
    avoidedServer: () => undefined,
    request: () => ({ workerId: "worker", leaseMs: LEASE_MS }),
    onAnswer: (sentAt, leaseMs) => grantedUntil.put(sentAt + leaseMs),
  });
  t.after(() => renewer.stop());
  renewer.start();
  clock.advance(0);
  return { clock, calls, grantedUntil, first: await calls.take() };
}

describe("renewals outside the stream", () => {
  it("count the lease from the request, and keep the connection that has renewed it", async (t) => {
    const { clock, calls, grantedUntil, first } = await aRenewer(t);
    const sentAt = clock.now();
    clock.advance(100);

    first.answer();

    assert.equal(await grantedUntil.take(), sentAt + LEASE_MS);
    clock.advance(LEASE_MS / 4);
    assert.equal((await calls.take()).peer, first.peer);
  });

  it("ask again on a new connection while a call gets no answer", async (t) => {
    const { clock, calls, first } = await aRenewer(t);

    clock.advance(400);

    assert.notEqual((await calls.take()).peer, first.peer);
  });
});
