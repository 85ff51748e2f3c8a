/** Jobs in every state that the first release can reach. `waiting` needs a limit, see resources.ts. */
import assert from "node:assert/strict";

import type { EnqueueOptions, Job, JobEvent, JobHandle } from "@baton/sdk";

import { WAIT, WAIT_MS } from "./release.ts";
import { eventually, LATER_MS, type Site, type Work } from "./upgrade.ts";

export const RETRY_LATER = { strategy: "fixed", baseMs: LATER_MS, jitter: "none" } as const;

interface JobCase {
  readonly value: string;
  readonly options?: EnqueueOptions;
  /** Its state and attempt at the upgrade. */
  readonly at: readonly [Job["state"], number];
  readonly resume?: (site: Site, job: JobHandle) => Promise<unknown>;
  /** @default 1 */
  readonly attemptCount?: number;
  /** Without a call that was killed. @default attemptCount */
  readonly callCount?: number;
}

const CASES: Readonly<Record<string, JobCase>> = {
  "a succeeded job": {
    value: "log",
    options: { tags: ["a", "b"], priority: 7 },
    at: ["succeeded", 1],
  },
  "a running job": { value: "halt", at: ["running", 1], attemptCount: 2, callCount: 1 },
  "a delayed job": { value: "ü€😀", options: { delayMs: LATER_MS }, at: ["scheduled", 0] },
  "a job between retries": {
    value: "fail",
    options: { retry: RETRY_LATER },
    at: ["scheduled", 1],
    attemptCount: 2,
  },
  "a dead job": {
    value: "fatal",
    at: ["dead", 1],
    resume: ({ baton }, { id }) => baton("dlq", "redrive", id),
    attemptCount: 2,
  },
  "a unique job in a paused queue": {
    value: "queued",
    options: { queue: "paused", uniqueKey: "only" },
    at: ["queued", 0],
    resume: async ({ baton, client }, { id }) => {
      assert.equal(
        (await client.enqueue("step", {}, { queue: "paused", uniqueKey: "only" })).id,
        id,
      );
      await baton("queues", "resume", "paused");
    },
  },
};

export async function leaveJobs(site: Site): Promise<readonly Work[]> {
  await site.left("paused queue", () =>
    site.baton("queues", "pause", "paused", "--reason", "upgrade"),
  );
  const jobs = await Promise.all(
    Object.entries(CASES).map(([name, one]) => leaveJob(site, name, one)),
  );
  return [...jobs, await leaveCancelled(site), await leavePositions(site), definitions(site)];
}

/** {@link Site.left} for one job. */
export async function leftJob(
  { client, left }: Site,
  name: string,
  leave: () => Promise<{ readonly id: string }>,
): Promise<JobHandle> {
  return client.job(await left(name, async () => (await leave()).id));
}

/** A job with its attempts and log. Holds are explanations made at the time of reading. */
export async function readJob(job: JobHandle): Promise<unknown> {
  return { ...(await job.get()), holds: [], log: await Array.fromAsync(job.logs()) };
}

async function leaveJob(site: Site, name: string, one: JobCase): Promise<Work> {
  const { value, options, at, resume, attemptCount = 1, callCount = attemptCount } = one;
  const submit = () =>
    site.client.enqueue("step", { of: name, value }, { ...options, idempotencyKey: name });
  const id = await site.left(name, async () => {
    const own = await submit();
    await eventually(name, async () => {
      const { state, attempt } = await own.get();
      const isLogged = value !== "log" || (await Array.fromAsync(own.logs())).length > 0;
      return (
        state === at[0] && attempt === at[1] && site.calls(name).length === attempt && isLogged
      );
    });
    return own.id;
  });
  const job = site.client.job(id);
  return {
    name,
    read: () => readJob(job),
    finish: async () => {
      await resume?.(site, job);
      assert.deepEqual(await job.result(WAIT), { value });
      assert.equal((await submit()).id, job.id, "its idempotency key holds");
      assert.deepEqual(
        [(await job.get()).attempt, site.calls(name).length],
        [attemptCount, callCount],
      );
    },
  };
}

/** Only for a release without secrets. */
export async function leaveSecretText(site: Site): Promise<Work> {
  const value = ["${secret.a}", "$${secret.b} ${secret.}"];
  const job = await leftJob(site, "text", () =>
    site.client.enqueue("step", { of: "text", value }, { delayMs: LATER_MS }),
  );
  return {
    name: "a job with text that looks like a reference to a secret",
    read: async () => (await job.get()).state,
    finish: async () => assert.deepEqual(await job.result(WAIT), { value }),
  };
}

async function leaveCancelled(site: Site): Promise<Work> {
  const { client, baton, calls } = site;
  const cancelled = await leftJob(site, "cancelled", async () => {
    const job = await client.enqueue("step", { of: "cancelled" }, { delayMs: LATER_MS });
    await job.cancel("not needed");
    return job;
  });
  return {
    name: "a cancelled job",
    read: () => readJob(cancelled),
    finish: async () => {
      assert.partialDeepStrictEqual(await baton("status", cancelled.id), {
        state: "cancelled",
        cancelReason: "not needed",
      });
      assert.deepEqual(calls("cancelled"), []);
    },
  };
}

async function leavePositions(site: Site): Promise<Work> {
  const { client, left } = site;
  const filter = { tag: "watched" };
  const submit = () => client.enqueue("step", { of: "watched" }, { tags: [filter.tag] });
  const eventsUpTo = async (
    { id }: JobHandle,
    afterSequence: number,
  ): Promise<readonly JobEvent[]> => {
    const events: JobEvent[] = [];
    for await (const event of client.watch(filter, {
      afterSequence,
      signal: AbortSignal.timeout(WAIT_MS),
    })) {
      events.push(event);
      if (event.job.id === id && event.job.state === "succeeded") return events;
    }
    return assert.fail(`no event says that job ${id} succeeded`);
  };
  const saved = await left(
    "position",
    async () => (await eventsUpTo(await submit(), 0)).at(-1)?.sequence ?? assert.fail(),
  );
  const unseen = await leftJob(site, "unseen", submit);
  return {
    name: "a watch from a saved position",
    read: () => eventsUpTo(unseen, saved),
    finish: async () => {
      const next = await submit();
      const events = await eventsUpTo(next, saved);
      assert.deepEqual([...new Set(events.map(({ job }) => job.id))], [unseen.id, next.id]);
    },
  };
}

function definitions({ client, baton }: Site): Work {
  return {
    name: "tasks and queues",
    // A worker sends its definitions again when it reconnects.
    read: async () => [
      { ...(await client.tasks.get("step")), updatedAt: 0 },
      await client.queues.list(),
    ],
    finish: async () => {
      const submitted = await baton("submit", "step", '{"of":"command","value":1}', "--wait");
      assert.partialDeepStrictEqual(submitted, { state: "succeeded", result: { value: 1 } });
    },
  };
}
