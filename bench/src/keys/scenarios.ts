/** Whether the work of one key depends on how much waits under others. */
import { createClient, type Client } from "@baton/sdk";

import { recordSpeed } from "../meter.ts";
import { openStage } from "../parties.ts";
import type { Scenario } from "../scenario.ts";
import { median } from "../statistics.ts";
import { BATON_SYSTEM, NOOP } from "../systems/baton.ts";
import { endToEnd } from "../throughput.ts";

const BULK = 1_000;
const CANCELS = 200;

export const ORDERED_KEYS: Scenario = {
  name: "ordered-keys",
  summary: "end to end with 1,000 ordered keys, alone and beside a blocked key with 100,000 jobs",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    for (const blockedCount of [0, 100_000]) {
      await using stage = await openStage(turn);
      using client = connect(stage.site.target);
      await client.limits.set({ name: "account", key: "${input.key}", ordered: true });
      if (blockedCount > 0) await block(client, blockedCount);
      const speed = await endToEnd(turn, stage, { jobs: 20_000, keys: 1_000 });
      recordSpeed(turn, speed, `${blockedCount} blocked jobs`);
    }
  },
};

/** Jobs of the measured task, behind one that dies of its deadline. */
async function block(client: Client, count: number): Promise<void> {
  const input = { key: "blocked" };
  await client.enqueue(NOOP, input, { deadlineMs: 1 });
  const inputs = Array.from({ length: BULK }, () => input);
  for (let sent = 0; sent < count; sent += BULK) await client.enqueueMany(NOOP, inputs);
}

export const CANCEL_BY_EVENT: Scenario = {
  name: "cancel-by-event",
  summary: "an app event that cancels one of 1,000 waiting runs, and one of 100,000",
  systems: [BATON_SYSTEM],
  roundsDefault: 1,
  async run(turn) {
    await using stage = await openStage(turn);
    using client = connect(stage.site.target);
    await client.workflows.put({
      name: "order",
      cancelOn: [{ event: "cancelled", key: "${payload}", runKey: "${input}" }],
      steps: { paid: { wait: { signal: "paid" } } },
    });
    const waiting: number[] = [];
    let startedCount = 0;
    // The first pass warms up.
    for (const [pass, count] of [1_000, 1_000, 100_000].entries()) {
      while (waiting.length < count) {
        const keys = Array.from(
          { length: Math.min(BULK, count - waiting.length) },
          () => (startedCount += 1),
        );
        await client.runs.startMany("order", keys);
        waiting.push(...keys);
      }
      await turn.house.checkpoint();
      const times: number[] = [];
      while (times.length < CANCELS)
        times.push(
          await cancelMs(client, waiting.splice((times.length * 7_919) % waiting.length, 1)[0]),
        );
      const figure = { name: "emit until the run is cancelled", unit: "ms", isLessBetter: true };
      if (pass > 0) turn.record(figure, median(times), `${count} runs`);
    }
  },
};

async function cancelMs(client: Client, key: unknown): Promise<number> {
  const startMs = performance.now();
  const { id } = await client.emit("cancelled", key);
  const ms = performance.now() - startMs;
  const { deliveries } = await client.appEvents.get("cancelled", id);
  const { state } = await client.runs.get(deliveries[0]?.runId ?? "");
  if (deliveries.length !== 1 || state !== "cancelled") throw new Error(`the run is ${state}`);
  return ms;
}

function connect(address: string): Client & Disposable {
  const client = createClient({ address });
  return Object.assign(client, { [Symbol.dispose]: () => client.close() });
}
