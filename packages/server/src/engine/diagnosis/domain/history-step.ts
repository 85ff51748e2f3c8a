const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const STEPS_MS = [1, 5, 15, 30, 60, 180, 360, 720].map((minutes) => minutes * MINUTE_MS);
/** As many as a chart can show. */
const POINTS_MAX = 100;

/** How much time each point of a chart stands for: a round number, so that points stay the same from one look to the next. */
export function historyStepMs(spanMs: number): number {
  return STEPS_MS.find((stepMs) => spanMs / stepMs <= POINTS_MAX) ?? 24 * HOUR_MS;
}
