/** The source that runs generated programs. It gets its SDK as an argument, and uses only what each release has. */
import type * as Sdk from "@baton/sdk";

import type { Bank } from "./bank.ts";
import type { Form, Payment, Statement } from "./programs.ts";

export interface Host {
  readonly sdk: typeof Sdk;
  readonly bank: Bank;
  readonly cancel: (program: string) => void;
}

interface Order {
  readonly program: string;
  readonly body: readonly Statement[];
}

interface Transfer {
  readonly program: string;
  readonly payment: Payment;
  readonly receipt?: unknown;
}

/** Only requests that wait for their abort take this long. */
const TIMEOUT_MS = 250;
const RETRY = { strategy: "fixed", baseMs: 1, jitter: "none" } as const;

function timesOut({ conduct }: Payment): boolean {
  return conduct === "never responds" || conduct === "acts late";
}

export function jobOptionsOf(payment: Payment) {
  const { maxAttempts } = payment;
  return { maxAttempts, retry: RETRY, ...(timesOut(payment) && { attemptTimeoutMs: TIMEOUT_MS }) };
}

export function tasksOf(host: Host): Sdk.Task[] {
  const { sdk, bank } = host;
  return [
    sdk.task({ name: "charge", run: (transfer: Transfer, ctx) => charge(host, transfer, ctx) }),
    sdk.task({
      name: "refund",
      run: ({ payment, receipt }: Transfer) => bank.refund(sdk, payment, receipt),
    }),
    sdk.task({
      name: "arrive",
      run: (program: string) => bank.event(`waits ${program}`).resolve(),
    }),
  ];
}

function charge(
  { sdk, bank, cancel }: Host,
  { program, payment }: Transfer,
  { idempotencyKey: key, signal }: Pick<Sdk.StepContext, "idempotencyKey" | "signal">,
): Promise<string> {
  return bank.charge(payment, { sdk, key, signal, cancel: () => cancel(program) });
}

/** Its output has each receipt, and the code of each error that it has caught. */
export function orderFunction(host: Host, form?: Form): Sdk.Workflow {
  const name = form ?? "order";
  const { sdk, bank } = host;
  const run = async ({ program, body }: Order, ctx: Sdk.WorkflowContext): Promise<unknown> => {
    const pay = (payment: Payment): Promise<unknown> => {
      const { id, via, undo, maxAttempts } = payment;
      const transfer = { program, payment };
      const compensate =
        undo === "call"
          ? { call: "refund", input: (receipt: unknown) => ({ ...transfer, receipt }) }
          : (receipt: unknown) => bank.refund(sdk, payment, receipt);
      const undoing = {
        ...(undo !== "none" && { compensate }),
        ...(form !== undefined && maxAttempts > 1 && { idempotent: true }),
      };
      if (via === "call")
        return ctx.call(id, "charge", transfer, { ...jobOptionsOf(payment), ...undoing });
      return ctx.step(id, (step) => charge(host, transfer, step), {
        ...{ maxAttempts, retry: RETRY, timeoutMs: timesOut(payment) ? TIMEOUT_MS : 0 },
        ...undoing,
      });
    };
    const runBlock = async (block: readonly Statement[]): Promise<unknown[]> => {
      const results: unknown[] = [];
      for (const one of block) results.push(await runOne(one));
      return results;
    };
    const runOne = async (one: Statement): Promise<unknown> => {
      switch (one.kind) {
        case "pay":
          return pay(one.payment);
        case "race":
          return ctx.race(`race ${one.loser.id}`, { won: pay(one.winner), lost: pay(one.loser) });
        case "all": {
          const branches = one.branches.map((payments) =>
            runBlock(payments.map((payment) => ({ kind: "pay", payment }))),
          );
          return Promise.all([pay(one.failing), ...branches]).finally(() => {
            for (const { id } of one.branches.flat()) bank.event(`thrown past ${id}`).resolve();
          });
        }
        case "catch":
          return runBlock(one.body).catch((error: unknown) => {
            if (!(error instanceof sdk.StepFailed)) throw error;
            return `caught ${error.code}`;
          });
        case "child":
          return ctx.call(one.id, { workflow: name }, { program, body: one.body });
        case "throw":
          throw new globalThis[one.error]("The order is invalid.");
        case "deployment":
          bank.event(`waits ${program}`).resolve();
          return ctx.waitFor("deployed");
      }
    };
    return runBlock(body);
  };
  if (form === undefined) return sdk.workflow({ name, run });
  return sdk.durable({ name, run, pin: form === "pinned" });
}

/** For a worker with one slot. Its output says whether it has had the page to itself. */
export function scrapeFunction({ sdk, bank }: Host): Sdk.Workflow {
  return sdk.workflow({
    name: "scrape",
    async run({ program }: Order, ctx) {
      await ctx.step("open", () => void (bank.page = program));
      return ctx.step("read", () => bank.page === program);
    },
  });
}

/** The same statements as a graph. A caught one is optional, and a child is the one item of an `each`. */
export function graphOf({
  program,
  body,
}: Order): Pick<Sdk.WorkflowDefinition, "steps" | "output"> {
  const entries = body.flatMap((one) => stepsOf(program, one));
  const steps = entries.map(([name, step], index) => [
    name,
    { ...step, needs: entries[index - 1]?.[0] },
  ]);
  const output = entries.map(([name]) => [`\${${name}.output}`, `\${${name}.error.code}`]);
  return { steps: Object.fromEntries(steps), output };
}

function stepsOf(program: string, one: Statement): (readonly [string, object])[] {
  if (one.kind === "deployment")
    return [
      ["arrive", { task: "arrive", input: program }],
      ["deployed", { wait: { signal: "deployed" } }],
    ];
  if (one.kind === "child")
    return [[one.id, { each: [0], steps: graphOf({ program, body: one.body }).steps }]];
  if (one.kind === "catch")
    return one.body
      .flatMap((inner) => stepsOf(program, inner))
      .map(([name, step]) => [name, { ...step, optional: true }]);
  if (one.kind !== "pay") throw new Error(`a graph has no ${one.kind}`);
  const { payment } = one;
  const input = { program, payment };
  const compensate = { task: "refund", input: { ...input, receipt: `\${${payment.id}.output}` } };
  const undoing = payment.undo === "none" ? {} : { compensate };
  return [[payment.id, { task: "charge", input, ...jobOptionsOf(payment), ...undoing }]];
}
