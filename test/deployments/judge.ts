/** Plays generated rollouts, rollbacks and restarts under load. Its reference is a namespace that has only ever had one version. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

import { createClient, type Client } from "@baton/sdk";
import fc from "fast-check";

import { until } from "../until.ts";
import type { Code } from "./shop.ts";

const WAIT_MS = 60_000;
const EVENT_INTERVAL_MS = 40;
const ORDER = { key: "${input.account}", ordered: true };

export interface Place {
  readonly address: string;
  readonly namespace: string;
}

/** @param age of the version, from 0 @returns drains the worker */
export type Start = (
  place: Place,
  code: Code,
  book: (line: string) => void,
  age: number,
) => Promise<() => Promise<unknown>>;

const declarations = fc.record({
  unit: fc.constantFrom("euros", "cents"),
  limits: fc.constantFrom(
    [],
    [ORDER],
    [{ count: 3 }],
    [{ name: "account", ...ORDER }, { count: 5 }],
  ),
  mailsOn: fc.subarray(["paid", "shipped"]),
  cron: fc.constantFrom("0 3 29 2 *", "0 4 29 2 *"),
  isScheduleOfMail: fc.boolean(),
  cancelsOn: fc.subarray(["cancelled", "refunded"]),
  hasSchemas: fc.boolean(),
  signalKey: fc.constantFrom("id", "order"),
});
const age = fc.integer({ min: 0, max: 2 });
const plan = fc.record({
  versions: fc.tuple(declarations, declarations, declarations),
  source: fc.constantFrom("worker", "shop"),
  hasVersions: fc.boolean(),
  /** In each, workers start and stop at the same time. */
  steps: fc.array(
    fc.record({
      starts: fc.array(age, { minLength: 1, maxLength: 2 }),
      stops: fc.subarray([0, 1, 2]),
    }),
    { minLength: 3, maxLength: 5 },
  ),
  last: age,
});

export const plans = (seed: number, numRuns: number) => fc.sample(plan, { seed, numRuns });

export async function judge(
  addresses: readonly string[],
  start: Start,
  { versions, source, hasVersions, steps, last }: ReturnType<typeof plans>[number],
  disturb: (step: number) => Promise<void> = () => Promise.resolve(),
) {
  const [namespace, fresh] = [randomUUID(), randomUUID()];
  const clientOf = (name: string) => createClient({ address: addresses.join(), namespace: name });
  const [client, reference] = [clientOf(namespace), clientOf(fresh)];
  const ledger: string[] = [];
  const running = new Set<{ age: number; drain: () => Promise<unknown> }>();
  let startCount = 0;
  const deploy = async (own: number, where: string = namespace) => {
    const code = {
      ...(versions[own] ?? versions[0]),
      source,
      maxAttempts: 5 + own,
      version: hasVersions ? `1.${9 + own}` : "",
    };
    const place = {
      address: addresses[(startCount += 1) % addresses.length] ?? "",
      namespace: where,
    };
    running.add({ age: own, drain: await start(place, code, (line) => ledger.push(line), own) });
  };
  const drain = (isMeant: (own: number) => boolean) =>
    Promise.all(
      [...running]
        .filter((one) => isMeant(one.age) && running.delete(one))
        .map((one) => one.drain()),
    );
  const expected: string[] = [];
  const loaded = new AbortController();
  const load = async () => {
    for (let id = 1; !loaded.signal.aborted; id += 1) {
      await client.emit("placed", { id, account: id % 3, euros: id, cents: 100 * id });
      expected.push(`pay ${id} ${100 * id}`, `bill ${id} ${100 * id}`);
      await sleep(EVENT_INTERVAL_MS);
      await client.emit("settled", { id, order: id });
    }
  };
  const play = async () => {
    for (const [index, { starts, stops }] of steps.entries()) {
      await Promise.all([
        drain((own) => stops.includes(own)),
        ...starts.map((own) => deploy(own)),
        disturb(index),
      ]);
      const newest = Math.max(...[...running].map((one) => one.age));
      if (hasVersions)
        await becomes(
          async () => (await client.tasks.get("pay")).maxAttempts,
          () => 5 + newest,
        );
    }
    if (![...running].some((one) => one.age === last)) await deploy(last);
    await drain((own) => own !== last);
  };
  try {
    await deploy(0);
    await Promise.all([load(), play().finally(() => loaded.abort())]);
    await deploy(last, fresh);
    await becomes(
      () => inForce(client),
      () => inForce(reference),
    );
    await until("all effects", WAIT_MS, () => ledger.length >= expected.length || undefined).catch(
      () => undefined,
    );
    await drain(() => true);
    assert.deepEqual(ledger.toSorted(), expected.toSorted());
    for await (const { subscriberCount } of client.appEvents.list({ name: "settled" }))
      assert.equal(subscriberCount, 1, "each run gets its signal once");
    assert.deepEqual(await inForce(client), await inForce(reference));
  } finally {
    await drain(() => true);
    client.close();
    reference.close();
  }
}

async function becomes(actual: () => unknown, expected: () => unknown) {
  await until(
    "the declarations",
    WAIT_MS,
    async () => isDeepStrictEqual(await actual(), await expected()) || undefined,
  ).catch(async () => assert.deepEqual(await actual(), await expected()));
}

async function inForce(client: Client) {
  const schedules = await Array.fromAsync(client.schedules.list());
  const all = [
    ...(await client.tasks.list()),
    ...(await client.limits.list()),
    ...(await client.appEvents.subscriptions()).map(({ id: _id, ...rest }) => rest),
    ...schedules.map(({ id: _id, ...rest }) => rest),
    (await client.workflows.get("bill")).definition,
  ];
  return all.map((one) => JSON.stringify({ ...one, createdAt: 0, updatedAt: 0, keys: 0 })).sort();
}
