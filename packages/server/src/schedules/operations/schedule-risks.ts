/** The sources of risks about schedules. */
import { show } from "../../base/names.ts";
import { incidentSource } from "../../engine/risks/dispatch/incident-source.ts";
import type { RiskSource } from "../../engine/risks/dispatch/risk-reader.ts";
import { removal } from "../../engine/deployments/domain/notes.ts";
import { schedulesFailing } from "../store/failing-schedule.ts";
import { gapsListed } from "../store/inactive-schedule.ts";

export const SCHEDULE_RISKS: readonly RiskSource[] = [
  incidentSource({
    schedule_undeclared: (schedule) => ({
      schedule,
      repairs: [removal("schedules delete", schedule)],
    }),
  }),
  {
    kinds: ["schedule_failing"],
    find: async (db, query) =>
      (await schedulesFailing(db, query)).map(({ failureCount, ...row }) => ({
        kind: "schedule_failing",
        ...row,
        name: row.schedule,
        message: `Its last ${failureCount === 1 ? "tick has" : `${failureCount} ticks have`} failed.`,
      })),
  },
  {
    kinds: ["schedule_ticks_missed"],
    find: async (db, query) =>
      (await gapsListed(db, query)).map(({ fromMs, toMs, tickCount, replacement, ...row }) => ({
        kind: "schedule_ticks_missed",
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
      })),
  },
];
