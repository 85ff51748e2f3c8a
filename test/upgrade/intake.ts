/** Work on its way in: outbox entries, webhooks, debounced jobs and runs, and what plugins add. */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { readJob } from "./jobs.ts";
import { call } from "./native-runs.ts";
import { WAIT } from "./release.ts";
import { ADMIN_KEY, eventually, LATER_MS, type Site, type Work } from "./upgrade.ts";

export async function leaveIntake(site: Site): Promise<readonly Work[]> {
  await site.left("taken", () =>
    site.client.workflows.put({ name: "taken", steps: { only: call("run") } }),
  );
  return Promise.all(
    [leaveOutbox, leaveWebhooks, leaveDebounced, leavePlugin].map((leave) => leave(site)),
  );
}

async function leaveOutbox(site: Site): Promise<Work> {
  const { stage, release, server, client, calls, left } = site;
  const pool = aPool(stage, await site.database("outbox"));
  const outbox = release.sdk.createOutbox(pool);
  await left("outbox", async () => {
    await outbox.install();
    const tx = await pool.connect();
    await tx.query("begin");
    await client.enqueue("step", { of: "outbox", value: "job" }, { tx });
    await client.runs.start("taken", "outbox", { tx });
    await tx.query(`select baton_outbox.enqueue('job', 'step', '{"of":"outbox","value":"sql"}')`);
    await tx.query("commit");
    tx.release();
  });
  return {
    name: "outbox entries",
    read: () => outbox.list(),
    finish: async () => {
      const stop = new AbortController();
      const options = { address: server.address, apiKey: ADMIN_KEY, signal: stop.signal };
      const relay = outbox.relay(options);
      await eventually("an empty outbox", async () => (await outbox.list()).length === 0);
      stop.abort();
      await relay;
      await eventually("the entries' jobs", () => calls("outbox").length >= 3);
      assert.deepEqual(calls("outbox").map(String).sort(), ["job", "run", "sql"]);
      return calls("outbox").map(String).sort();
    },
  };
}

async function leaveWebhooks({ client, server, calls, left }: Site): Promise<Work> {
  const key = "a long random key of the sender";
  const deliver = async (name: string, value: object) => {
    const body = JSON.stringify(value);
    const signature = createHmac("sha256", key).update(body).digest("hex");
    const response = await fetch(`${server.origin}/webhooks/default/${name}`, {
      method: "POST",
      headers: {
        "x-hub-signature-256": `sha256=${signature}`,
        "x-github-event": "push",
        "x-github-delivery": signature,
      },
      body,
    });
    const answer: { outcome: string; jobId: string } = JSON.parse(await response.text());
    assert.ok(response.ok, JSON.stringify(answer));
    return { status: response.status, ...answer };
  };
  const { jobId, runId } = await left("webhooks", async () => {
    await client.secrets.set("sender", key, { tasks: ["webhook:job", "webhook:pay"] });
    const signed = { scheme: "github", secrets: ["sender"] } as const;
    const steps = { paid: { wait: { signal: "paid" } } };
    await client.workflows.put({ name: "unpaid", steps, output: "${paid.output}" });
    await client.webhooks.put({ name: "job", ...signed, task: "step" });
    await client.webhooks.put({
      name: "pay",
      ...signed,
      signal: "paid",
      correlationId: "${body.of}",
    });
    const run = await client.runs.start("unpaid", null, { correlationId: "order" });
    const first = await deliver("job", { of: "webhook", value: 1 });
    await client.job(first.jobId).result(WAIT);
    return { jobId: first.jobId, runId: run.id };
  });
  return {
    name: "webhooks and their deliveries",
    read: () => Promise.all([client.webhooks.list(), readJob(client.job(jobId))]),
    finish: async () => {
      const answers = [
        await deliver("job", { of: "webhook", value: 1 }),
        await deliver("job", { of: "webhook", value: 2 }),
        await deliver("pay", { of: "order" }),
      ];
      await client.job(answers[1]?.jobId ?? "").result(WAIT);
      assert.deepEqual(calls("webhook"), [1, 2]);
      const { state, output } = await client.runs.wait(runId, WAIT);
      assert.equal(state, "succeeded");
      return [answers.map(({ status, outcome }) => [status, outcome]), output];
    },
  };
}

async function leaveDebounced({ client, calls, left }: Site): Promise<Work> {
  const options = (key: string, delayMs: number) => ({ debounce: { key, delayMs } });
  const submit = (key: string, value: number, delayMs: number) =>
    client.enqueue("step", { of: `debounced ${key}`, value }, options(key, delayMs));
  const start = (of: string, delayMs: number) =>
    client.runs.start("taken", of, options("run", delayMs));
  const ids = await left("debounced", async () => {
    await submit("due", 1, LATER_MS);
    return {
      due: (await submit("due", 2, LATER_MS)).id,
      open: (await submit("open", 1, 10 * LATER_MS)).id,
      run: (await start("debounced first", 10 * LATER_MS)).id,
    };
  });
  const [due, open] = [client.job(ids.due), client.job(ids.open)];
  return {
    name: "debounced jobs and runs",
    read: () => Promise.all([readJob(due), readJob(open), client.runs.get(ids.run)]),
    finish: async () => {
      assert.equal((await submit("open", 3, 1)).id, open.id);
      const run = await start("debounced last", 1);
      assert.equal(run.id, ids.run);
      const results = await Promise.all([due, open, run].map((one) => one.result(WAIT)));
      const values = ["due", "open", "first", "last"].map((key) => calls(`debounced ${key}`));
      assert.deepEqual(values, [[2], [3], [], ["run"]]);
      return results;
    },
  };
}

async function leavePlugin({ client, calls, left }: Site): Promise<Work> {
  const { schedules } = client;
  const names = ["custom", "vetoed"];
  await left("plugin", async () => {
    const at = new Date(Date.now() + LATER_MS - 1_000).toISOString();
    for (const name of names) {
      const rule = { custom: { kind: "once", options: { at } }, catchUp: "all" } as const;
      await schedules.put({ name, task: "step", input: { of: name, value: 1 }, ...rule });
    }
    await client.enqueue("step", { of: "dies", value: "fatal" }, { queue: "limited" });
    await eventually("the listener to fail", () => calls("listener").length > 0);
  });
  const ticks = async () =>
    (await Promise.all(names.map((name) => Array.fromAsync(schedules.ticks(name))))).flat();
  return {
    name: "the rules, hooks and listeners of a plugin",
    read: () => Promise.all(names.map((name) => schedules.get(name))),
    finish: async () => {
      const stamped = await (await client.enqueue("step", 7, { tags: ["stamp"] })).result(WAIT);
      await eventually("the ticks", async () => {
        const outcomes = (await ticks()).map(({ outcome }) => outcome);
        return outcomes.join() === "fired,skipped" && calls("custom").length > 0;
      });
      await eventually("the event", () => calls("heard").length > 0);
      const outcome = [stamped, ...["custom", "vetoed", "heard"].map(calls)];
      assert.deepEqual(outcome, [{ value: 7 }, [1], [], ["job_dead"]]);
      return outcome;
    },
  };
}
