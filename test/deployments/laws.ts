/** Judges a rollout by what its handlers have done. Each law returns its violations as sentences. */
import type { Booked, Fleet } from "./fleet.ts";
import { DAILY } from "./plans.ts";
import type { Code, Limit } from "./shop.ts";

export const ACCOUNT_COUNT = 3;

/** An effect that the callers have asked for. */
export interface Request {
  readonly atMs: number;
  /** The event came before any code with this subscriber was known to be in force. */
  readonly isOptional?: boolean;
  readonly cents?: number;
  /** A pause holds it until the operator resumes everything. */
  readonly isPaused?: boolean;
  /** How long its run sleeps first. */
  readonly sleepMs?: number;
}

/** What the callers and the operator have done. */
export interface Story {
  /** By {@link keyOf}. */
  readonly requests: Map<string, Request>;
  pausedAtMs: number;
  resumedAtMs: number;
}

export const keyOf = ({ name, id }: Pick<Booked, "name" | "id">) => `${name} ${id}`;

export function violations(story: Story, fleet: Fleet): readonly string[] {
  return [
    ...missing(story, fleet),
    ...surplus(story, fleet),
    ...brokenPeriods(fleet),
    ...lostPauses(story, fleet),
    ...exceededCounts(story, fleet),
    ...exceededRates(story, fleet),
    ...brokenOrders(story, fleet),
  ];
}

/** Empty once all work is done, and both schedules have ticked since the end of the pauses. */
export function missing({ requests, resumedAtMs }: Story, fleet: Fleet): readonly string[] {
  const booked = new Set(fleet.effects.map(keyOf));
  return [
    ...[...requests]
      .filter(([key, { isOptional }]) => isOptional !== true && !booked.has(key))
      .map(([key]) => `${key} is missing`),
    ...["invoice", "remind"]
      .filter((name) => !named(fleet, name).some(({ id }) => id > resumedAtMs))
      .map((name) => `the schedule ${name} has stopped`),
    ...seams(fleet)
      .filter(({ endMs, startMs }) => endMs < startMs)
      .map(({ endMs, startMs }) => `no invoice covers ${startMs - endMs} ms from ${endMs}`),
  ];
}

function* surplus({ requests }: Story, { effects }: Fleet) {
  for (const [key, own] of Map.groupBy(effects, keyOf)) {
    const places = own.map(({ atMs, worker }) => `at ${atMs} in version ${worker.age}`);
    if (own.length > 1) yield `${key} happened ${places.join(" and ")}`;
    const { cents, sleepMs = 0, atMs = 0 } = requests.get(key) ?? {};
    for (const effect of own) {
      if (effect.cents !== cents) yield `${key} has ${effect.cents} cents instead of ${cents}`;
      if (effect.atMs < atMs + sleepMs) yield `${key} woke too early`;
    }
  }
}

function brokenPeriods(fleet: Fleet): readonly string[] {
  return seams(fleet)
    .filter(({ endMs, startMs }) => endMs > startMs)
    .map(({ endMs, startMs }) => `two invoices cover ${endMs - startMs} ms from ${startMs}`);
}

/** Where one period ends and the next one starts. */
function seams(fleet: Fleet) {
  const periods = named(fleet, "invoice").sort((one, other) => one.id - other.id);
  return periods
    .slice(1)
    .map(({ fromMs = 0 }, at) => ({ endMs: periods[at]?.id ?? 0, startMs: fromMs }));
}

function* lostPauses({ requests, pausedAtMs, resumedAtMs }: Story, fleet: Fleet) {
  for (const effect of fleet.effects)
    if (requests.get(keyOf(effect))?.isPaused === true && effect.atMs < resumedAtMs)
      yield `${keyOf(effect)} happened during its pause`;
  for (const { id } of named(fleet, "remind"))
    if (id > pausedAtMs && id < resumedAtMs) yield `the paused schedule ticked at ${id}`;
}

function* exceededCounts(story: Story, fleet: Fleet) {
  const exports = named(fleet, "export");
  for (const effect of exports) {
    const { fromMs: startMs = 0 } = effect;
    const counts = limitsAt(story, fleet, effect, "export").map(([one]) => one?.count ?? Infinity);
    const running = exports.filter(({ fromMs = 0, atMs }) => fromMs <= startMs && startMs < atMs);
    if (running.length > Math.max(...counts))
      yield `${keyOf(effect)} made ${running.length} at once, under a limit of ${counts.join(" or ")}`;
  }
}

/** A rate under a new name starts anew. One that leaves the code and returns does not. */
function* exceededRates(story: Story, fleet: Fleet) {
  const limited = named(fleet, "text")
    .map((effect) => limitsAt(story, fleet, effect, "text"))
    .filter((possible) => possible.every((limits) => limits.length > 0));
  const allowed = DAILY.burst * new Set(limited.flat(2).map(({ name }) => name)).size;
  if (limited.length > allowed)
    yield `${limited.length} texts were sent where rates allow ${allowed}`;
}

function* brokenOrders(story: Story, fleet: Fleet) {
  const payments = named(fleet, "pay");
  for (const effect of payments) {
    const possible = limitsAt(story, fleet, effect, "pay");
    const passed = payments.find(
      ({ id, atMs }) =>
        id < effect.id && (effect.id - id) % ACCOUNT_COUNT === 0 && atMs > effect.atMs,
    );
    if (passed !== undefined && possible.every((limits) => limits.some(({ ordered }) => ordered)))
      yield `${keyOf(effect)} has passed ${keyOf(passed)}`;
  }
}

/** The task's limits in each version that can have been in force when the job was leased. */
function limitsAt(
  { requests }: Story,
  fleet: Fleet,
  effect: Booked,
  task: keyof Code["limits"],
): readonly (readonly Limit[])[] {
  const submittedAtMs = requests.get(keyOf(effect))?.atMs ?? 0;
  return fleet
    .possibleCodes(effect.worker, submittedAtMs, effect.fromMs ?? effect.atMs)
    .map(({ limits }) => limits[task]);
}

function named({ effects }: Fleet, name: string): Booked[] {
  return effects.filter((one) => one.name === name);
}
