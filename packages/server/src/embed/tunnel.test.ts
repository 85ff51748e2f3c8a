import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import { aborted } from "node:util";

import { socketsIn } from "./protocol.ts";
import { acceptGuests, forwardTo, makeKeyPair } from "./tunnel.ts";

const ANSWER = "x".repeat(1_000_000);

async function anEnd(t: TestContext) {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-"));
  const stop = new AbortController();
  t.after(() => stop.abort());
  t.after(() => rm(directory, { recursive: true }));
  return { keys: makeKeyPair(), sockets: socketsIn(directory), signal: stop.signal, stop };
}

async function aTunnel(t: TestContext) {
  const [server, guest] = [await anEnd(t), await anEnd(t)];
  const api = createServer((socket) => socket.end(ANSWER));
  await once(api.listen({ path: server.sockets.http, signal: server.signal }), "listening");
  const host = "127.0.0.1";
  const port = await acceptGuests(
    server,
    { host, port: 0 },
    async (key) => key === guest.keys.publicKey,
  );
  return { server, guest, peer: { host, port, publicKey: server.keys.publicKey } };
}

describe("the tunnel between replicas", () => {
  it("forwards a whole response, and closes the guest's sockets when the server ends", async (t) => {
    const { server, guest, peer } = await aTunnel(t);
    const lost = await forwardTo(peer, guest);

    assert.equal(await text(connect(guest.sockets.http)), ANSWER);
    server.stop.abort();
    await aborted(lost, t);
    await assert.rejects(text(connect(guest.sockets.http)), { code: "ENOENT" });
  });

  it("needs a ticket, the ticket's private key, and the listed server", async (t) => {
    const { guest, peer } = await aTunnel(t);
    const other = makeKeyPair();

    for (const publicKey of [other.publicKey, guest.keys.publicKey, "malformed"])
      await assert.rejects(forwardTo(peer, { ...guest, keys: { ...other, publicKey } }));
    await assert.rejects(forwardTo({ ...peer, publicKey: other.publicKey }, guest));
  });
});
