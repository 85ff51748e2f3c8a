/** Generated uses of app events, batches, order, pins, chats and retries, each around a deployment. No result depends on timing. */
import assert from "node:assert/strict";

import type * as Sdk from "@baton/sdk";
import type * as Ai from "@baton/sdk/ai";
import { tool, type LanguageModel } from "ai";
import { z } from "zod";

import { oneOf, type Draw } from "../../packages/torture/src/effects/order-plan.ts";
import { WAIT } from "./release.ts";
import { eventually } from "./upgrade.ts";

/** The packages of one tree. */
export interface Packages {
  readonly sdk: typeof Sdk;
  readonly ai: typeof Ai;
}

export interface Story {
  /** @param version of the application's code */
  code(
    packages: Packages,
    version: string,
  ): Partial<Pick<Sdk.WorkerOptions, "tasks" | "workflows">>;
  /** With a worker of version 1. */
  begin?(client: Sdk.Client): Promise<void>;
  /** Without a worker. */
  queue?(client: Sdk.Client): Promise<void>;
  /** With workers of versions 1 and 2. @returns what its users have seen */
  finish(client: Sdk.Client): Promise<unknown>;
}

interface Plot {
  /** Of its task or workflow. */
  readonly name: string;
  readonly draw: Draw;
  /** One for each case. */
  readonly numbers: readonly number[];
  /** Calls the tool `refund` for each question. */
  readonly model: LanguageModel;
}

const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g;
const RETRY = { strategy: "fixed", baseMs: 1, jitter: "none" } as const;

export const STORIES = { events, batches, order, pins, chats, retries };

/** Today's server asks about every effect of a run that began before the upgrade. With the answers, its retry does what the release's does. */
function retries({ name, draw, numbers }: Plot): Story {
  const orders = numbers.map((id) => ({ id, isSaga: draw(2) === 0, isLost: draw(2) === 0 }));
  const [calls, runIds] = [numbers.map(() => new Array<string>()), new Array<string>()];
  let isDown = true;
  return {
    code: ({ sdk }) => ({
      workflows: [
        sdk.durable({
          name,
          async run({ id, isSaga, isLost }: (typeof orders)[number], ctx) {
            const call = (step: Sdk.StepContext) =>
              void calls[id]?.push(step.idempotencyKey.replace(ctx.run.id, ""));
            const compensate = isSaga
              ? (_: unknown, step: Sdk.StepContext) => call(step)
              : undefined;
            await ctx.step("mail", call, { idempotent: isSaga });
            await ctx.step("charge", call, { idempotent: true, compensate });
            const ship = (step: Sdk.StepContext) => {
              call(step);
              if (isDown) throw isLost ? new Error("lost") : new sdk.Fatal("down");
            };
            await ctx.step("ship", ship, { maxAttempts: 1 });
          },
        }),
      ],
    }),
    async begin({ runs }) {
      for (const one of orders) runIds.push((await runs.wait((await runs.start(name, one)).id)).id);
    },
    async finish({ runs }) {
      isDown = false;
      const answers = {
        decisions: [
          { step: "ship*", answer: "again" },
          { step: "*", answer: "happened" },
        ],
      } as const;
      const retry = (id: string) => runs.retry(id).catch(() => runs.retry(id, answers));
      const ends = await Promise.all(runIds.map((id) => retry(id).then(() => runs.wait(id))));
      return { calls, ends: ends.map(({ state, warnings }) => ({ state, warnings })) };
    },
  };
}

