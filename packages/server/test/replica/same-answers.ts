/** The law of a read replica: whatever happens to it, an answer has the caller's write, and equals the primary's. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";

import { forDisplay } from "../../src/app/display.ts";
import type { Operations } from "../../src/app/operations.ts";
import { present } from "../engine/a-job.ts";
import { until } from "../until.ts";
import { ask, reach, type Stage } from "./a-replica.ts";

/** @returns how to end it */
export type Fault = (stage: Stage) => Promise<() => unknown>;

export const QUICK_FAULTS = {
  none: async () => () => undefined,
  paused: async ({ standby }) => {
    await ask(standby, "select pg_wal_replay_pause()");
    const paused = "select where pg_get_wal_replay_pause_state() = 'paused'";
    await until(async () => (await ask(standby, paused)).length > 0);
    return () => ask(standby, "select pg_wal_replay_resume()");
  },
  lagging: async ({ standby }) => {
    const delay = async (ms: number) => {
      await ask(standby, `alter system set recovery_min_apply_delay = ${ms}`);
      await ask(standby, "select pg_reload_conf()");
    };
    await delay(60);
    return () => delay(0);
  },
  dead: ({ proxy }) => proxy.refuse(),
} satisfies Record<string, Fault>;

/** Each finds one item for each job with a tag. */
const READS: readonly ((operations: Operations, tag: string) => Promise<readonly unknown[]>)[] = [
  async (operations, tag) =>
    (await operations.jobList({ filter: { tag } })).items.map((job) => ({ ...job, holds: [] })),
  async (operations, query) => (await operations.search({ query, searchMs: 2_000 })).items,
  async (operations, tag) =>
    Object.entries((await operations.jobCount({ tag })).counts).flatMap(([state, length]) =>
      Array.from({ length }, () => state),
    ),
];

const CALLERS = 6;
const WRITES = 3;

/** Concurrent callers write through either server, and read. The fault begins before one of their writes. */
export async function checkAnswers(stage: Stage, fault: Fault, random: () => number) {
  const pick = <Item>(items: readonly Item[]): Item =>
    present(items[Math.floor(random() * items.length)]);
  const { engine, other, replica } = stage;
  await reach(replica, "in_use");
  const plans = Array.from({ length: CALLERS }, () =>
    Array.from({ length: WRITES }, () => ({
      writer: pick([engine, other]).operations,
      read: pick(READS),
      isCancelled: random() < 0.5,
    })),
  );
  const faulty = pick(pick(plans).slice(0, -1));
  await using ends = new AsyncDisposableStack();
  const call = async (steps: (typeof plans)[number]): Promise<void> => {
    const tag = `tag${randomUUID().slice(0, 8)}`;
    for (const [index, step] of steps.entries()) {
      if (step === faulty) ends.adopt(await fault(stage), async (end) => void (await end()));
      const [job] = await step.writer.submit([{ task: "t", input: "1", tags: [tag] }]);
      if (step.isCancelled) await step.writer.cancel(present(job).jobId, undefined);

      const shown = await step.read(forDisplay(engine.operations), tag);

      assert.equal(shown.length, index + 1);
      assert.deepEqual(shown, await step.read(other.operations, tag));
    }
  };
  await engine.operations.taskPut({ name: "t" });
  await Promise.all(plans.map(call));
}
