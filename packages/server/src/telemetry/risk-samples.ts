/** The list of risks as samples of gauges. */
import { countOf, type Found } from "../engine/risks/domain/risk-list.ts";
import { RISK_KINDS, RISKS, severityOf, type RiskKind } from "../engine/risks/domain/risks.ts";

type Samples = readonly { readonly labels?: readonly string[]; readonly value: number }[];

/** None for a kind that could not be read: 0 would say that all is well. */
export function kindSamples(found: readonly Found[], kind: RiskKind): Samples {
  const isUnknown = found.some((one) => one.kind === "check_failed" && one.name === kind);
  const value = countOf(found.filter((one) => one.kind === kind));
  return isUnknown && value === 0 ? [] : [{ value }];
}

/**
 * The kinds of the metric `work_at_risk`. Never add one: users' rules alert on every kind that they do not know, so an upgrade would page
 * them.
 */
const WORK_AT_RISK: readonly RiskKind[] = [
  "undelivered",
  "undelivered_dropped",
  "outbox_waiting",
  "outbox_set_aside",
  "messages_unread",
  "webhook_failed",
  "app_event_quarantined",
  "subscription_undeclared",
  "run_unsubscribed",
  "publish_unroutable",
  "subscription_gap",
  "channel_deleted",
  "server_lost",
  "database_restored",
  "attempt_lost",
  "handler_abandoned",
  "schedule_undeclared",
  "key_blocked",
  "order_undeclared",
  "worker_blocked",
  "runs_deadlocked",
  "runs_paused",
];

/** Includes `check_failed` for these kinds. A kind whose check fails has no sample, so its alert would otherwise end in silence. */
export function workAtRiskSamples(found: readonly Found[]): Samples {
  const own = found.filter(
    ({ kind, name }) => kind !== "check_failed" || WORK_AT_RISK.some((one) => one === name),
  );
  return riskSamples(own, [...WORK_AT_RISK, "check_failed"]);
}

export function riskSamples(found: readonly Found[], kinds = RISK_KINDS): Samples {
  return kinds
    .filter((kind) => severityOf(kind) !== "notice")
    .flatMap((kind) => kindSamples(found, kind).map(({ value }) => ({ labels: [kind], value })));
}

export function harmSamples(found: readonly Found[]): Samples {
  return RISK_KINDS.filter(
    (kind) => severityOf(kind) !== "notice" && !RISKS[kind].isRoutine,
  ).flatMap((kind) =>
    kindSamples(found, kind).map(({ value }) => ({ labels: [RISKS[kind].harm, kind], value })),
  );
}

export function setAsideSamples(found: readonly Found[]): Samples {
  return Object.entries({ item_given_up: "given_up", item_set_aside: "retried" }).flatMap(
    ([kind, state]) => {
      const byLoop = Map.groupBy(
        found.filter((one) => one.kind === kind),
        ({ name }) => name,
      );
      return Array.from(byLoop, ([loop, own]) => ({ labels: [loop, state], value: countOf(own) }));
    },
  );
}
