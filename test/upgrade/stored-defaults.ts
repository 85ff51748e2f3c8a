/** What release 0.5 has stored under defaults and checks that new work does not get. Each keeps its meaning. */
import assert from "node:assert/strict";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { leftJob } from "./jobs.ts";
import { WAIT } from "./release.ts";
import { ADMIN_KEY, eventually, LATER_MS, type Site, type Work } from "./upgrade.ts";

const SECRET = "${secret.stored}";

export async function leaveStoredDefaults(site: Site): Promise<readonly Work[]> {
  await site.left("stored secret", () => site.client.secrets.set("stored", "kept secret"));
  return Promise.all(
    [leaveJob, leaveSubscriptions, leaveSchedule, leaveGraph, leaveEntries].map((leave) =>
      leave(site),
    ),
  );
}

async function leaveJob(site: Site): Promise<Work> {
  const { client } = site;
  const job = await leftJob(site, "holder", async () => {
    for (const name of ["holder", "rival"]) await client.tasks.put({ name });
    return client.enqueue("holder", null, { uniqueKey: "held" });
  });
  return {
    name: "the attempts of a job, and the scope of its key",
    read: async () => (await job.get()).maxAttempts,
    finish: async () => {
      assert.equal((await client.getJob(job.id)).maxAttempts, 3);
      const rival = await client.enqueue("rival", null, {
        uniqueKey: "held",
        uniqueScope: "namespace",
      });
      assert.equal(rival.id, job.id);
    },
  };
}

async function leaveSubscriptions({ client, left }: Site): Promise<Work> {
  const tasks = ["subscriber-a", "subscriber-b"];
  await left("subscriptions", async () => {
    for (const task of tasks) {
      await client.tasks.put({ name: task });
      await client.appEvents.subscribe({ event: "stored", task, uniqueKey: "shared" });
    }
  });
  return {
    name: "subscriptions whose tasks share a unique key",
    read: () => client.appEvents.subscriptions(),
    finish: async () => {
      await client.emit("stored", null);
      const pages = await Promise.all(tasks.map((task) => client.listJobs({ task })));
      assert.equal(pages.flatMap(({ jobs }) => jobs).length, 1);
    },
  };
}

async function leaveSchedule({ client, calls, left }: Site): Promise<Work> {
  const [name, input] = ["stored-schedule", { of: "stored-schedule", value: SECRET }];
  await left(name, async () => {
    await client.schedules.put({ name, task: "step", input, cron: "0 9 29 2 *", timeZone: "PST" });
    const at = new Date(Date.now() + LATER_MS - 1_000).toISOString();
    await client.schedules.put({ name: "stored-tick", task: "step", input, at, catchUp: "all" });
  });
  return {
    name: "schedules with a secret, and with an abbreviation as their zone",
    read: async () => ({ ...(await client.schedules.get(name)), warnings: [] }),
    finish: async () => {
      await client.schedules.run(name);
      await eventually("both jobs", () => calls(name).length === 2);
      assert.deepEqual(calls(name), ["kept secret", "kept secret"]);
    },
  };
}

async function leaveGraph({ client: { workflows, runs }, left }: Site): Promise<Work> {
  const steps = {
    go: { wait: { signal: "go" } },
    local: { needs: "go", wait: { until: "2020-01-01T09:00:00" } },
  };
  const definition = { name: "local-time", steps, output: "done" };
  const begun = await left(definition.name, async () => {
    await workflows.put(definition);
    return (await runs.start(definition.name)).id;
  });
  return {
    name: "a graph that waits for a time without an offset",
    read: () => workflows.get(definition.name),
    finish: async () => {
      // As a worker does when it connects.
      await workflows.put(definition);
      await assert.rejects(workflows.put({ ...definition, name: "new" }), /with an offset/);
      for (const id of [begun, (await runs.start(definition.name)).id]) {
        await runs.signal(id, { name: "go" });
        assert.equal((await runs.wait(id, WAIT)).output, "done");
      }
    },
  };
}

async function leaveEntries(site: Site): Promise<Work> {
  const { stage, release, server, client, calls, left } = site;
  const pool = aPool(stage, await site.database("stored outbox"));
  const outbox = release.sdk.createOutbox(pool);
  const tasks = ["entry-a", "entry-b"];
  const write = (task: string, input: unknown, options: object) =>
    pool.query("select baton_outbox.enqueue('job', $1, $2::text, $3)", [
      task,
      JSON.stringify(input),
      options,
    ]);
  await left("stored entries", async () => {
    await outbox.install();
    for (const task of tasks) {
      await client.tasks.put({ name: task });
      await write(task, null, { uniqueKey: "entry" });
    }
    await write("step", { of: "stored-entry", value: SECRET }, {});
  });
  return {
    name: "outbox entries with a secret, and with a key that their tasks share",
    read: () => outbox.list(),
    finish: async () => {
      await outbox.install();
      const stop = new AbortController();
      const relay = outbox.relay({
        address: server.address,
        apiKey: ADMIN_KEY,
        signal: stop.signal,
      });
      await eventually("an empty outbox", async () => (await outbox.list()).length === 0);
      stop.abort();
      await relay;
      await eventually("the entry's job", () => calls("stored-entry").length > 0);
      assert.deepEqual(calls("stored-entry"), ["kept secret"]);
      const pages = await Promise.all(tasks.map((task) => client.listJobs({ task })));
      assert.equal(pages.flatMap(({ jobs }) => jobs).length, 1);
    },
  };
}
