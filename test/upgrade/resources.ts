/** Schedules, limits, secrets, keys and channels. */
import assert from "node:assert/strict";

import { readJob } from "./jobs.ts";
import { WAIT } from "./release.ts";
import { eventually, LATER_MS, type Site, type Work } from "./upgrade.ts";

export function leaveResources(site: Site): Promise<readonly Work[]> {
  return Promise.all(
    [leaveSchedules, leaveLimit, leaveSecret, leaveKeys].map((leave) => leave(site)),
  );
}

async function leaveSchedules({ client, calls, baton }: Site): Promise<Work> {
  const { schedules, calendars } = client;
  const at = [2_000, 1_000].map((earlierMs) =>
    new Date(Date.now() + LATER_MS - earlierMs).toISOString(),
  );
  const input = { of: "ticks", value: "${tick.nominalTime}" };
  await schedules.put({
    name: "due",
    task: "step",
    input,
    at,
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
  const ticks = (name: string) => Array.fromAsync(schedules.ticks(name));
  return {
    name: "schedules and calendars",
    read: () => Promise.all([Array.fromAsync(schedules.list()), calendars.list(), ticks("paused")]),
    finish: async () => {
      await running.result(WAIT);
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

async function leaveLimit({ client, calls }: Site): Promise<Work> {
  await client.limits.set({ name: "one", queue: "limited", key: "${input.of}", count: 1 });
  const submit = (value: string) =>
    client.enqueue("step", { of: "limited", value }, { queue: "limited" });
  const holder = await submit("halt");
  await eventually("the holder of the permit", () => calls("limited").length > 0);
  const waiting = await submit("waits");
  await eventually("a waiting job", async () => (await waiting.get()).state === "waiting");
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

async function leaveSecret({ client, calls }: Site): Promise<Work> {
  await client.secrets.set("password", "open sesame", { tasks: [] });
  const job = await client.enqueue(
    "step",
    { of: "secret", value: "${secret.password}" },
    { delayMs: LATER_MS },
  );
  return {
    name: "a secret",
    read: () => Promise.all([client.secrets.list(), readJob(job)]),
    finish: async () => {
      await job.result(WAIT);
      assert.deepEqual(calls("secret"), ["open sesame"]);
    },
  };
}

async function leaveKeys({ client, release, server }: Site): Promise<Work> {
  await client.roles.put({ name: "reader", permissions: ["jobs:read"] });
  const valid = await client.keys.create({
    name: "valid",
    roles: ["reader"],
    namespaces: ["default"],
  });
  const revoked = await client.keys.create({ name: "revoked", roles: ["reader"] });
  await client.keys.revoke(revoked.id);
  const using = (apiKey: string) => release.client({ address: server.address, apiKey });
  return {
    name: "keys, roles and the audit log",
    read: async () => [
      await client.keys.list(),
      (await client.roles.list()).find(({ name }) => name === "reader"),
    ],
    finish: async () => {
      assert.notEqual((await using(valid.key).listJobs()).jobs.length, 0);
      await assert.rejects(using(valid.key).enqueue("step", {}), { code: "permission_denied" });
      await assert.rejects(using(revoked.key).listJobs(), { code: "unauthenticated" });
      assert.deepEqual((await client.audit.verify()).faults, []);
    },
  };
}

/** @param url of a server of the test */
export async function leaveChannel({ client }: Site, url: string): Promise<Work> {
  await client.channels.apply({
    channels: [{ name: "ops", kind: "webhook", url, secret: `whsec_${"a".repeat(32)}` }],
    rules: [{ name: "lost", events: ["worker_lost"], channels: ["ops"] }],
  });
  return {
    name: "a notification channel",
    read: () => client.channels.list(),
    finish: async () => assert.equal((await client.channels.test("ops")).outcome, "delivered"),
  };
}
