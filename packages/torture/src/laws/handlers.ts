/** The code of the model's workers. It does what each input says, and writes that to the scenario's trace. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import { durable, Fatal, Snooze, task } from "@baton/sdk";
import type { BatchItem, HandlerContext, Task, TaskLimit, Workflow } from "@baton/sdk";

import { fenceOf } from "../journal.ts";
import { AUDIT_TASK, BATCH_SIZE, BOOKING, EVENTS, FEED, FILTER, NOTES, SHAPES } from "./plan.ts";
import type { JobInput, Shape } from "./plan.ts";
import { isRedriven, Trace, type Act } from "./trace.ts";

export interface Deployment {
  /** Of the traces. */
  readonly directory: string;
  /** Code without `on`, `ordered` and `batch`. */
  readonly isOld?: boolean;
  readonly worker?: string;
}

type Item = Pick<HandlerContext, "job" | "idempotencyKey"> & { readonly input: JobInput };

const DELAY_MS = 40;

export function lawCode(deployment: Deployment): { tasks: Task[]; workflows: Workflow[] } {
  const { directory, isOld } = deployment;
  const audit = task({
    name: AUDIT_TASK,
    ...(!isOld && {
      on: { event: EVENTS.posted, filter: FILTER, input: { trace: "${payload.scenario}" } },
    }),
    run: (input: { trace: string }, ctx: HandlerContext) =>
      new Trace(directory, input.trace).write({ kind: "audit", id: ctx.job.id }),
  });
  const tasks = [...SHAPES, FEED].map((shape) => taskOf(shape, deployment));
  return { tasks: [...tasks, audit], workflows: [bookingOf(deployment)] };
}

function bookingOf({ directory, isOld }: Deployment): Workflow {
  const keys = { key: "${payload.scenario}", runKey: "${input.scenario}" };
  return durable({
    name: BOOKING,
    ...(!isOld && { on: EVENTS.opened }),
    cancelOn: [EVENTS.opened, EVENTS.closed].map((event) => ({ event, ...keys })),
    signalOn: { event: EVENTS.noted, signal: "note", ...keys },
    run: async ({ scenario }: { scenario: string }, ctx) => {
      const trace = new Trace(directory, scenario);
      await ctx.step("reserve", () => trace.write({ kind: "reserve", id: ctx.run.id }), {
        idempotent: true,
        compensate: () => trace.write({ kind: "release", id: ctx.run.id }),
      });
      const notes: number[] = [];
      while (notes.length < NOTES.length)
        notes.push((await ctx.receive<{ note: number }>("note")).payload.note);
      return notes;
    },
  });
}

function taskOf(shape: Shape, deployment: Deployment): Task {
  const { name, orderedBy, whenDead, batchBy, limit } = shape;
  const { isOld } = deployment;
  const limits = (isOld ? [] : orderedBy).map((field, index): TaskLimit => {
    return { name: `order-${index}`, key: `\${input.${field}}`, ordered: true, whenDead };
  });
  if (limit !== undefined) limits.push({ key: "${input.scenario}", ...limit });
  const retry = { strategy: "fixed", baseMs: DELAY_MS, jitter: "none" } as const;
  const settings = { name, limits, retry, maxAttempts: 2 };
  if (batchBy === undefined || isOld) {
    return task({
      ...settings,
      ...(shape === FEED && !isOld && { on: EVENTS.posted }),
      run: async (input: JobInput, { job, idempotencyKey, fence }: HandlerContext) => {
        const [act] = await traceCall([{ input, job, idempotencyKey }], undefined, deployment);
        if (act !== "succeed") throw errorOf(act);
        return fenceOf(fence);
      },
    });
  }
  return task({
    ...settings,
    batch: { size: BATCH_SIZE, waitMs: DELAY_MS, key: `\${input.${batchBy}}` },
    run: async (items: BatchItem<JobInput, string>[]) => {
      const acts = await traceCall(items, batchBy, deployment);
      for (const [index, item] of items.entries()) {
        const act = acts[index];
        if (act === "omit" || act === "throw") continue;
        if (act === "succeed" || act === "conflict") item.succeed(fenceOf(item.fence));
        if (act !== "succeed") item.fail(errorOf(act));
      }
      if (acts.includes("throw")) throw errorOf("throw");
    },
  });
}

/** Takes the time of a call, whatever aborts it. @returns what to do with each item */
async function traceCall(
  items: readonly Item[],
  batchBy: Shape["batchBy"],
  { directory, ...deployment }: Deployment,
): Promise<readonly Act[]> {
  const wanted = items.map((item) => ({ item, act: actOf(item, directory) }));
  const poisonAt = wanted.findIndex(({ act }) => act === "throw");
  const possible = (act: Act, index: number): Act => {
    if (batchBy === undefined) return act === "omit" || act === "conflict" ? "fail" : act;
    // A call without any outcome is not retried.
    if (wanted.every((one) => one.act === "omit")) return "fail";
    return poisonAt !== -1 && (index > poisonAt || act === "omit") ? "throw" : act;
  };
  const traced = wanted.map(({ item: { job, input, idempotencyKey }, act }, index) => ({
    ...{ jobId: job.id, attempt: job.attempt, failureCount: job.failureCount, idempotencyKey },
    batchKey: input[batchBy ?? "key"],
    act: possible(act, index),
  }));
  const id = randomUUID();
  const scenarios = new Set(items.map(({ input }) => input.scenario));
  const traces = [...scenarios].map((scenario) => new Trace(directory, scenario));
  for (const trace of traces) trace.write({ kind: "call", id, items: traced, ...deployment });
  await sleep(Math.max(...items.map(({ input }) => input.durationMs)));
  for (const trace of traces) trace.write({ kind: "return", id });
  return traced.map(({ act }) => act);
}

function actOf({ input: { act, scenario }, job }: Item, directory: string): Act {
  if (act === "fatal" || act === "throw")
    return isRedriven(new Trace(directory, scenario).read(), job.id) ? "succeed" : act;
  const isFirst = act === "snooze" ? job.attempt === 1 : job.failureCount === 0;
  return isFirst ? act : "succeed";
}

function errorOf(act: Act | undefined): Error {
  if (act === "snooze") return new Snooze(DELAY_MS);
  return act === "fatal" ? new Fatal("planned failure") : new Error("planned failure");
}
