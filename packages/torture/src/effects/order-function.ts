/** The code of a generated durable function. */
import { Fatal, type ReceivedMessage, type StepContext, type WorkflowContext } from "@baton/sdk";

import type { Beliefs, Entry } from "./bank.ts";
import type { Block, Form, OrderPlan, Payment, Statement } from "./order-plan.ts";

/** What steps can do to the world. */
export interface Teller {
  /** Payments that are steps have a limit. Older releases refuse that option. */
  readonly isLimited?: boolean;
  book(entry: Entry): void;
  hasOutage(): boolean;
  /** Network latency. @param isLong beyond `LATE_MS` */
  delay(isLong?: boolean): Promise<void>;
}

export interface OrderInput {
  /** Identifies the books, for a run and its children. */
  readonly order: string;
  readonly plan: OrderPlan;
  /** Of earlier generations. */
  readonly beliefs?: Beliefs;
  /** The run only makes the payment that a message names. */
  readonly isClerk?: boolean;
}

export interface Transfer {
  readonly order: string;
  /** The run and its generation. */
  readonly scope: string;
  readonly payment: Payment;
  /** Of a refund: the key of its charge. */
  readonly of?: string;
}

export const TRANSFER_TASK = "bank-transfer";
export const ORDER_FUNCTION = "bank-order";
export const LATE_MS = 200;
const SLEEP_MS = 300;

/** A charge or a refund, as the code of a step or as the handler of `TRANSFER_TASK`. */
export async function transfer(
  teller: Teller,
  { scope, payment: { id, fault, undo }, of }: Transfer,
  { idempotencyKey: key, signal }: Pick<StepContext, "idempotencyKey" | "signal">,
): Promise<{ readonly key: string }> {
  const has = (one: Payment["fault"]): boolean => fault === one && teller.hasOutage();
  if (undo === "none") teller.book({ kind: "start", id, scope });
  await teller.delay(of === undefined && has("late"));
  if (has(of === undefined ? "declined" : "refund_fails")) throw new Fatal("refused by the bank");
  if (of !== undefined) teller.book({ kind: "refund", key: of, isOfKnown: undo === "known key" });
  else teller.book({ kind: "charge", id, key, scope, isUndoable: undo !== "none" });
  await teller.delay();
  if (fault === "none") signal.throwIfAborted();
  if (of === undefined && has("lost")) throw new Error("the response was lost");
  return { key, ...(of === undefined && has("unstorable") && { cents: 5n }) };
}

interface Place extends OrderInput {
  readonly ctx: WorkflowContext<OrderInput>;
  readonly teller: Teller;
  readonly beliefs: Beliefs;
  readonly scope: string;
  /** The name of the signals of this branch. */
  readonly channel: string;
}

export async function runOrder(
  input: OrderInput,
  ctx: WorkflowContext<OrderInput>,
  teller: Teller,
): Promise<Beliefs> {
  const { generations } = input.plan;
  const { id, generation } = ctx.run;
  const beliefs = structuredClone(input.beliefs) ?? { paid: [], unpaid: [], read: {} };
  const place = { ...input, ctx, teller, beliefs, scope: `${id} ${generation}`, channel: "main" };
  if (input.isClerk === true) await serveAsClerk(place);
  await runBlock(place, generations[generation - 1] ?? []);
  if (generation < generations.length) return ctx.continueAsNew({ ...input, beliefs });
  // A signal that was lost shows as a gap.
  if ("main" in beliefs.read) await runStatement(place, { kind: "signal", id: "last" });
  return structuredClone(beliefs);
}

async function runBlock(place: Place, block: Block): Promise<void> {
  for (const one of block) {
    if (one.kind === "return") return;
    await runStatement(place, one);
  }
}

async function runStatement(place: Place, one: Statement): Promise<unknown> {
  const { ctx, teller, beliefs, scope, order } = place;
  const { id } = one;
  switch (one.kind) {
    case "pay":
      return pay(place, one).then(
        () => beliefs.paid.push(id),
        (error: unknown) => {
          beliefs.unpaid.push(id);
          throw error;
        },
      );
    case "sleep":
      return ctx.sleep(id, SLEEP_MS);
    case "signal":
      return readerOf(place)(await nextSignal(place));
    case "send":
    case "ask":
      return payByClerk(place, one.kind, id);
    case "approval":
      return ctx.approval(id);
    case "bids":
      return takeBids(place, id);
    case "race":
      return race(place, one);
    case "all":
    case "settled": {
      const branches = one.branches.map((block, index) =>
        runBlock({ ...place, channel: `${id}-${index}` }, block),
      );
      return one.kind === "all" ? Promise.all(branches) : Promise.allSettled(branches);
    }
    case "catch":
      return runBlock(place, one.body).catch(() => undefined);
    case "lock":
      try {
        await ctx.step(`lock ${id}`, () => teller.book({ kind: "lock", id, scope }));
        return await runBlock(place, one.body);
      } finally {
        await ctx.cleanup(async () => {
          await ctx.sleep(`settle ${id}`, 10);
          await ctx.step(`unlock ${id}`, () => teller.book({ kind: "unlock", id, scope }));
        });
      }
    case "child": {
      const own = { generations: [one.body] };
      return ctx.call(id, { workflow: ORDER_FUNCTION }, { order, plan: own });
    }
    case "note":
      return (await ctx.step(id, () => ({ text: "note" }))).text.length;
    case "patch":
      return ctx.patched(id) && ctx.sleep(id, SLEEP_MS);
    case "check":
      return ctx.step(id, () => Promise.reject(new Fatal("the added check fails")));
    case "return":
      return undefined;
  }
}

