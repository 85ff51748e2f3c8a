/** The sources of risks about schedules. */
import { show } from "../../base/names.ts";
import { incidentSource } from "../../engine/risks/dispatch/incident-source.ts";
import type { RiskSource } from "../../engine/risks/dispatch/risk-reader.ts";
import { rowSource } from "../../engine/risks/dispatch/row-source.ts";
import { removal } from "../../engine/deployments/domain/notes.ts";
import { schedulesFailing, schedulesStalled } from "../store/failing-schedule.ts";
import { gapsListed } from "../store/inactive-schedule.ts";

export const SCHEDULE_RISKS: readonly RiskSource[] = [
  incidentSource({
    schedule_undeclared: (schedule) => ({
      schedule,
      repairs: [removal("schedules delete", schedule)],
    }),
  }),
  rowSource("schedule_failing", schedulesFailing, ({ failureCount, ...row }) => ({
    ...row,
    name: row.schedule,
    message: `Its last ${failureCount === 1 ? "tick has" : `${failureCount} ticks have`} failed.`,
  })),
  rowSource("schedule_stalled", schedulesStalled, ({ tickCount, jobId, reason, ...row }) => ({
    ...row,
    name: row.schedule,
    message:
      tickCount === 0
        ? "Its next tick is overdue."
        : `None of its last ${tickCount} ticks has succeeded.${jobId === null ? "" : ` Its latest job or run is ${jobId}.`}`,
    detail: reason === null ? undefined : `The latest skipped tick has the reason: ${reason}`,
  })),
  rowSource(
    "schedule_ticks_missed",
    gapsListed,
    ({ fromMs, toMs, tickCount, replacement, ...row }) => ({
      ...row,
      name: row.schedule,
      detail:
        `It has missed ${tickCount === 1 ? "a tick" : `${tickCount} ticks`}.` +
        (replacement === null
          ? ""
          : ` The schedule ${show(replacement)} was active in its place, and may have done the same work.`),
      repairs: [
        {
          summary: "Run the missed ticks",
          name: "schedules replay",
          operands: [row.schedule],
          flags: { from: new Date(fromMs).toISOString(), to: new Date(toMs).toISOString() },
        },
      ],
    }),
  ),
];
