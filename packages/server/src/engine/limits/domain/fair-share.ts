/**
 * Queue positions under a fair share: start-time fair queueing. Without it, one customer's backlog would delay all other customers.
 *
 * Each job of a key is positioned one step behind the key's previous job, and a larger weight makes the step shorter. A key that was idle
 * begins at the lane's virtual time, the highest position leased so far, so it cannot save up a lead. The order is decided once, when a job
 * is queued, and the lease reads positions as it does in any other lane.
 *
 * @see Goyal, Vin and Cheng, "Start-Time Fair Queueing", SIGCOMM 1996
 */

/** The key of a job under a limit with a weight, and that weight. */
export interface FairShare {
  readonly key: string;
  readonly weight: number;
}

/** The distance between two jobs of a key with weight 1. The step of another weight is this number divided by the weight, rounded up. */
const STEP = 10_000;

/**
 * Returns the queue position of each job, in the order of `shares`.
 *
 * @param virtualTime the highest position that was leased from the lane
 * @param nextOf the next position of each key; this function advances it
 */
export function positionsOf(
  shares: readonly FairShare[],
  virtualTime: number,
  nextOf: Map<string, number>,
): readonly number[] {
  return shares.map(({ key, weight }) => {
    const position = Math.max(virtualTime, nextOf.get(key) ?? 0);
    nextOf.set(key, position + Math.ceil(STEP / weight));
    return position;
  });
}
