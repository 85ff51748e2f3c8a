/**
 * A repair reads up to 1,000 child runs in one transaction. If each statement waited for the one before it, a database that answers in 30 ms
 * would make the repair time out on every try, and the run could not be repaired at all.
 */

/** Bounds the states and histories that are in memory at once. */
const CHILDREN_AT_ONCE = 25;

/** Works on several children at once, so that their statements share round trips. The results have the order of the children. */
export async function mapChildren<Child, Result>(
  children: readonly Child[],
  work: (child: Child) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < children.length; at += CHILDREN_AT_ONCE)
    results.push(...(await Promise.all(children.slice(at, at + CHILDREN_AT_ONCE).map(work))));
  return results;
}
