/** Hours in which people are not to be disturbed. */
import type { z } from "zod";

import { fields, refuseAt, text, textThat } from "../../base/shape/shapes.ts";
import { compileRule } from "../../schedules/domain/compile-rule.ts";

const LocalTime = textThat("a local time like 22:00", (time) =>
  /^([01]\d|2[0-3]):[0-5]\d$/.test(time),
);

export const QuietHours = fields(
  {
    from: LocalTime.describe("Local time, such as 22:00."),
    to: LocalTime.describe("Local time, such as 07:00; the next day when it is earlier than from."),
    timeZone: text.optional().describe("IANA name. Default: UTC."),
  },
  ({ from, to }, context) => {
    if (from !== undefined && from === to) refuseAt(context, ["to"], "must differ from the start");
  },
).describe("Messages wait for the end of these hours, and are combined.");
export type QuietHours = z.output<typeof QuietHours>;

/** When the quiet hours end in which an instant lies. Undefined: it lies in none. */
export function quietUntilMs(hours: QuietHours, nowMs: number): number | undefined {
  const endMs = nextMs(hours.to, hours.timeZone, nowMs);
  const startMs = nextMs(hours.from, hours.timeZone, nowMs);
  return endMs < startMs ? endMs : undefined;
}

function nextMs(time: string, timeZone: string | undefined, afterMs: number): number {
  const [hour, minute] = time.split(":").map(Number);
  const rule = { cron: [`${minute} ${hour} * * *`], timeZone: timeZone ?? "UTC" };
  return compileRule(rule, [], "").next(afterMs)?.nominalMs ?? Infinity;
}
