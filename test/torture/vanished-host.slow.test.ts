/** The machine of a server vanishes without a word, and its connections stay open. Calls go on through another server. */
import assert from "node:assert/strict";
import { test } from "node:test";

import { aTcpProxy } from "../../packages/torture/src/tcp-proxy.ts";
import { aClient, aSite } from "../a-site.ts";
import { aStage } from "../stage.ts";

test("a call is answered by another server when the first one has vanished", async (t) => {
  const stage = aStage(t);
  const site = await aSite(stage);
  const proxies = await Promise.all([1, 2].map(() => aTcpProxy(stage, site.server.address)));
  const client = aClient(stage, proxies.map(({ address }) => address).join(","));
  await client.servers();

  // Which one it is connected to is random. The other one is there again at once.
  const ends = proxies.map((proxy) => proxy.silence());
  for (const end of ends) end();
  const servers = await client.servers();

  assert.equal(servers.length, 1);
});
