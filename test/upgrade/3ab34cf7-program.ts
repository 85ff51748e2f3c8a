/** A user's program for this release. It is only compiled. Never adapt it to the SDK. */
import {
  Cancelled,
  createClient,
  createOutbox,
  createWorker,
  definePlugin,
  StepFailed,
  task,
  workflow,
  type FunctionStepOptions,
  type Middleware,
  type RaceResult,
  type StepContext,
  type WorkflowContext,
} from "@baton/sdk";
import { Pool } from "pg";
import { z } from "zod";

const ship = task({
  name: "ship",
  retry: { base: "1s" },
  run: (id: string) => ({ at: new Date(), id }),
});
const charge = ({ idempotencyKey, signal }: StepContext) => ({
  idempotencyKey,
  is: signal.aborted,
});

async function paid(ctx: WorkflowContext): Promise<number> {
  const reply = await ctx.race("reply", {
    paid: ctx.waitFor<number>("paid", { timeout: "1d" }),
    late: ctx.sleep("deadline", "14d"),
  });
  return reply.winner === "paid" ? reply.value : 0;
}

const order = workflow({
  name: "order",
  input: z.object({ id: z.string() }),
  async run({ id }, ctx) {
    await ctx.step("charge", charge, { compensate: (result) => result.is satisfies boolean });
    try {
      // @ts-expect-error The input is checked.
      await ctx.call("wrong", ship, 1);
      (await ctx.call("ship", ship, id)).at satisfies string;
    } catch (error) {
      if (error instanceof Cancelled) throw error;
      if (error instanceof StepFailed) error.step satisfies string;
    }
    (await ctx.approval("check", { title: id })).by satisfies string;
    return (await paid(ctx)) > 0 ? id : ctx.continueAsNew({ id: await ctx.uuid() });
  },
});

const timing: Middleware = { run: (input, _ctx, next) => next(input) };
definePlugin({ name: "shop", setup: () => ({ tasks: [ship], middleware: [timing] }) });
createWorker({ workflows: [order], middleware: [timing] });

const client = createClient();
const pool = new Pool();
(await client.enqueue(ship, "a", { tx: await pool.connect() })).outboxId satisfies string;
await client.enqueue(ship, "a", { debounce: { key: "a", delay: "30s" } });
(await (await client.runs.start(order, { id: "a" })).result()) satisfies string;
await client.webhooks.put({ name: "a", scheme: "stripe", secrets: ["a"], task: "ship" });
await createOutbox(pool).relay({ signal: AbortSignal.timeout(1) });

// oxlint-disable-next-line typescript/unbound-method -- As users write it.
export const runs = (ids: string[]) => Promise.all(ids.map(client.runs.get));
export const waiting: Parameters<WorkflowContext["waitFor"]>[1] = { timeout: "1h" };
export async function first<All extends Record<string, Promise<unknown>>>(
  ctx: WorkflowContext,
  all: All,
): Promise<Awaited<All[keyof All]>> {
  return (await ctx.race("first", all)).value;
}
export const race = <All extends Record<string, Promise<unknown>>>(
  ctx: WorkflowContext,
  all: All,
): Promise<RaceResult<All>> => ctx.race("race", all);
export const undoing = ({ compensate }: FunctionStepOptions<number>) =>
  typeof compensate === "object" ? [compensate.call, compensate.input(1)] : undefined;
