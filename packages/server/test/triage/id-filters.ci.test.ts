import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";

import { TestedBaton } from "../functions/a-baton.ts";

describe("a filter with both a list of ids and a prefix", () => {
  const baton = new TestedBaton();

  it("cancels only the listed jobs that have the prefix", async () => {
    const { client } = baton;
    await baton.worker({ tasks: [task({ name: "pay", run: () => undefined })] });
    const later = { delayMs: 3_600_000 };
    const listed = await client.enqueue("pay", null, later);
    const other = await client.enqueue("pay", null, later);

    const response = await fetch(`http://127.0.0.1:${baton.server.httpPort}/api/v1/jobs/cancel`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ filter: { jobIds: [listed.id], idPrefix: other.id } }),
    });

    assert.equal(response.status, 200);
    const jobs = await Promise.all([listed.get(), other.get()]);
    assert.deepEqual(
      jobs.map(({ state }) => state),
      ["scheduled", "scheduled"],
    );
  });
});
