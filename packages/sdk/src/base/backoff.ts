/**
 * A delay that doubles each time, up to a bound. Callers that must not all return at once multiply it by a random factor.
 *
 * @param count the delays before this one, so 0 gives `firstMs`
 */
export function backoffMs(count: number, firstMs: number, maxMs: number): number {
  return Math.min(maxMs, firstMs * 2 ** count);
}
