import type { Tick } from "@baton/sdk";

/**
 * What is wrong with a ledger: each tick must be there once, fired, an interval after the one before.
 *
 * @param ticks oldest first
 */
export function tickFaults(
  schedule: string,
  ticks: readonly Tick[],
  intervalMs: number,
): readonly string[] {
  return ticks.flatMap(({ outcome, nominalAt, reason }, index) => {
    const at = `${schedule} ${nominalAt.toISOString()}`;
    if (outcome !== "fired") return [`${at} ${outcome}: ${reason}`];
    const before = ticks[index - 1];
    if (before === undefined) return [];
    const gapMs = nominalAt.getTime() - before.nominalAt.getTime();
    if (gapMs === intervalMs) return [];
    return [gapMs === 0 ? `${at} twice` : `${at} comes ${gapMs} ms after the tick before it`];
  });
}
