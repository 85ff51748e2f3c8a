/** The top of an axis: a round value, whose half is round too. */

const SECOND_MS = 1_000;
const TIME_TOPS_MS = [20, 40, 60, 120, 240, 600, 1_200, 3_600, 7_200, 14_400, 43_200].map(
  (seconds) => seconds * SECOND_MS,
);
const DAY_MS = 86_400 * SECOND_MS;

export function countTop(most: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(most, 2)));
  return power * ([1, 2, 4, 6].find((digit) => digit * power >= Math.max(most, 2)) ?? 10);
}

export function durationTop(mostMs: number): number {
  if (mostMs <= 10 * SECOND_MS) return countTop(mostMs);
  return TIME_TOPS_MS.find((topMs) => topMs >= mostMs) ?? DAY_MS * countTop(mostMs / DAY_MS);
}
