/** The sources of risks about app events. */
import { COUNT_MAX } from "../../base/limits.ts";
import { targetText, workflowOfTarget } from "../../engine/deployments/domain/manifest.ts";
import { gapsUndecided } from "../store/gap.ts";
import type { RiskSource } from "../../engine/risks/dispatch/risk-reader.ts";
import { rowSource } from "../../engine/risks/dispatch/row-source.ts";
import { removal } from "../../engine/deployments/domain/notes.ts";
import { eventRepairs } from "../../engine/ordering/domain/blocker.ts";
import {
  eventsQuarantined,
  runsUnsubscribed,
  subscriptionsUndeclared,
} from "../store/event-risk.ts";

export const EVENT_RISKS: readonly RiskSource[] = [
  rowSource("app_event_quarantined", eventsQuarantined, (row) => ({
    ...row,
    name: `${row.event} ${row.eventId}`,
    repairs: eventRepairs(row.event, row.eventId),
    bulkRepair: {
      summary: "Once the cause is fixed, deliver all of this name",
      name: "app-events retry",
      operands: [row.event],
      flags: { all: true },
    },
  })),
  rowSource("subscription_undeclared", subscriptionsUndeclared, (row) => ({
    ...row,
    repairs: [removal("app-events unsubscribe", row.id)],
  })),
  rowSource(
    "app_events_missed",
    gapsUndecided,
    ({ target, count, replacement, isRequested, ...row }) => ({
      ...row,
      name: `${workflowOfTarget(target) ?? target} on ${row.event}`,
      detail:
        `It has missed ${count >= COUNT_MAX ? "at least " : ""}${count} ${count === 1 ? "event" : "events"}.` +
        (replacement === null
          ? ""
          : ` The ${replacement} was active in its place, and may have done the same work.`) +
        (isRequested
          ? ` Its replay starts when you have replayed or dismissed the missed events of the other subscriptions of ${targetText(target)}.`
          : ""),
      repairs: [
        { summary: "Deliver the missed events", name: "app-events replay", operands: [row.id] },
        {
          summary: "Give them up",
          name: "app-events replay",
          operands: [row.id],
          flags: { dismiss: true },
        },
      ],
    }),
  ),
  {
    kinds: ["run_unsubscribed"],
    explains: ["run"],
    find: async (db, query) =>
      (await runsUnsubscribed(db, query)).map((row) => ({
        kind: "run_unsubscribed",
        ...row,
        name: row.runId,
      })),
  },
];
