import assert from "node:assert/strict";
import { it } from "node:test";

import { OUTBOX_SQL } from "@baton/sdk";

import { testCleanup } from "../suite.ts";
import { anOutbox, logger } from "./an-outbox.ts";

it("lets a relay warn once about an outbox from before 0.6, until it is installed again", async (t) => {
  const { pool, outbox, isDrained, relayUntil } = await anOutbox(testCleanup(t));
  const warningsOfRelay = async () => {
    const warnings: string[] = [];
    await pool.query("select baton_outbox.enqueue('job', 'plain', 1)");
    await relayUntil(isDrained, {
      logger: { ...logger, warn: (message: string) => void warnings.push(message) },
    });
    return warnings.filter((message) => message.includes("baton outbox install"));
  };
  await pool.query(OUTBOX_SQL.replaceAll("fillSecrets", "unknown"));
  assert.equal((await warningsOfRelay()).length, 1);

  await outbox.install();

  assert.deepEqual(await warningsOfRelay(), []);
});
