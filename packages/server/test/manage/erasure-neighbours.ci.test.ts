/** What an erasure does where a customer's data lies beside that of others, or is still needed by a person. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { BulkChanges } from "@baton/sdk";

import { openDatabase, type Database } from "../../src/db/db.ts";
import { undeliveredKeep } from "../../src/engine/background/store/undelivered.ts";
import { suiteCleanup } from "../suite.ts";
import { aManagedServer, type ManagedServer } from "./a-managed-server.ts";

describe("an erasure beside other work", () => {
  const cleanup = suiteCleanup();
  let baton: ManagedServer;
  let db: Database;
  before(async () => {
    baton = await aManagedServer(cleanup, { BATON_SECRETS_KEY: "ab".repeat(32) });
    db = openDatabase({
      connection: baton.connection,
      connectionsMax: 2,
      applicationName: "test",
      onError: () => undefined,
    });
    cleanup.after(() => db.close());
  });

  const erase = async (...given: Parameters<BulkChanges["erase"]>) =>
    baton.client.bulkChanges.wait((await baton.client.bulkChanges.erase(...given)).id);
  const keptBy = ({ skipped }: Awaited<ReturnType<typeof erase>>) =>
    skipped.map(({ kind = "job", reason }) => `${kind} ${reason}`);
  const undeliveredOf = async (loop: string) => {
    const query = "select item from baton.undelivered where loop = $1 order by number";
    return (await baton.pool.query<{ item: string }>(query, [loop])).rows.map(({ item }) => item);
  };

  it("deletes only the undelivered messages that belong to the tag alone", async () => {
    const messages = {
      own: { tags: ["buyer:42", "region:eu"], input: { about: "buyer:42" } },
      both: { tags: ["buyer:42", "buyer:420"] },
      transfer: { tags: ["buyer:42"], input: { to: "buyer:43" } },
      quoting: { input: { referrer: "buyer:42" } },
      nested: { input: JSON.stringify({ referrer: "buyer:42" }) },
      longer: { tags: ["buyer:420"] },
    };
    // These items need a broker, so the test writes them.
    for (const [item, message] of Object.entries(messages)) {
      const content = { base64: btoa(JSON.stringify(message)) };
      await undeliveredKeep(db, {
        loop: "kafka",
        item,
        of: { name: "default" },
        error: "refused",
        content,
      });
    }

    const reports = [await erase("buyer:42"), await erase("buyer:42", { cancelUnfinished: true })];

    const shared = Array.from({ length: 4 }, () => "undelivered shared");
    assert.deepEqual(reports.map(keptBy), [["undelivered unfinished", ...shared], shared]);
    assert.deepEqual(await undeliveredOf("kafka"), [
      "both",
      "transfer",
      "quoting",
      "nested",
      "longer",
    ]);
  });

  it("keeps an undelivered notification about the jobs of several customers", async () => {
    const served = await baton.aTask();
    await baton.worker({ tasks: [served] });
    const job = await baton.client.enqueue(served, null, { tags: ["buyer:grouped"] });
    await job.result();
    const content = {
      kind: "addition",
      addition: { count: 2, ids: [job.id, crypto.randomUUID()] },
    };
    await undeliveredKeep(db, {
      loop: "groups",
      item: "both",
      of: { name: "default" },
      error: "refused",
      content,
    });

    const { changedIds } = await erase("buyer:grouped", { cancelUnfinished: true });

    assert.deepEqual([changedIds, await undeliveredOf("groups")], [[job.id], ["both"]]);
  });
});
