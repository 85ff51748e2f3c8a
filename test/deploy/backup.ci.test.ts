/** The commands of docs/postgresql.md, between two clusters of Debian's PostgreSQL with ordinary roles. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, it } from "node:test";

import { createClient, createWorker, OUTBOX_SQL, secret, task } from "@baton/sdk";

import {
  aDebianPostgres,
  lacksDebianPostgres,
  runClient,
} from "../../packages/server/test/debian-postgres.ts";
import { aServer } from "../server-process.ts";
import { aStage, type Stage } from "../stage.ts";
import { documentedBlock } from "./documented.ts";

const charge = task({ name: "charge", run: (input: { key: string }) => input.key.length });
const JOB = { key: secret("payment-key") };

describe("the documented backup", { skip: lacksDebianPostgres() }, () => {
  it("restores results, queued jobs and outbox entries, and secrets only with their key", async (t) => {
    const stage = aStage(t);
    const [old, fresh] = await Promise.all([aDatabase(stage, "old"), aDatabase(stage, "fresh")]);
    const shell = (command: string): unknown =>
      execFileSync("sh", ["-ec", documentedBlock("postgresql.md", command)], {
        cwd: old.directory,
        env: { PATH: process.env["PATH"], DATABASE_URL: old.url, NEW_DATABASE_URL: fresh.url },
      });
    const before = await anInstallation(stage, old.url, "a");
    await before.client.secrets.set("payment-key", "0123456789", { tasks: [] });
    const finished = await before.client.enqueue(charge, JOB);
    await finished.result();
    const queued = await before.client.enqueue(charge, JOB, { queue: "later" });
    // The command also works before there is an outbox.
    shell("pg_dump");
    await runClient("psql", [old.url, "-c", OUTBOX_SQL]);
    const entryId = await runClient("psql", [
      old.url,
      "-Atc",
      `select baton_outbox.enqueue('job', 'charge', '{"key":"abc"}'::text, '{"queue":"later"}')`,
    ]);

    shell("pg_dump");
    await before.stop();
    shell("pg_restore");

    const keyless = await anInstallation(stage, fresh.url, "b");
    const refused = await keyless.client.enqueue(charge, JOB, { maxAttempts: 1 });
    await assert.rejects(refused.result(), /decrypt/);
    await keyless.stop();
    const { client } = await anInstallation(stage, fresh.url, "a", "later");
    assert.equal(await client.job(finished.id).result(), 10);
    assert.equal(await client.job(queued.id).result(), 10);
    assert.equal(await client.job(entryId).result(), 3);
  });
});

async function aDatabase(stage: Stage, owner: string): Promise<{ url: string; directory: string }> {
  const { url, port, directory } = await aDebianPostgres(stage);
  const statements = [`create role ${owner} login`, `create database baton owner ${owner}`];
  await runClient("psql", [url, ...statements.map((statement) => `--command=${statement}`)]);
  return { url: `postgres://${owner}@127.0.0.1:${port}/baton`, directory };
}

/** A server, a worker and a client. @param keyDigit all digits of the secrets key */
async function anInstallation(stage: Stage, url: string, keyDigit: string, queue = "default") {
  const environment = {
    BATON_SECRETS_KEY: keyDigit.repeat(64),
    BATON_OUTBOX: queue === "later" ? "on" : "off",
  };
  const server = await aServer(stage, url, { environment });
  const worker = createWorker({ address: server.address, tasks: [charge], queues: [queue] });
  stage.after(() => worker.stop());
  await worker.start();
  const client = createClient({ address: server.address });
  stage.after(() => client.close());
  return { client, stop: () => worker.drain().then(() => server.stop()) };
}
