/**
 * A fault that plants bad items: jobs, runs and schedules whose rows cannot be changed. They must not hold up good items, and must finish
 * once their rows are repaired.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";

import type { DatabaseVictim } from "./database-victim.ts";
import type { Failures } from "./failures.ts";
import { LOAD_TASK, TICK_TASK } from "./load-job.ts";

export const BAD_ITEMS = "plant bad items";

/** What PostgreSQL's `text` and `jsonb` refuse, and what steers terminals. */
const AWKWARD = "a\u0000b\ud83dc\u001b[31m\u202e";
const DUE_IN_MS = 2_000;
/** Servers and workers may still be recovering from the fault before; retries of bad items back off. */
const THROUGH_MS_MAX = 90_000;
const POLL_MS = 250;

export interface BadItemsOptions {
  readonly client: Client;
  /** Absent: no rows are damaged, and the bad items only have an awkward text as their input. */
  readonly database: DatabaseVictim | undefined;
  readonly failures: Failures;
  /** Of the load's jobs. */
  readonly tag: string;
}

interface Item {
  readonly what: string;
  readonly id: string;
  readonly isThrough: () => Promise<boolean>;
}

/** @param name of its schedules, which it deletes again @returns violations */
export async function plantBadItems(
  options: BadItemsOptions,
  name: string,
): Promise<readonly string[]> {
  const { client, database, failures, tag } = options;
  const live = await failures.tolerate(
    client.listJobs({ tag, task: LOAD_TASK, states: ["queued", "running"] }, { limit: 3 }),
  );
  const bad = await plant(options, `${name}-bad`, AWKWARD);
  const repair = await database?.damage([...bad, ...(live?.jobs ?? [])].map(({ id }) => id));
  const held = await notThrough(options, await plant(options, `${name}-good`, "good"));
  await repair?.();
  const stuck = await notThrough(options, bad);
  for (const kind of ["bad", "good"])
    await failures.tolerate(client.schedules.delete(`${name}-${kind}`));
  return [
    ...held.map(({ what, id }) => `bad items held up ${what} ${id}`),
    ...stuck.map(({ what, id }) => `${what} ${id} stayed stuck after its repair`),
  ];
}

/** A delayed job, a run that waits, and a schedule; those that were accepted. */
async function plant(
  { client, failures }: BadItemsOptions,
  name: string,
  input: string,
): Promise<readonly Item[]> {
  const job = async (): Promise<Item> => {
    const { id } = await client.enqueue(TICK_TASK, input, { delayMs: DUE_IN_MS });
    return {
      what: "job",
      id,
      isThrough: async () => (await client.getJob(id)).state === "succeeded",
    };
  };
  const run = async (): Promise<Item> => {
    const steps = {
      wait: { wait: { forMs: DUE_IN_MS } },
      work: { task: TICK_TASK, input: "${input}" },
    };
    const { id } = await client.runs.start(
      { definition: { name: "torture-planted", steps } },
      input,
    );
    const isThrough = async (): Promise<boolean> => {
      const { state, error } = await client.runs.get(id);
      // A server may fail a run whose repair comes between its failed wake-up and that decision.
      return state === "succeeded" || (input === AWKWARD && error?.code === "run_broken");
    };
    return { what: "run", id, isThrough };
  };
  const schedule = async (): Promise<Item> => {
    const { id } = await client.schedules.put({
      name,
      task: TICK_TASK,
      input,
      every: { intervalMs: DUE_IN_MS },
    });
    const isThrough = async (): Promise<boolean> =>
      (await Array.fromAsync(client.schedules.ticks(name))).some(
        ({ outcome }) => outcome === "fired",
      );
    return { what: "schedule", id, isThrough };
  };
  const items = await Promise.all(
    [job(), run(), schedule()].map((call) => failures.tolerate(call)),
  );
  return items.filter((item) => item !== undefined);
}

async function notThrough(
  { failures }: BadItemsOptions,
  items: readonly Item[],
): Promise<readonly Item[]> {
  const endMs = performance.now() + THROUGH_MS_MAX;
  let left = items;
  while (left.length > 0 && performance.now() < endMs) {
    await sleep(POLL_MS);
    const answers = await Promise.all(left.map((item) => failures.tolerate(item.isThrough())));
    left = left.filter((_, index) => answers[index] !== true);
  }
  return left;
}
