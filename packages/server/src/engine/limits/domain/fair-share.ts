/**
 * Places of jobs in a line that several keys share: start-time fair queueing. Each job of a key stands a step behind the one before,
 * and the step is shorter the larger the weight is. A key that has rested begins where the line is now. So the order is decided once,
 * when a job comes, and leasing is as always.
 *
 * @see Goyal, Vin and Cheng, "Start-Time Fair Queueing", SIGCOMM 1996
 */

/** What a job's key gets of the line. */
export interface FairShare {
  readonly key: string;
  readonly weight: number;
}

/** Places between two jobs of a key with weight 1. All weights below it make whole steps that differ. */
const STEP = 10_000;

/**
 * The places of jobs, in their order.
 *
 * @param lineAt where the line is now
 * @param nextOf the next place of each key; it is moved on
 */
export function positionsOf(
  shares: readonly FairShare[],
  lineAt: number,
  nextOf: Map<string, number>,
): readonly number[] {
  return shares.map(({ key, weight }) => {
    const place = Math.max(lineAt, nextOf.get(key) ?? 0);
    nextOf.set(key, place + Math.ceil(STEP / weight));
    return place;
  });
}
