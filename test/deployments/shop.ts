/** A version of an application, from its description. shop.py is the same. It uses only what the last release has. */
import { durable, task } from "@baton/sdk";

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
}

/** @param book gets a line for each effect */
export function shop(code: Code, book: (line: string) => void) {
  const { source, version, unit, maxAttempts, limits, cron } = code;
  const on = {
    event: "placed",
    input: { id: "${payload.id}", account: "${payload.account}", amount: `\${payload.${unit}}` },
  };
  const effect = (name: string, { id, amount }: { id: number; amount: number }) =>
    book(`${name} ${id} ${unit === "euros" ? 100 * amount : amount}`);
  const schedule = { name: "yearly", cron };
  const pay = task({
    name: "pay",
    on,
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
    cancelOn: code.cancelsOn.map((event) => ({
      event,
      key: "${payload.id}",
      runKey: "${input.id}",
    })),
    async run(input: { id: number; amount: number }, ctx) {
      // So that another version can continue the run.
      await ctx.sleep("pause", 100);
      await ctx.step("bill", () => effect("bill", input));
    },
  });
  const others = code.isScheduleOfMail
    ? [mail.schedule(schedule), report]
    : [mail, report.schedule(schedule)];
  return { source, version, tasks: [pay, ...others], workflows: [bill] };
}
