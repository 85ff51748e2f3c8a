/** What an erasure does where a customer's data lies beside that of others, or is still needed by a person. */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { before, describe, it } from "node:test";

import { task, type BulkChanges } from "@baton/sdk";

import { openDatabase, type Database } from "../../src/db/db.ts";
import { undeliveredKeep } from "../../src/engine/background/store/undelivered.ts";
import { runInProcess } from "../cli-in-process.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { tablesWith } from "./a-customer.ts";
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

  it("reports a late webhook signal of an erased run until it is dismissed", async () => {
    const { client } = baton;
    const key = "a long random key";
    await client.workflows.put({ name: "order", steps: { only: { pass: 1 } } });
    await client.secrets.set("paid-key", key, { tasks: ["webhook:paid"] });
    await client.webhooks.put({
      name: "paid",
      scheme: "github",
      secrets: ["paid-key"],
      signal: "paid",
      runId: "${body.run}",
    });
    const run = await client.runs.start("order", null, { tags: ["buyer:late"] });
    await run.result();
    const body = JSON.stringify({ run: run.id, payer: "late-marker" });
    const signature = `sha256=${createHmac("sha256", key).update(body).digest("hex")}`;
    await fetch(`${baton.url}/webhooks/default/paid`, {
      method: "POST",
      body,
      headers: { "x-hub-signature-256": signature, "x-github-delivery": "1" },
    });

    const first = await erase("buyer:late");
    const second = await erase("buyer:late", { cancelUnfinished: true });
    await client.dismissRisk("undelivered", { name: second.skipped[0]?.jobId ?? assert.fail() });
    const third = await erase("buyer:late");

    const kept = ["undelivered unresolved"];
    assert.deepEqual(
      [first.changedIds, [first, second, third].map(keptBy)],
      [[run.id], [kept, kept, []]],
    );
    assert.deepEqual(await tablesWith(baton.pool, "late-marker"), []);
  });

  it("keeps a run while the list of risks has its unread messages", async () => {
    const { client } = baton;
    await client.workflows.put({ name: "deaf", steps: { only: { wait: { signal: "go" } } } });
    const run = await client.runs.start("deaf", null, { tags: ["buyer:unread"] });
    await client.runs.send(run.id, { name: "paid", payload: "unread-marker" });
    await client.runs.signal(run.id, { name: "go" });
    await run.result();

    const dryRun = await erase("buyer:unread", { isDryRun: true });
    const first = await erase("buyer:unread", { cancelUnfinished: true });
    await client.dismissRisk("messages_unread", { name: run.id });
    const second = await erase("buyer:unread");

    const kept = ["run unresolved"];
    assert.deepEqual([dryRun, first, second].map(keptBy), [kept, kept, []]);
    assert.deepEqual(await tablesWith(baton.pool, "unread-marker"), []);
  });

  it("reports the jobs that have the log lines of a batch with a child run's step", async () => {
    const { client } = baton;
    const mail = task({
      name: "mail",
      batch: { size: 2, wait: "1h" },
      run: (items, ctx) => {
        ctx.log.info("Both customers");
        for (const item of items) item.succeed(null);
      },
    });
    await baton.worker({ tasks: [mail] });
    await client.workflows.put({ name: "inner", steps: { only: { task: "mail" } } });
    await client.workflows.put({ name: "outer", steps: { only: { workflow: "inner" } } });
    const mate = await client.enqueue(mail, 1);
    const run = await client.runs.start("outer", null, { tags: ["buyer:step"] });
    await run.result();
    await until(async () => (await Array.fromAsync(mate.logs())).length > 0);

    const reports = [await erase("buyer:step"), await erase("buyer:step")];

    const kept = [[mate.id, "shared"]];
    assert.deepEqual(
      reports.map(({ skipped }) => skipped.map(({ jobId, reason }) => [jobId, reason])),
      [kept, kept],
    );
    assert.deepEqual(reports[0]?.changedIds, [run.id]);
  });

  it("reports the jobs that have the error of a batch with the customer's job", async () => {
    const { client } = baton;
    const picky = task({
      name: "picky",
      batch: { size: 2, wait: "1h" },
      run: (items) => {
        if (items.length > 1) throw new Error("Cannot mail both customers.");
        for (const item of items) item.succeed(null);
      },
    });
    await baton.worker({ tasks: [picky] });
    const [mate, own] = await Promise.all([
      client.enqueue(picky, 1),
      client.enqueue(picky, 2, { tags: ["buyer:error"] }),
    ]);
    await Promise.all([mate.result(), own.result()]);

    const { changedIds, skipped } = await erase("buyer:error");

    assert.deepEqual(
      [changedIds, skipped.map(({ jobId, reason }) => [jobId, reason])],
      [[own.id], [[mate.id, "shared"]]],
    );
  });

  it("neither cancels nor deletes a run with a step of another customer", async () => {
    const { client } = baton;
    const served = await baton.aTask();
    await baton.worker({ tasks: [served] });
    await client.workflows.put({
      name: "payout",
      steps: {
        pay: { task: served.name, tags: ["buyer:payee"] },
        last: { wait: { signal: "go" }, needs: ["pay"] },
      },
    });
    const run = await client.runs.start("payout", null, { tags: ["buyer:payer"] });
    await until(async () => (await client.listJobs({ tag: "buyer:payee" })).jobs.length === 1);

    const whileLive = await erase("buyer:payer", { cancelUnfinished: true });
    await client.runs.signal(run.id, { name: "go" });
    await run.result();
    const afterwards = await erase("buyer:payer");

    assert.deepEqual([whileLive, afterwards].map(keptBy), [["run shared"], ["run shared"]]);
    assert.equal((await client.listJobs({ tag: "buyer:payee" })).jobs.length, 1);
  });

  it("does not look complete in the CLI after kept work, a second tag or an unknown tag", async () => {
    const cli = (...args: string[]) =>
      runInProcess(["erase", "--yes", ...args], { env: { BATON_ADDRESS: baton.address } });
    const { id } = await baton.client.enqueue(await baton.aTask(), null, { tags: ["buyer:cli"] });

    const kept = await cli("--tag", "buyer:cli");
    const two = await cli("--tag", "buyer:cli", "--tag", "buyer:none");
    const unknown = await cli("--tag", "buyer:none");

    assert.deepEqual([kept.exitCode, two.exitCode, unknown.exitCode], [1, 2, 0]);
    assert.match(kept.stdout, new RegExp(`job ${id}: unfinished`));
    assert.match(unknown.stderr, /Nothing has this tag/);
  });
});