function events({ name, draw, numbers }: Plot): Story {
  const orders = numbers.map((id) => ({ id, total: draw(3), isLate: draw(2) === 0 }));
  const [effects, runIds] = [new Array<string>(), new Array<string>()];
  const seen: Sdk.EmittedAppEvent[] = [];
  const emit = async (client: Sdk.Client, what: string, payload: { readonly id: number }) =>
    seen.push(await client.emit(`${name}.${what}`, payload, { id: String(payload.id) }));
  const decide = async (client: Sdk.Client, isLate: boolean) => {
    for (const one of orders.filter((each) => each.isLate === isLate))
      await emit(client, one.id % 2 === 0 ? "paid" : "cancelled", one);
  };
  const keys = { key: "${payload.id}", runKey: "${input.id}" };
  return {
    code: ({ sdk }) => ({
      tasks: [
        sdk.task({
          name,
          on: { event: `${name}.placed`, filter: "payload.total > 0", input: "${payload.id}" },
          run: (id: number) => void effects.push(`mail ${id}`),
        }),
      ],
      workflows: [
        sdk.durable({
          name,
          on: `${name}.placed`,
          cancelOn: { event: `${name}.cancelled`, ...keys },
          signalOn: { event: `${name}.paid`, ...keys, signal: "paid" },
          async run({ id }: { id: number }, ctx) {
            const compensate = () => void effects.push(`release ${id}`);
            await ctx.step("hold", () => void effects.push(`hold ${id}`), { compensate });
            runIds[id] = ctx.run.id;
            return ctx.waitFor("paid");
          },
        }),
      ],
    }),
    async begin(client) {
      for (const one of orders) await emit(client, "placed", one);
      await eventually("the holds", () => numbers.every((id) => id in runIds));
    },
    queue: (client) => decide(client, false),
    async finish(client) {
      for (const one of orders) await emit(client, "placed", one);
      await decide(client, true);
      const deliveries: string[] = [];
      for (const id of numbers) {
        const event = await client.appEvents.get(`${name}.placed`, String(id));
        for (const { state, jobId } of event.deliveries) {
          if (jobId !== undefined) await client.job(jobId).result(WAIT);
          deliveries.push(`${id} ${state}`);
        }
      }
      const runs = await Promise.all(runIds.map((id) => endOfRun(client, id)));
      return { seen, deliveries, runs, effects: effects.toSorted() };
    },
  };
}

function batches({ name, draw, numbers }: Plot): Story {
  const fates = ["works", "works", "is declined", "fails once", "is forgotten", "throws"] as const;
  const inputs = numbers.flatMap((key) =>
    [0, 1, 2].map((at) => ({ key, at, fate: oneOf(draw, fates) })),
  );
  const firstBatches: string[] = [];
  let jobs: readonly { readonly id: string }[] = [];
  return {
    code: ({ sdk }) => ({
      tasks: [
        sdk.task({
          ...{ name, maxAttempts: 2, retry: RETRY },
          batch: { size: 3, key: "${input.key}" },
          run(items: Sdk.BatchItem<(typeof inputs)[number], number>[]) {
            if (items.every(({ job }) => job.attempt === 1))
              firstBatches.push(items.map(({ input }) => input.key).join());
            if (items.some(({ input }) => input.fate === "throws")) throw new RangeError("Bad.");
            for (const item of items) {
              const { fate, at } = item.input;
              if (fate === "is declined") item.fail(new sdk.Fatal("No.", { code: "declined" }));
              else if (fate === "fails once" && item.job.attempt === 1) item.fail(new Error("No."));
              else if (fate !== "is forgotten") item.succeed(at);
            }
          },
        }),
      ],
    }),
    async queue(client) {
      jobs = await client.enqueueMany(name, inputs);
    },
    async finish(client) {
      const ends = await Promise.all(jobs.map(({ id }) => endOfJob(client, id)));
      return { ends, firstBatches: firstBatches.toSorted() };
    },
  };
}

/** The second entry of each account dies, and blocks the others across the deployment. */
function order({ name, draw, numbers }: Plot): Story {
  const booked = numbers.map((): string[] => []);
  const [ids, dead] = [new Array<string>(), new Array<string>()];
  let isRepaired = false;
  const enqueue = async (client: Sdk.Client, account: number, at: number) => {
    const input = { account, at, failures: draw(2) };
    const { id } = await client.enqueue(name, input, { priority: draw(3) });
    ids.push(id);
    return id;
  };
  return {
    code: ({ sdk }) => ({
      tasks: [
        sdk.task({
          ...{ name, retry: RETRY, limits: [{ key: "${input.account}", ordered: true }] },
          run({ account, at, failures }: { account: number; at: number; failures: number }, ctx) {
            booked[account]?.push(`${at}.${ctx.job.attempt}`);
            if (at === 1 && !isRepaired) throw new sdk.Fatal("Closed.");
            if (ctx.job.attempt <= failures) throw new Error("Busy.");
          },
        }),
      ],
    }),
    async begin(client) {
      for (const account of numbers) {
        await enqueue(client, account, 0);
        dead.push(await enqueue(client, account, 1));
        await enqueue(client, account, 2);
      }
      for (const id of dead) await endOfJob(client, id);
    },
    async finish(client) {
      isRepaired = true;
      for (const [account, id] of dead.entries()) {
        await enqueue(client, account, 3);
        await (account % 2 === 0 ? client.redrive(id) : client.limits.skip(id));
      }
      return { ends: await Promise.all(ids.map((id) => endOfJob(client, id))), booked };
    },
  };
}

