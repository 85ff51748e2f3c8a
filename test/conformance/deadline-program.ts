/** The tasks of deadline.slow.test.ts. Each effect prints its start and its end. */
import { setTimeout as sleep } from "node:timers/promises";

import { durable, Fatal, task } from "@baton/sdk";

interface Effect {
  readonly id: string;
  readonly ms: number;
  /** Of a step. Absent: it is part of the code. */
  readonly timeoutMs?: number;
}

async function run({ id, ms }: Effect): Promise<void> {
  console.log(`effect start ${id}`);
  await sleep(ms);
  console.log(`effect end ${id}`);
}

const short = { attemptTimeout: "20s", run };
export const plain = task({ name: "plain", ...short });
export const usual = task({ name: "usual", run });
export const endless = task({ name: "endless", attemptTimeoutMs: 0, run });
export const large = task({ name: "large", slots: 4, ...short });
export const limited = task({ name: "limited", limits: [{ count: 1 }], ...short });
export const ordered = task({
  name: "ordered",
  limits: [{ key: "${input.key}", ordered: true }],
  ...short,
});
export const batched = task<Effect, null>({
  name: "batched",
  attemptTimeout: "20s",
  batch: { size: 3, wait: "50ms" },
  async run(items) {
    for (const item of items) await run(item.input).then(() => item.succeed(null));
  },
});

export const steps = durable({
  name: "steps",
  async run(rounds: readonly (readonly Effect[])[], ctx) {
    await ctx.now();
    for (const round of rounds)
      await Promise.all(
        round.map((one) => {
          const timeoutMs = one.timeoutMs ?? Number(process.env["BATON_CODE_VERSION"]);
          return ctx.step(one.id, () => run(one), { timeoutMs, idempotent: false });
        }),
      );
  },
});

export const racer = durable({
  name: "racer",
  run: (_: unknown, ctx) =>
    ctx.race("race", {
      go: ctx.waitFor("go"),
      long: ctx.step("long", () => run({ id: "long", ms: 0 })),
    }),
});

const undo = (id: string) => () => run({ id, ms: 0 });
export const saga = durable({
  name: "saga",
  async run(effect: Effect, ctx) {
    await ctx.call("hour", "plain", effect, { compensate: undo("hour") });
    await ctx.call("task", plain, effect, { compensate: undo("task") });
    await ctx.call("call", usual, effect, { attemptTimeout: "20s", compensate: undo("call") });
    throw new Fatal("declined");
  },
});
