/** A version of an application, from its description. shop.py is the same. It uses only what the last release has. */
import { durable, task } from "@baton/sdk";
import { z } from "zod";

export interface Code {
  readonly source: string;
  readonly version: string;
  /** In which its templates give amounts, and its handlers read them. */
  readonly unit: "euros" | "cents";
  readonly maxAttempts: number;
  readonly limits: readonly { name?: string; key?: string; ordered?: boolean; count?: number }[];
  readonly mailsOn: readonly string[];
  readonly cron: string;
  readonly isScheduleOfMail: boolean;
  readonly cancelsOn: readonly string[];
  /** The schemas refuse the inputs of the other unit. */
  readonly hasSchemas: boolean;
  /** The field of the event by which its `signalOn` finds a run. */
  readonly signalKey: string;
}

/** @param book gets a line for each effect */
export function shop(code: Code, book: (line: string) => void) {
  const { source, version, unit, maxAttempts, limits, cron } = code;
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
  const effect = (name: string, { id, amount }: { id: number; amount: number }) =>
    book(`${name} ${id} ${unit === "euros" ? 100 * amount : amount}`);
  const schedule = { name: "yearly", cron };
  const pay = task({
    name: "pay",
    on,
    input: schema,
    maxAttempts,
    limits,
    run: (input: { id: number; amount: number }) => effect("pay", input),
  });
  const mail = task({
    name: "mail",
    on: code.mailsOn,
    run: () => null,
  });
  const report = task({
    name: "report",
    run: () => null,
  });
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
      await ctx.step("bill", () => effect("bill", input));
    },
  });
  const others = code.isScheduleOfMail
    ? [mail.schedule(schedule), report]
    : [mail, report.schedule(schedule)];
  return { source, version, tasks: [pay, ...others], workflows: [bill] };
}
