/**
 * Forecasts when a waiting job will start, or a queue will be empty, from the recent rate of starts. Only `baton explain` and its API show
 * forecasts; no decision of the engine depends on them. The recent window is cut into equal buckets. Their mean gives the estimate, and
 * their variance gives its range. With too few starts or too much variance there is no forecast, because none is better than a wrong one.
 */

/** Jobs of a queue that started, and that came to wait in it, in one moment. */
export interface Moment {
  readonly agoMs: number;
  readonly startedCount: number;
  readonly arrivedCount: number;
}

/** Absent numbers: not known. */
export type Forecast =
  | {
      readonly kind: "known";
      readonly inMs: number;
      /** With 95 % probability, as long as nothing changes. */
      readonly earliestInMs: number;
      /** Absent: it depends on others. */
      readonly latestInMs: number | undefined;
    }
  | { readonly kind: "unknown"; readonly reason: string };

/** With fewer starts there is no forecast. */
const STARTS_MIN = 8;
/** The window reaches back until it has this many starts, and at least {@link WINDOW_MS_MIN}. Older starts say less about the next ones. */
const STARTS_WANTED = 500;
const WINDOW_MS_MIN = 10_000;
/** The window is cut into equal buckets, whose differences show how steady the pace is. */
const BUCKETS = 10;
/** Half of the 95 % interval of a mean of ten, in standard errors: Student's t with 9 degrees of freedom. */
const ERRORS = 2.26;
/** The narrowest range, as a fraction of the mean: even a pace that seemed perfectly steady changes a bit. */
const SPREAD_MIN = 0.1;
/** With a wider range than this fraction of the mean, there is no forecast. */
const SPREAD_MAX = 0.6;

/** When `aheadCount` jobs of the queue will have started, and so the next one does. */
export function forecastStart(moments: readonly Moment[], aheadCount: number): Forecast {
  return forecast(moments, aheadCount + 1, ({ startedCount }) => startedCount);
}

/** When nothing waits in a queue any more in which `waitingCount` jobs do, if jobs go on coming as they did. */
export function forecastDrain(moments: readonly Moment[], waitingCount: number): Forecast {
  if (waitingCount === 0) return { kind: "known", inMs: 0, earliestInMs: 0, latestInMs: 0 };
  return forecast(
    moments,
    waitingCount,
    ({ startedCount, arrivedCount }) => startedCount - arrivedCount,
  );
}

/** Starts and arrivals of a queue in each second, over the window that a forecast looks at. */
export function paceOf(moments: readonly Moment[]): {
  readonly startedPerSecond: number;
  readonly arrivedPerSecond: number;
} {
  const { windowMs, inside } = windowOf(moments);
  const perSecond = (count: number): number => (windowMs === 0 ? 0 : (count * 1_000) / windowMs);
  return {
    startedPerSecond: perSecond(sum(inside, ({ startedCount }) => startedCount)),
    arrivedPerSecond: perSecond(sum(inside, ({ arrivedCount }) => arrivedCount)),
  };
}

function forecast(
  moments: readonly Moment[],
  count: number,
  countOf: (moment: Moment) => number,
): Forecast {
  const { windowMs, inside } = windowOf(moments);
  const startedCount = sum(inside, (moment) => moment.startedCount);
  if (startedCount < STARTS_MIN) {
    return {
      kind: "unknown",
      reason: `Not known yet: only ${startedCount} jobs of the queue started lately.`,
    };
  }
  const buckets = Array.from({ length: BUCKETS }, () => 0);
  for (const moment of inside) {
    const bucket = Math.min(BUCKETS - 1, Math.floor((moment.agoMs / windowMs) * BUCKETS));
    buckets[bucket] = (buckets[bucket] ?? 0) + countOf(moment);
  }
  const mean = sum(buckets, (bucket) => bucket) / BUCKETS;
  // Only a drain can reach this, because it subtracts the arrivals. The test of the spread below would refuse nearly all such cases too,
  // but with a misleading reason. It would miss buckets that are all 0, whose duration is infinite.
  if (mean <= 0) {
    return {
      kind: "unknown",
      reason: "The queue is not draining: jobs arrive at least as fast as they start.",
    };
  }
  const variance = sum(buckets, (bucket) => (bucket - mean) ** 2) / (BUCKETS - 1);
  const spread = Math.max(ERRORS * Math.sqrt(variance / BUCKETS), SPREAD_MIN * mean);
  if (spread > SPREAD_MAX * mean) {
    return {
      kind: "unknown",
      reason: "Not known yet: recent throughput varies too much.",
    };
  }
  const durationAt = (perBucket: number): number => (count / perBucket) * (windowMs / BUCKETS);
  return {
    kind: "known",
    inMs: durationAt(mean),
    earliestInMs: durationAt(mean + spread),
    latestInMs: durationAt(mean - spread),
  };
}

/**
 * The latest moments, back to enough starts. The oldest one only marks the beginning of the window. Its jobs are not counted, because the
 * time that led up to them is not in the window, and the rate would be too high.
 */
function windowOf(moments: readonly Moment[]): {
  readonly windowMs: number;
  readonly inside: readonly Moment[];
} {
  const latestFirst = moments.toSorted((a, b) => a.agoMs - b.agoMs);
  const inside: Moment[] = [];
  let startedCount = 0;
  for (const moment of latestFirst) {
    if (startedCount >= STARTS_WANTED && moment.agoMs >= WINDOW_MS_MIN) break;
    inside.push(moment);
    startedCount += moment.startedCount;
  }
  const first = inside.pop();
  return { windowMs: first?.agoMs ?? 0, inside };
}

function sum<Item>(items: readonly Item[], of: (item: Item) => number): number {
  return items.reduce((total, item) => total + of(item), 0);
}