function nextSignal({ ctx, channel, plan }: Place): Promise<unknown> {
  return plan.hasMessages === true ? ctx.receive(channel) : ctx.waitFor(channel);
}

/** Notes what `nextSignal` gives. The payload of a message is published, and is its reply. */
function readerOf({ ctx, beliefs, channel }: Place): (signal: unknown) => void {
  const read = (beliefs.read[channel] ??= []);
  return (signal) => {
    // `durable` must see a reaction to a signal that comes beside other branches.
    if (!isMessage(signal)) void ctx.publish(channel, signal);
    if (!isMessage(signal)) return void read.push(signal);
    read.push(signal.payload);
    void ctx.publish(channel, signal.payload);
    void signal.reply(signal.payload);
  };
}

function isMessage(signal: unknown): signal is ReceivedMessage {
  return Reflect.get(Object(signal), "reply") !== undefined;
}

/** Has another run, the clerk, make the payment. If Baton sent the message twice, a second clerk would charge again. */
async function payByClerk(
  { ctx, order, plan, beliefs }: Place,
  kind: string,
  id: string,
): Promise<void> {
  const input = { order, plan: { ...plan, generations: [] }, isClerk: true };
  const to = { workflow: ORDER_FUNCTION, key: `${order} ${id}`, start: { input } };
  const message = { name: "pay", payload: id };
  if (kind === "ask") await ctx.ask(id, to, message);
  else await ctx.join(`join ${id}`, (await ctx.send(id, to, message)).runId);
  beliefs.paid.push(id);
}

async function serveAsClerk(place: Place): Promise<void> {
  const { payload: id, reply } = await place.ctx.receive<string>("pay");
  await pay(place, { kind: "pay", id, name: id, via: "step", undo: "none", fault: "none" });
  await reply();
}

function pay({ ctx, teller, order, scope }: Place, payment: Payment): Promise<unknown> {
  type Receipt = { readonly key: string };
  const charge = { order, scope, payment };
  const refund = (of: string, step: StepContext): unknown =>
    transfer(teller, { ...charge, of }, step);
  const settle = async (of: string, step: StepContext): Promise<object> => {
    await refund(of, step);
    return { settled: true };
  };
  const undo = {
    none: {},
    result: { compensate: ({ key }: Receipt, step: StepContext) => refund(key, step) },
    key: { compensate: { byKey: settle } },
    "known key": { compensate: { byKey: refund } },
    call: {
      compensate: { call: TRANSFER_TASK, input: ({ key }: Receipt) => ({ ...charge, of: key }) },
    },
  }[payment.undo];
  const declared = payment.isIdempotent === true ? { idempotent: true } : {};
  const isOnce = payment.undo !== "none" && payment.isIdempotent !== true;
  const code = (step: StepContext): Promise<Receipt> => {
    if (isOnce) teller.book({ kind: "once", key: step.idempotencyKey });
    return transfer(teller, charge, step);
  };
  const options = {
    ...undo,
    ...declared,
    maxAttempts: 2,
    retry: { baseMs: 50, jitter: "none" },
  } as const;
  if (payment.via === "call")
    return ctx.call<Receipt>(payment.name, TRANSFER_TASK, charge, options);
  return ctx.step<Receipt>(payment.name, code, {
    ...options,
    timeoutMs: payment.fault === "late" ? LATE_MS : 0,
    ...(teller.isLimited === true && { limit: { name: "bank", count: 1 } }),
  });
}

async function race(place: Place, one: Extract<Statement, { kind: "race" }>): Promise<void> {
  const { ctx, beliefs } = place;
  const read = one.pay === undefined ? readerOf(place) : undefined;
  const start = (): Promise<unknown> => (one.pay ? pay(place, one.pay) : nextSignal(place));
  const forms: Record<Form, () => Promise<unknown> | typeof start> = {
    bare: start,
    function: () => start,
    nested: () => async () => {
      const branches = { first: start(), never: ctx.sleep(`${one.id} never`, "1d") };
      return (await ctx.race(`${one.id} inner`, branches)).value;
    },
  };
  const { winner, value } = await ctx.race(one.id, {
    first: forms[one.form](),
    late: ctx.sleep(`${one.id} deadline`, one.pay ? 20 : SLEEP_MS),
  });
  if (one.pay) (winner === "first" ? beliefs.paid : beliefs.unpaid).push(one.pay.id);
  else if (winner === "first") read?.(value);
}

async function takeBids(place: Place, id: string): Promise<void> {
  const { ctx } = place;
  const read = readerOf(place);
  const close = ctx.sleep(`${id} close`, SLEEP_MS);
  for (;;) {
    const { winner, value } = await ctx.race(id, { bid: nextSignal(place), close });
    if (winner === "close") return;
    read(value);
  }
}
