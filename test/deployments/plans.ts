/** Generates the versions of a shop, and what an operator does with them. A version is known by its age, from 0 for the first. */
import * as fc from "fast-check";

import type { Code, Limit } from "./shop.ts";

const ORDER = { key: "${input.account}", ordered: true };
/** No permit comes back during a test. */
export const DAILY = { count: 3, perMs: 86_400_000, burst: 3 };
/** Outlasts every restart. */
export const LONG_GRACE_MS = 3_600_000;
/** The age of the version that ends each plan. It has every task and trigger, and lets the backlog finish. */
export const CLOSING = 3;

const perAccount = (count: number): Limit => ({ name: "account", key: "${input.account}", count });
const oneOf = (...choices: readonly (readonly Limit[])[]) => fc.constantFrom(...choices);

const declarations = fc.record({
  unit: fc.constantFrom("euros", "cents"),
  limits: fc.record({
    pay: oneOf([], [ORDER], [{ count: 3 }], [{ name: "account", ...ORDER }, { count: 5 }]),
    export: oneOf([], [{ count: 1 }], [{ count: 3 }], [{ name: "partner", count: 2 }]),
    text: oneOf([], ...["limit", "daily", "provider"].map((name) => [{ name, rate: DAILY }])),
    sync: oneOf([], [perAccount(1)], [perAccount(2)]),
  }),
  mailsOn: fc.subarray(["paid", "shipped"]),
  cron: fc.constantFrom("0 3 29 2 *", "0 4 29 2 *"),
  isScheduleOfMail: fc.boolean(),
  cancelsOn: fc.subarray(["cancelled", "refunded"]),
  hasSchemas: fc.boolean(),
  signalKey: fc.constantFrom("id", "order"),
  periodMs: fc.constantFrom(1_000, 1_100, 1_300),
  lacks: fc.subarray(["ledger", "invoice", "remind", "archive"], { maxLength: 2 }),
  untriggered: fc.subarray(["ledger", "invoice", "remind"], { maxLength: 1 }),
  restartGraceMs: fc.constantFrom(0, 300, LONG_GRACE_MS),
});
const age = fc.integer({ min: 0, max: 2 });
const kind = <Kind extends string>(name: Kind) => fc.constant(name);
/** Workers start and stop at the same time. */
const rollout = fc.record({
  kind: kind("rollout"),
  starts: fc.array(age, { minLength: 1, maxLength: 2 }),
  stops: fc.subarray([0, 1, 2]),
});
/** One worker stops, events arrive, and it starts again. `place` counts from the worker of the newest code. */
const restart = fc.record({ kind: kind("restart"), place: fc.constantFrom(0, 0, 1) });
/** `place` counts among the versions that have run. */
const setCurrent = fc.record({ kind: kind("set-current"), place: age });
const unsetCurrent = fc.record({ kind: kind("unset-current") });
const step = fc.oneof(
  { weight: 4, arbitrary: rollout },
  { weight: 3, arbitrary: restart },
  { weight: 2, arbitrary: setCurrent },
  { weight: 1, arbitrary: unsetCurrent },
);
const plan = fc.record({
  versions: fc.tuple(declarations, declarations, declarations),
  application: fc.constantFrom("unnamed", "named", "pruning", "pruning"),
  /** The first worker stops before the backlog arrives. */
  isCold: fc.boolean(),
  first: rollout.map((one) => ({ ...one, starts: one.starts.map((own) => own || 2) })),
  steps: fc.array(step, { minLength: 3, maxLength: 5 }),
  last: age,
});

/** Every second one has versions, so even a short list has both kinds. */
export const plans = async (seed: number, numRuns: number) =>
  (await fc.sample(fc.noBias(plan), { seed, numRuns })).map((one, index) => ({
    ...one,
    hasVersions: index % 2 === 0,
  }));

/** Another version gets a share, and is then promoted or aborted. `place` counts among the versions that are not current. */
const canary = fc.record({
  kind: kind("canary"),
  place: fc.constantFrom(0, 1),
  percent: fc.constantFrom(5, 50, 100),
});

/** A canary that is rolled back has been promoted first. */
const ENDS = ["abort", "promote", "rollback"] as const;

/** Plans of a named application that begin, over the backlog, with two canaries that end differently. */
export async function canaryPlans(seed: number, numRuns: number): Promise<readonly Plan[]> {
  const drawn = await fc.sample(fc.noBias(canary), { seed, numRuns: 2 * numRuns });
  return (await plans(seed, numRuns)).map((one, index) => ({
    ...one,
    application: one.application === "unnamed" ? "named" : one.application,
    canaries: drawn
      .slice(2 * index, 2 * index + 2)
      .map((own, at) => ({ ...own, end: ENDS[(index + at) % ENDS.length] ?? "abort" })),
    steps: one.steps.slice(0, 1),
  }));
}

export interface Canary {
  readonly kind: "canary";
  readonly place: number;
  readonly percent: number;
  readonly end: (typeof ENDS)[number];
}

export type Plan = Awaited<ReturnType<typeof plans>>[number] & {
  readonly canaries?: readonly Canary[];
};
export type Step = Plan["steps"][number] | Canary;

export function codeOf({ versions, application, hasVersions }: Plan, own: number): Code {
  const { restartGraceMs, ...declared } = versions[own] ?? {
    ...versions[0],
    limits: { pay: [], export: [{ count: 8 }], text: [], sync: [] },
    lacks: [],
    untriggered: [],
    restartGraceMs: 0,
  };
  const prune = application === "pruning";
  // The first version has what the operator pauses and what has a history. Without `prune`, only a subscription can leave.
  const mayLeave = (name: string) => name === "ledger" || (prune && own !== 0);
  const isOuter = own === 0 || own === CLOSING;
  return {
    ...declared,
    worker: {
      source: application === "unnamed" ? "worker" : "shop",
      version: hasVersions ? `1.${9 + own}` : "",
      ...(prune && { prune }),
      restartGraceMs,
    },
    maxAttempts: 5 + own,
    limits: { ...declared.limits, ...(isOuter && { sync: [perAccount(2)] }) },
    lacks: prune ? declared.lacks.filter(mayLeave) : [],
    untriggered: declared.untriggered.filter(mayLeave),
  };
}
