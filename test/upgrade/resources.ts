/** Schedules, limits, secrets, keys and channels. */
import assert from "node:assert/strict";

import { leftJob, readJob } from "./jobs.ts";
import { WAIT } from "./release.ts";
import { eventually, LATER_MS, secretIn, type Site, type Work } from "./upgrade.ts";

export function leaveResources(site: Site): Promise<readonly Work[]> {
  return Promise.all(
    [leaveSchedules, leaveLimit, leaveSecret, leaveKeys].map((leave) => leave(site)),
  );
}

async function leaveSchedules({ client, calls, baton, left }: Site): Promise<Work> {
  const { schedules, calendars } = client;
  const { at, jobId } = await left("schedules", async () => {
    const times = [2_000, 1_000].map((earlierMs) =>
      new Date(Date.now() + LATER_MS - earlierMs).toISOString(),
    );
    const input = { of: "ticks", value: "${tick.nominalTime}" };
    await schedules.put({
      name: "due",
      task: "step",
      input,
      at: times,
      catchUp: "all",
      overlap: "buffer_all",
    });
    await calendars.put({ name: "holidays", yearlyDates: ["12-25"] });
    await schedules.put({
      ...{ name: "paused", task: "step", input: { of: "by hand", value: "halt" } },
      ...{ cron: "0 9 29 2 *", timeZone: "Europe/Lisbon", calendars: { leaveOut: ["holidays"] } },
    });
    const running = await schedules.run("paused");
    await schedules.pause("paused", { reason: "upgrade" });
    await eventually("the job of a schedule", () => calls("by hand").length > 0);
    return { at: times, jobId: running.id };
  });
  // stored-defaults.ts reads its schedule itself, without a warning whose words have changed.
  const list = async () =>
    (await Array.fromAsync(schedules.list())).filter(({ name }) => name !== "stored-schedule");
  const ticks = (name: string) => Array.fromAsync(schedules.ticks(name));
  return {
    name: "schedules and calendars",
    read: () => Promise.all([list(), calendars.list(), ticks("paused")]),
    finish: async () => {
      await client.job(jobId).result(WAIT);
      await baton("schedules", "resume", "paused");
      await eventually("both ticks", () => calls("ticks").length >= at.length);
      assert.deepEqual(calls("ticks"), at);
      assert.deepEqual(
        (await ticks("paused")).map(({ jobState }) => jobState),
        ["succeeded"],
      );
    },
  };
}

async function leaveLimit({ client, calls, left }: Site): Promise<Work> {
  const submit = (value: string) =>
    client.enqueue("step", { of: "limited", value }, { queue: "limited" });
  const ids = await left("limit", async () => {
    await client.limits.set({ name: "one", queue: "limited", key: "${input.of}", count: 1 });
    const first = await submit("halt");
    await eventually("the holder of the permit", () => calls("limited").length > 0);
    const second = await submit("waits");
    await eventually("a waiting job", async () => (await second.get()).state === "waiting");
    return { holder: first.id, waiting: second.id };
  });
  const [holder, waiting] = [client.job(ids.holder), client.job(ids.waiting)];
  return {
    name: "a limit with a waiting job",
    read: () => Promise.all([client.limits.list(), readJob(holder), readJob(waiting)]),
    finish: async () => {
      assert.deepEqual(await waiting.result(WAIT), { value: "waits" });
      await (await submit("new")).result(WAIT);
      assert.deepEqual(calls("limited"), ["halt", "waits", "new"]);
    },
  };
}

async function leaveSecret(site: Site): Promise<Work> {
  const { client, calls } = site;
  const job = await leftJob(site, "secret", async () => {
    await client.secrets.set("password", "open sesame", { tasks: [] });
    const input = { of: "secret", value: secretIn(site, "password") };
    return client.enqueue("step", input, { delayMs: LATER_MS });
  });
  return {
    name: "a secret",
    read: () => Promise.all([client.secrets.list(), readJob(job)]),
    finish: async () => {
      await job.result(WAIT);
      assert.deepEqual(calls("secret"), ["open sesame"]);
    },
  };
}

async function leaveKeys({ client, release, server, left }: Site): Promise<Work> {
  const keys = await left("keys", async () => {
    await client.roles.put({ name: "reader", permissions: ["jobs:read"] });
    const valid = await client.keys.create({
      name: "valid",
      roles: ["reader"],
      namespaces: ["default"],
    });
    const revoked = await client.keys.create({ name: "revoked", roles: ["reader"] });
    await client.keys.revoke(revoked.id);
    return { valid: valid.key, revoked: revoked.key };
  });
  const using = (apiKey: string) => release.client({ address: server.address, apiKey });
  return {
    name: "keys, roles and the audit log",
    read: async () => [
      await client.keys.list(),
      (await client.roles.list()).find(({ name }) => name === "reader"),
    ],
    finish: async () => {
      assert.notEqual((await using(keys.valid).listJobs()).jobs.length, 0);
      await assert.rejects(using(keys.valid).enqueue("step", {}), { code: "permission_denied" });
      await assert.rejects(using(keys.revoked).listJobs(), { code: "unauthenticated" });
      assert.deepEqual((await client.audit.verify()).faults, []);
    },
  };
}

/** @param url of a server of the test */
export async function leaveChannel({ client, left }: Site, url: string): Promise<Work> {
  await left("channel", async () => {
    await client.channels.apply({
      channels: [{ name: "ops", kind: "webhook", url, secret: `whsec_${"a".repeat(32)}` }],
      rules: [{ name: "lost", events: ["worker_lost"], channels: ["ops"] }],
    });
  });
  return {
    name: "a notification channel",
    read: () => client.channels.list(),
    finish: async () => assert.equal((await client.channels.test("ops")).outcome, "delivered"),
  };
}
