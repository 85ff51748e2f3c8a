/** The list of risks as samples of gauges. */
import { countOf, type Found } from "../engine/domain/risk-list.ts";
import { RISK_KINDS, severityOf, type RiskKind } from "../engine/domain/risks.ts";

type Samples = readonly { readonly labels?: readonly string[]; readonly value: number }[];

/** None for a kind that could not be read: 0 would say that all is well. */
export function kindSamples(found: readonly Found[], kind: RiskKind): Samples {
  const isUnknown = found.some((one) => one.kind === "check_failed" && one.name === kind);
  const value = countOf(found.filter((one) => one.kind === kind));
  return isUnknown && value === 0 ? [] : [{ value }];
}

export function riskSamples(found: readonly Found[]): Samples {
  return RISK_KINDS.filter((kind) => severityOf(kind) !== "notice").flatMap((kind) =>
    kindSamples(found, kind).map(({ value }) => ({ labels: [kind], value })),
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
