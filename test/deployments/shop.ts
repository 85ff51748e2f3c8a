/** A version of an application, from its description. shop.py is the same. It uses only what the releases have. */
import { setTimeout as sleep } from "node:timers/promises";

import { durable, task } from "@baton/sdk";
import { z } from "zod";

/** Long enough for two jobs to overlap if a limit lets them. */
const WORK_MS = 100;

export interface Limit {
  readonly name?: string;
  readonly key?: string;
  readonly ordered?: boolean;
  readonly count?: number;
  readonly rate?: { readonly count: number; readonly perMs: number; readonly burst: number };
}

export interface Code {
  /** Options of its workers. */
  readonly worker: {
    readonly source: string;
    readonly version: string;
    readonly prune?: boolean;
    readonly restartGraceMs?: number;
  };
  /** In which its templates give amounts, and its handlers read them. */
  readonly unit: "euros" | "cents";
  readonly maxAttempts: number;
  readonly limits: Readonly<Record<"pay" | "export" | "text" | "sync", readonly Limit[]>>;
  readonly mailsOn: readonly string[];
  readonly cron: string;
  readonly isScheduleOfMail: boolean;
  readonly cancelsOn: readonly string[];
  /** The schemas refuse the inputs of the other unit. */
  readonly hasSchemas: boolean;
  /** The field of the event by which its `signalOn` finds a run. */
  readonly signalKey: string;
  /** The length of the periods of `invoice`. */
  readonly periodMs: number;
  /** The tasks that it does not have. */
  readonly lacks: readonly string[];
  /** The tasks that it has without their subscription or schedule. */
  readonly untriggered: readonly string[];
}

/** What a handler has done. All times are milliseconds since 1970, by the clock of this machine. */
export interface Effect {
  readonly name: string;
  /** Of an order or a job. For a tick, its time. */
  readonly id: number;
  readonly atMs: number;
  readonly cents?: number;
  /** The start of an export, or of an invoice's period. */
  readonly fromMs?: number;
}

export function shop(code: Code, book: (effect: Effect) => void) {
  const { unit, maxAttempts, limits, cron } = code;
  const on = {
    event: "placed",
    input: {
      id: "${payload.id}",
      account: "${payload.account}",
      amount: `\${payload.${unit}}`,
      unit,
    },
  };
  const schema = z.object({
    id: z.number(),
    account: z.number(),
    amount: z.number(),
    unit: code.hasSchemas ? z.literal(unit) : z.string(),
  });
  const effect = (name: string, id: number, more: Partial<Effect> = {}) =>
    book({ name, id, atMs: Date.now(), ...more });
  const charge = (name: string, { id, amount }: { id: number; amount: number }) =>
    effect(name, id, { cents: unit === "euros" ? 100 * amount : amount });
  const plain = (name: string, own: readonly Limit[] = []) =>
    task({ name, limits: own, run: ({ id }: { id: number }) => effect(name, id) });
  const isTriggered = (name: string) => !code.untriggered.includes(name);

  const pay = task({
    name: "pay",
    on,
    input: schema,
    maxAttempts,
    limits: limits.pay,
    async run(input: { id: number; amount: number }) {
      // So that the next payment of its account would pass it, if nothing kept their order.
      if (input.id % 2 === 1) await sleep(WORK_MS);
      charge("pay", input);
    },
  });
  const ledger = task({
    name: "ledger",
    on: isTriggered("ledger") ? [on] : [],
    run: (input: { id: number; amount: number }) => charge("ledger", input),
  });
  const exporting = task({
    name: "export",
    limits: limits.export,
    async run({ id }: { id: number }) {
      const fromMs = Date.now();
      await sleep(WORK_MS);
      effect("export", id, { fromMs });
    },
  });
  const invoice = task({
    name: "invoice",
    run: ({ start, end }: { start: string; end: string }) =>
      effect("invoice", Date.parse(end), { fromMs: Date.parse(start) }),
  });
  const periods = {
    every: { intervalMs: code.periodMs },
    overlap: "buffer_all",
    catchUp: "all",
    input: { start: "${tick.intervalStart}", end: "${tick.intervalEnd}" },
  } as const;
  const remind = task({
    name: "remind",
    run: ({ id }: { id: number | string }) => effect("remind", Number(id)),
  });
  const reminders = { every: "1s", input: { id: "${tick.nominalMs}" } } as const;
  const mail = task({ name: "mail", on: code.mailsOn, run: () => null });
  const report = task({ name: "report", run: () => null });
  const yearly = { name: "yearly", cron };
  const bill = durable({
    name: "bill",
    on,
    input: schema,
    signalOn: {
      event: "settled",
      key: `\${payload.${code.signalKey}}`,
      runKey: "${input.id}",
      signal: "settled",
    },
    cancelOn: code.cancelsOn.map((event) => ({
      event,
      key: "${payload.id}",
      runKey: "${input.id}",
    })),
    async run(input: { id: number; amount: number }, ctx) {
      // So that another version can continue the run.
      await ctx.sleep("pause", 100);
      await ctx.waitFor("settled");
      await ctx.step("bill", () => charge("bill", input));
    },
  });
  const renew = durable({
    name: "renew",
    async run({ id, term }: { id: number; term: number }, ctx) {
      await ctx.step("notice", () => effect("notice", id));
      await ctx.sleep("term", term);
      await ctx.step("renew", () => effect("renew", id));
    },
  });
  const tasks = [
    ...[pay, ledger, exporting, plain("text", limits.text), plain("sync", limits.sync)],
    plain("archive"),
    isTriggered("invoice") ? invoice.schedule(periods) : invoice,
    isTriggered("remind") ? remind.schedule(reminders) : remind,
    ...(code.isScheduleOfMail ? [mail.schedule(yearly), report] : [mail, report.schedule(yearly)]),
  ];
  return {
    ...code.worker,
    tasks: tasks.filter(({ name }) => !code.lacks.includes(name)),
    workflows: [bill, renew],
  };
}
