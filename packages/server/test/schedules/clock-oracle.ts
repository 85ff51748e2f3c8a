/**
 * What schedules must do around a clock change, found by walking through it with a clock on the wall: minute by minute for
 * two days, and second by second for the two hours on either side. It knows nothing of offsets, bit sets or searches.
 */
import type { ClockChangePolicy } from "../../src/schedules/domain/rule.ts";

/** What a clock on the wall shows. */
export interface WallClock {
  readonly local: number;
  readonly month: number;
  readonly day: number;
  readonly weekday: number;
  readonly hour: number;
  readonly minute: number;
  readonly second: number;
}

interface Walk {
  readonly step: number;
  readonly from: number;
  readonly to: number;
  readonly moments: readonly { readonly instant: number; readonly clock: WallClock }[];
  /** Local times that the clock never showed, the instant of the jump, and where each would be on the old clock. */
  readonly skipped: readonly {
    readonly jump: number;
    readonly onOldClock: number;
    readonly clock: WallClock;
  }[];
}

const MINUTE = 60;
const HOUR = 3_600;
const DAY = 24 * HOUR;

/** The walks around the second of a change. */
export function walkAround(timeZone: string, change: number): { minutes: Walk; seconds: Walk } {
  const formatter = new Intl.DateTimeFormat("en-US", {
    timeZone,
    year: "numeric",
    month: "numeric",
    day: "numeric",
    hour: "numeric",
    minute: "numeric",
    hourCycle: "h23",
  });
  const shownAt = (at: number): number => {
    const [month, day, year, hour, minute] = (formatter.format(at * 1_000).match(/\d+/g) ?? []).map(
      Number,
    );
    return Date.UTC(year ?? 0, (month ?? 0) - 1, day, hour, minute) / 1_000;
  };
  const locals = new Map<number, number>();
  for (let start = change - 24 * HOUR; start <= change + 24 * HOUR; start += HOUR) {
    // Looking is slow, and a clock that has advanced by an hour in an hour was not set.
    const first = shownAt(start);
    const wasSet = shownAt(start + HOUR) !== first + HOUR;
    for (let passed = 0; passed < HOUR; passed += MINUTE)
      locals.set(start + passed, wasSet ? shownAt(start + passed) : first + passed);
  }
  const localOf = (at: number): number => {
    const second = at % MINUTE;
    return (locals.get(at - second) ?? Number.NaN) + second;
  };
  return {
    minutes: takeWalk(localOf, change - 24 * HOUR, change + 24 * HOUR, MINUTE),
    seconds: takeWalk(localOf, change - 2 * HOUR, change + 2 * HOUR, 1),
  };
}

function takeWalk(localOf: (at: number) => number, from: number, to: number, step: number): Walk {
  const moments: Walk["moments"][number][] = [];
  const skipped: Walk["skipped"][number][] = [];
  let expected = localOf(from);
  for (let instant = from; instant < to; instant += step) {
    const local = localOf(instant);
    for (let missing = expected; missing < local; missing += step) {
      const onOldClock = instant + missing - expected;
      skipped.push({ jump: instant, onOldClock, clock: readClock(missing) });
    }
    moments.push({ instant, clock: readClock(local) });
    expected = local + step;
  }
  return { step, from, to, moments, skipped };
}

/** What of a walk a rule names. */
export function matchWalk(walk: Walk, matches: (clock: WallClock) => boolean): Walk {
  return {
    ...walk,
    moments: walk.moments.filter(({ clock }) => matches(clock)),
    skipped: walk.skipped.filter(({ clock }) => matches(clock)),
  };
}

/** The instants at which a rule runs that names all of a walk, in order. */
export function expectedInstants(
  { moments, skipped, to }: Walk,
  policy: Required<ClockChangePolicy>,
): readonly number[] {
  const byLocal = new Map<number, number[]>();
  for (const { instant, clock } of moments) {
    const instants = byLocal.get(clock.local);
    if (instants === undefined) byLocal.set(clock.local, [instant]);
    else instants.push(instant);
  }
  const expected = new Set<number>();
  for (const instants of byLocal.values()) {
    const chosen = { first: instants.slice(0, 1), last: instants.slice(-1), both: instants };
    for (const instant of chosen[policy.doubled ?? "first"]) expected.add(instant);
  }
  for (const { jump, onOldClock } of skipped) {
    if (policy.skipped === "run_at_jump") expected.add(jump);
    if (policy.skipped === "shift") expected.add(onOldClock);
  }
  return [...expected].filter((instant) => instant < to).sort((a, b) => a - b);
}

let lastDay = { number: Number.NaN, month: 0, day: 0, weekday: 0 };

export function readClock(local: number): WallClock {
  const number = Math.floor(local / DAY);
  if (number !== lastDay.number) {
    const date = new Date(local * 1_000);
    lastDay = {
      number,
      month: date.getUTCMonth() + 1,
      day: date.getUTCDate(),
      weekday: date.getUTCDay(),
    };
  }
  const ofDay = local - number * DAY;
  return {
    local,
    month: lastDay.month,
    day: lastDay.day,
    weekday: lastDay.weekday,
    hour: Math.floor(ofDay / HOUR),
    minute: Math.floor(ofDay / MINUTE) % 60,
    second: ofDay % MINUTE,
  };
}
