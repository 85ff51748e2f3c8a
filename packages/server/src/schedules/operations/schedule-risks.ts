/** The sources of risks about schedules. */
import { incidentSource } from "../../engine/dispatch/risks/incident-source.ts";
import type { RiskSource } from "../../engine/dispatch/risks/risk-reader.ts";
import { removal } from "../../engine/domain/manifests/notes.ts";
import { schedulesFailing } from "../store/failing-schedule.ts";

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
];
