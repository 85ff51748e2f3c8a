import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient } from "@baton/sdk";

import { aServer } from "../cli.ts";
import { testCleanup } from "../suite.ts";

const fileOf = (name: string) => ({
  channels: [{ name, kind: "email", host: "mail.example.com", from: "a@b.c", to: ["d@e.f"] }],
  rules: [{ name, events: ["job_dead"], channels: [name] }],
});

it("deletes the channels and rules of another file only with prune", async (t) => {
  const cleanup = testCleanup(t);
  const client = createClient({ address: (await aServer(cleanup)).address });
  cleanup.after(() => client.close());
  const apply = async (name: string, prune?: boolean) => {
    const { channels, rules } = await client.channels.apply(fileOf(name), { prune });
    return [...channels, ...rules].map((one) => one.name).toSorted();
  };

  await apply("billing");

  assert.deepEqual(await apply("search"), ["billing", "billing", "search", "search"]);
  assert.deepEqual(await apply("search", true), ["search", "search"]);
});
