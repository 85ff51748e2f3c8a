/** However a function treats a message, and however its run ends: the message is read once, is kept, or is named by a warning. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { durable, Fatal, type Middleware, type WorkflowContext } from "@baton/sdk";

import { TestedBaton } from "./a-baton.ts";

const letterOf = (ctx: WorkflowContext) => ctx.waitFor<string>("letter");
const goOn = (ctx: WorkflowContext) => ctx.waitFor("go");

/** The letter comes while each of these waits for `go`. Those named `read` return it. */
const HABITS: Record<string, (ctx: WorkflowContext) => Promise<unknown>> = {
  ignored: (ctx) => (void letterOf(ctx), goOn(ctx)),
  chained: (ctx) => Promise.race([letterOf(ctx).then(String), ctx.now()]).then(() => goOn(ctx)),
  outrunChained: (ctx) =>
    Promise.race([Promise.resolve(), letterOf(ctx).then(String)]).then(() => goOn(ctx)),
  halved: (ctx) => Promise.race([Promise.all([letterOf(ctx), ctx.waitFor("never")]), goOn(ctx)]),
  superseded: (ctx) => (void letterOf(ctx), goOn(ctx).then(() => void letterOf(ctx))),
  readTogether: (ctx) => Promise.all([letterOf(ctx), goOn(ctx)]).then(([letter]) => letter),
  async readInRace(ctx) {
    const race = ctx.race("race", { letter: letterOf(ctx), never: ctx.waitFor("never") });
    return (await Promise.all([race, goOn(ctx)]))[0].value;
  },
  async readLater(ctx) {
    const letter = letterOf(ctx);
    await goOn(ctx);
    return letter;
  },
};
/** The first word ends the run or its generation, and the others repair it. */
const FATES = [
  ...["return", "continue", "oldReturn", "oldContinue", "throw", "cancel", "force", "timeout"],
  ...["restart", "throw retry", "force retry", "throw rerun"],
];

/** Without a habit, it returns the letters that are left. */
const reader = durable({
  name: "reader",
  timeout: "1h",
  async run(input: { habit: string; isOld: boolean } | null, ctx): Promise<unknown> {
    const left = () => ctx.waitFor("letter", { timeout: "1ms", onTimeout: null });
    if (input === null) return [await left(), await left()].filter(Boolean);
    const read = await HABITS[input.habit]?.(ctx);
    await ctx.step("work", () => read);
    const end = await ctx.waitFor<string>("end");
    if (end === "throw") await ctx.step("check", () => failOnce(ctx.run.id));
    return /continue/i.test(end) ? ctx.continueAsNew(null) : read;
  },
});

const failed = new Set<string>();
function failOnce(runId: string): void {
  if (failed.has(runId)) return;
  failed.add(runId);
  throw new Fatal("once");
}

describe("a message that a wait has got", { concurrency: 2 }, () => {
  const baton = new TestedBaton();
  /** A worker need not say anything about its waits. */
  const asOld: Middleware = {
    async run(told, _ctx, next) {
      const result = Object(await next());
      const isOld = Object(told).input?.isOld;
      return isOld ? { ...result, unread: undefined, isUnsure: undefined } : result;
    },
  };
  before(() => baton.worker({ workflows: [reader], middleware: [asOld] }));

  async function meet(id: string, event: string): Promise<unknown> {
    const { runs } = baton.client;
    if (event === "cancel" || event === "force")
      return runs.handle(id).cancel({ force: event === "force" });
    if (event === "restart")
      return runs.restart(id, null, { decisions: [{ step: "*", answer: "again" }] });
    if (event === "rerun")
      return runs.rerun(id, "work", undefined, { decisions: [{ step: "*", answer: "keep" }] });
    if (event === "retry") return runs.retry(id);
    if (event !== "timeout") return runs.signal(id, { name: "end", payload: event });
    return baton.pool.query(
      `with run as (update baton.run set state = jsonb_set(state::jsonb, '{timeoutAtMs}', '1') where id = $1)
       update baton.timer set due_at = baton.clock() where run_id = $1`,
      [id],
    );
  }

  async function check(habit: string, fate: string): Promise<void> {
    const { runs } = baton.client;
    const run = await runs.start(reader, { habit, isOld: fate.startsWith("old") });
    await baton.suspendedAt(run.id, "signal:go");
    await run.send({ name: "letter", payload: "text", id: "the-id" });
    await run.send({ name: "go" });
    await baton.suspendedAt(run.id, "signal:end");

    for (const event of fate.split(" ")) {
      await meet(run.id, event);
      if (fate === "force retry" && event === "retry") await meet(run.id, "return");
      await runs.wait(run.id);
    }

    const isRead = habit.startsWith("read");
    const ended = await run.get();
    if (!Array.isArray(ended.output)) {
      if (!isRead) assert.match(ended.warnings.join(), /Unread.*"letter"|"the-id"/, habit);
      await meet(run.id, "restart");
    }
    const { output, warnings } = await runs.wait(run.id);
    const isNamed = warnings.join().includes('"the-id"');
    assert.deepEqual(output, isRead || isNamed ? [] : ["text"], habit);
    const hasSucceeded = /return|continue|retry|rerun/.test(fate);
    const isReplayed = hasSucceeded || /throw|cancel|timeout/.test(fate);
    const isCertain = isRead
      ? hasSucceeded || habit === "readInRace"
      : isReplayed && habit === "ignored";
    assert.ok(!(isCertain && isNamed), `${habit}: ${warnings.join()}`);
  }

  for (const fate of FATES)
    it(`is neither lost silently nor read twice: ${fate}`, async () => {
      await Promise.all(Object.keys(HABITS).map((habit) => check(habit, fate)));
    });
});