function pins({ name, numbers }: Plot): Story {
  const ids: string[] = [];
  return {
    code: ({ sdk }, version) => ({
      workflows: [
        sdk.durable({
          name,
          pin: true,
          async run(_input: null, ctx) {
            const first = await ctx.step("first", () => version);
            await (await ctx.receive("begun")).reply(null);
            await ctx.waitFor("go");
            return [first, await ctx.step("second", () => version)];
          },
        }),
      ],
    }),
    async begin({ runs }) {
      for (const number of numbers) {
        const run = await runs.start(name, null);
        await run.ask({ name: "begun" }, WAIT);
        ids[number] = run.id;
      }
    },
    finish: (client) =>
      Promise.all(
        ids.map(async (id, number) => {
          if (number % 2 === 1) await client.runs.move(id, { to: "2" });
          const { pinnedVersion } = await client.runs.get(id);
          await client.runs.signal(id, { name: "go" });
          return { pinnedVersion, ...(await endOfRun(client, id)) };
        }),
      ),
  };
}

/** The deployment comes while a turn waits for its approval. */
function chats({ name, draw, numbers, model }: Plot): Story {
  const refunds: string[] = [];
  const to = { workflow: name, key: "visitor", start: { input: null } };
  const deployedAt = 1 + draw(numbers.length - 1);
  let open = { runId: "", turn: "" };
  const say = ({ runs }: Sdk.Client, payload: unknown) =>
    runs.ask<typeof open>(to, { name: "say", payload }, WAIT);
  /** The entries of the history up to this state of the open turn. */
  const readUntil = async ({ runs }: Sdk.Client, state: string): Promise<string> => {
    const entries: unknown[] = [];
    const signal = AbortSignal.timeout(WAIT.timeoutMs);
    for await (const event of runs.handle(open.runId).stream("chat:turns", { signal })) {
      if (event.kind !== "chunk") continue;
      entries.push(event.value);
      const entry = z.object({ turn: z.string(), state: z.string() }).parse(event.value);
      if (entry.turn === open.turn && entry.state === state) break;
    }
    signal.throwIfAborted();
    return JSON.stringify(entries);
  };
  const ask = async (client: Sdk.Client, number: number): Promise<string> => {
    open = await say(client, `Refund ${number}`);
    const approvals = (await readUntil(client, "waiting")).matchAll(/"approval":\{"id":"(.*?)"/g);
    return [...approvals].at(-1)?.[1] ?? assert.fail("no approval");
  };
  const decide = async (client: Sdk.Client, number: number, id: string): Promise<void> => {
    const approved = number === deployedAt || draw(2) === 0;
    await say(client, { turn: open.turn, approvals: [{ id, approved }] });
    await readUntil(client, "done");
  };
  const talk = async (client: Sdk.Client, some: readonly number[]): Promise<void> => {
    for (const number of some) await decide(client, number, await ask(client, number));
  };
  const refund = tool({
    inputSchema: z.object({ order: z.string() }),
    execute: (input) => refunds.push(input.order),
  });
  const options = {
    name,
    model,
    tools: { refund },
    toolApproval: { refund: "user-approval" },
  } as const;
  let approvalId = "";
  return {
    code: ({ ai }) => ({ workflows: [ai.durableChat(options)] }),
    async begin(client) {
      await talk(client, numbers.slice(0, deployedAt));
      approvalId = await ask(client, deployedAt);
    },
    async finish(client) {
      await decide(client, deployedAt, approvalId);
      await talk(client, numbers.slice(deployedAt + 1));
      return { refunds, history: (await readUntil(client, "done")).replaceAll(UUID, "id") };
    },
  };
}

async function endOfRun({ runs }: Sdk.Client, id: string) {
  const { state, output, error } = await runs.wait(id, WAIT);
  return { state, output, code: error?.code };
}

async function endOfJob(client: Sdk.Client, id: string) {
  await Promise.allSettled([client.job(id).result(WAIT)]);
  const { state, result, error } = await client.job(id).get();
  assert.match(state, /succeeded|dead/);
  return { state, result, code: error?.code };
}
