/** Functions with steps of every kind, whose twins are in histories_functions.py. Steps return their idempotency keys. */
import { durable, Fatal, RetryAfter, Snooze, type StepContext, type Workflow } from "@baton/sdk";

const key = (step: StepContext) => step.idempotencyKey;
const undo = (_result: unknown, step: StepContext) => key(step);
const decline = () => Promise.reject(new Fatal("no", { code: "declined" }));

function flaky({ attempt }: StepContext): number {
  if (attempt === 1) throw new Snooze("2s");
  if (attempt === 2) throw new RetryAfter("3s");
  if (attempt < 5) throw new TypeError("flaky");
  return attempt;
}

export const SAMPLES: readonly Workflow[] = [
  durable({
    name: "steps",
    renamed: { old: "new" },
    run: async (_input: null, ctx) => [
      await ctx.step("poll", key),
      await ctx.step("poll", key),
      (await ctx.step("nothing", (): unknown => undefined)) ?? null,
      await ctx.step("größe 📦", () => ({ text: "é\n", numbers: [1, -0.5] })),
      await ctx.step("flaky", flaky, { maxAttempts: 4, retry: { jitter: "none" } }),
      await ctx.step("limited", key, { limit: { key: 7, rate: { count: 2, perMs: 1_000 } } }),
      ctx.patched("patch") && (await ctx.step("new", key)),
      (await ctx.now()).getUTCFullYear(),
      (await ctx.random()) < 1,
      (await ctx.uuid()).length,
    ],
  }),
  durable({
    name: "calls",
    async run(given: string | null, ctx) {
      if (given !== null) return given;
      const branch = async (name: string) => [
        await ctx.call(name, "echo", name, { priority: 3 }),
        await ctx.step(`${name} 2`, key),
      ];
      const child = await ctx.call("child", { workflow: "f", version: 1 }, "input");
      return [child, await Promise.all([branch("a"), branch("b")])];
    },
  }),
  durable({
    name: "waits",
    async run(_input: null, ctx) {
      await ctx.sleep("until", new Date(5_000));
      const close = ctx.sleep("close", "1h");
      const first = await ctx.race("race", { bid: ctx.waitFor("go"), close });
      const second = await ctx.race("race", { close, bid: () => ctx.waitFor("never") });
      const late = await ctx.waitFor("never", { timeout: "1m", onTimeout: "late" });
      const { by } = await ctx.approval("ok", { title: "Pay?", details: [1], timeout: "1d" });
      return [first.winner, first.value, second.winner, late, by];
    },
  }),
  durable({
    name: "messages",
    async run(given: number | null, ctx) {
      if (given === null) return ctx.continueAsNew(10);
      let total = given;
      for (let count = 0; count < 2; count += 1) {
        const { payload, reply } = await ctx.receive<number>("go");
        total += payload;
        await ctx.publish("total", total);
        await reply(total);
      }
      await ctx.publish("total", undefined);
      const to = { workflow: "f", key: "k" };
      const sent = await ctx.send(
        "send",
        { ...to, start: { input: 1 } },
        { name: "pay", payload: 2 },
      );
      await ctx.ask("ask", sent.runId, { name: "pay", payload: 3, id: "mine" }, { timeout: "1m" });
      await ctx.join("join", to);
      return total;
    },
  }),
  durable({
    name: "saga",
    async run(_input: null, ctx) {
      await ctx.step("a", key, {
        idempotent: true,
        compensate: (result, step) => [result, key(step)],
      });
      await ctx.call("b", "echo", 1, { compensate: { call: "echo", input: (result) => [result] } });
      await ctx
        .step("c", flaky, {
          maxAttempts: 2,
          idempotent: true,
          compensate: { byKey: (given) => given },
        })
        .catch(() => undefined);
      await Promise.all([ctx.sleep("open", "1d"), ctx.step("d", decline)]);
    },
  }),
  durable({
    name: "losers",
    async run(_input: null, ctx) {
      const paid = ctx.waitFor("never", { timeout: "1m" });
      await ctx.step("mail", key);
      await ctx.race("race", {
        paid,
        step: ctx.sleep("a", "1h"),
        branch: () => ctx.sleep("b", "1h"),
      });
    },
  }),
  durable({
    name: "stopped",
    async run(_input: null, ctx) {
      try {
        await ctx.step("a", key, { idempotent: true, compensate: undo });
        await ctx.waitFor("cancel");
      } finally {
        await ctx.cleanup(() => ctx.step("unlock", key));
        await ctx.step("refused", key);
      }
    },
  }),
];
