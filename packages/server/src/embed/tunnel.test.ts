import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import { aborted } from "node:util";

import { connectPrivately, listenPrivately, type Platform } from "@baton/sdk/internal";

import { PLATFORMS } from "../../test/platforms.ts";
import { socketsIn } from "./protocol.ts";
import { acceptGuests, forwardTo, makeKeyPair } from "./tunnel.ts";

const ANSWER = "x".repeat(1_000_000);

async function anEnd(t: TestContext, platform: Platform) {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-"));
  const stop = new AbortController();
  t.after(() => stop.abort());
  t.after(() => rm(directory, { recursive: true }));
  return {
    keys: makeKeyPair(),
    sockets: socketsIn(directory, platform),
    signal: stop.signal,
    stop,
  };
}

async function aTunnel(t: TestContext, platform: Platform) {
  const [server, guest] = [await anEnd(t, platform), await anEnd(t, platform)];
  const api = createServer((socket) => socket.end(ANSWER));
  await listenPrivately(api, server.sockets.http, server.signal);
  const host = "127.0.0.1";
  const port = await acceptGuests(server, { host, port: 0 }, async (key) =>
    key === guest.keys.publicKey
      ? async (name) => connectPrivately(server.sockets[name])
      : undefined,
  );
  return { server, guest, peer: { host, port, publicKey: server.keys.publicKey } };
}

for (const [name, platform] of PLATFORMS)
  describe(`the tunnel between replicas, as on ${name}`, () => {
    it("forwards a whole response, and closes the guest's sockets when the server ends", async (t) => {
      const { server, guest, peer } = await aTunnel(t, platform);
      const lost = await forwardTo(peer, guest);

      assert.equal(await text(connectPrivately(guest.sockets.http)), ANSWER);
      server.stop.abort();
      await aborted(lost, t);
      await assert.rejects(text(connectPrivately(guest.sockets.http)), {
        code: /ENOENT|ECONNREFUSED/,
      });
    });

    it("needs a ticket, the ticket's private key, and the listed server", async (t) => {
      const { guest, peer } = await aTunnel(t, platform);
      const other = makeKeyPair();

      for (const publicKey of [other.publicKey, guest.keys.publicKey, "malformed"])
        await assert.rejects(forwardTo(peer, { ...guest, keys: { ...other, publicKey } }));
      await assert.rejects(forwardTo({ ...peer, publicKey: other.publicKey }, guest));
    });
  });
