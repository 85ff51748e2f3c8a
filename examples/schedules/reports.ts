/**
 * A task that runs by itself: every weekday at 09:00 in Lisbon, and each minute a short one to watch.
 *
 *     npx baton worker --tasks ./examples/schedules/reports.ts --source examples
 *     npx baton schedules
 *     npx baton schedules ticks heartbeat
 */
import { task } from "@baton/sdk";
import { z } from "zod";

/** Sums up what happened between two of its ticks. */
export const report = task({
  name: "report",
  description: "Sums up the time since the report before.",
  input: z.object({ from: z.string(), to: z.string() }),
  run: ({ from, to }, ctx) => {
    ctx.log.info("reporting", { from, to });
    return { hours: (Date.parse(to) - Date.parse(from)) / 3_600_000 };
  },
})
  .schedule({
    name: "daily-report",
    cron: "0 9 * * 1-5",
    timeZone: "Europe/Lisbon",
    input: { from: "${tick.intervalStart}", to: "${tick.nominalTime}" },
  })
  .schedule({
    name: "heartbeat",
    every: { intervalMs: 60_000 },
    overlap: "skip",
    input: { from: "${tick.intervalStart}", to: "${tick.nominalTime}" },
  });
