/** The laws of docs/app-events.md. Handlers run at least once, so effects are told apart by their job or run, and not counted. */
import { check, checkEqual, type Check, type Law } from "./check.ts";
import { AUDIT_TASK, FEED, NOTES } from "./plan.ts";
import { has, type Fact } from "./trace.ts";

/** A `posted` event with its response and its deliveries. */
export interface Posted {
  readonly id: string;
  /** What the filter reads. */
  readonly total: number | "missing";
  readonly subscriberCount: number;
  readonly quarantinedCount: number;
  readonly deliveries: readonly { readonly task?: string | undefined; readonly state: string }[];
}

export function* judgePosted(event: Posted): Generator<Check> {
  const { id, total, subscriberCount, quarantinedCount, deliveries } = event;
  const isRefused = total === "missing";
  const expected = [`${FEED.name} delivered`];
  if (isRefused) expected.push(`${AUDIT_TASK} quarantined`);
  else if (total > 0) expected.push(`${AUDIT_TASK} delivered`);
  const got = deliveries.map(({ task = "", state }) => `${task} ${state}`);
  const law = isRefused ? "app-events 3" : "app-events 1";
  yield checkEqual(law, `deliveries of event ${id}`, [got.sort(), expected.sort()]);
  yield checkEqual("app-events 9", `counts of event ${id}`, [
    { subscriberCount, quarantinedCount },
    { subscriberCount: expected.length, quarantinedCount: isRefused ? 1 : 0 },
  ]);
}

/** @param delivered the jobs of the audit task, or the runs, that deliveries name */
export function* judgeEffects(
  delivered: readonly { readonly id: string; readonly state: string }[],
  facts: readonly Fact[],
): Generator<Check> {
  const owners = new Set(
    facts.flatMap((fact) => (fact.kind === "audit" || fact.kind === "reserve" ? [fact.id] : [])),
  );
  for (const { id, state } of delivered)
    yield check("app-events 3", owners.delete(id) || state !== "succeeded", `${id} had no effect`);
  for (const id of owners) yield check("app-events 3", false, `${id} ran without a delivery`);
}

/** Ways to start the runs of one key, with the law that says which events reach them. */
export const STARTS = {
  event: "app-events 5",
  call: "app-events 5",
  quarantine: "app-events 6",
  sequence: "app-events 7",
  race: "app-events 7",
} as const satisfies Record<string, Law>;

export interface RunHistory {
  readonly start: keyof typeof STARTS;
  /** In the order of their starts, except in a race. */
  readonly runs: readonly {
    readonly id: string;
    /** Of the event that started it. */
    readonly eventId: string;
    readonly state: string;
    readonly output?: unknown;
    readonly error?: { readonly message: string } | undefined;
    readonly unresolvedCount: number;
  }[];
  /** The id of the event that cancelled the last run. Absent: that run got the notes. */
  readonly closedBy: string | undefined;
  readonly facts: readonly Fact[];
}

export function* judgeRuns({ start, runs, closedBy, facts }: RunHistory): Generator<Check> {
  const states = runs.map(({ state }) => state);
  const winner = closedBy === undefined ? runs.at(-1) : undefined;
  yield checkEqual(STARTS[start], `runs ${runs.map(({ id }) => id).join(", ")}`, [
    start === "race" ? states.sort() : states,
    runs.map((run) => (run === winner ? "succeeded" : "cancelled")),
  ]);
  yield* judgeEffects(runs, facts);
  for (const [index, { id, state, output, error, unresolvedCount }] of runs.entries()) {
    const isReleased = has(facts, "release", id);
    if (state === "succeeded") {
      const law = start === "quarantine" ? "app-events 6" : "app-events 4";
      yield checkEqual(law, `signals of run ${id}`, [output, NOTES]);
      if (isReleased) yield check("app-events 8", false, `run ${id} succeeded, but was undone`);
      continue;
    }
    // A step that a fault has left in doubt may stay unresolved, if the run says so.
    if (has(facts, "reserve", id) && unresolvedCount === 0)
      yield check("app-events 8", isReleased, `run ${id} was not compensated`);
    const causes = [...runs.map(({ eventId }) => eventId), closedBy];
    const possible = start === "race" ? causes.toSpliced(index, 1) : [causes[index + 1]];
    const reason = error?.message ?? "";
    const isNamed = possible.some((cause) => cause !== undefined && reason.includes(cause));
    yield check("app-events 8", isNamed, `run ${id} has the wrong reason "${reason}"`);
  }
}
