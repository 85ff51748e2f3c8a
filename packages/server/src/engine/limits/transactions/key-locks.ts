/** Maps the keys of limits to a fixed number of advisory locks. */

/** All keys share this number of locks. A transaction with a thousand keys takes few, and one customer seldom waits for another. */
const LOCKS = 64;

/** The locks of keys, ascending. All servers must give a key the same one. */
export function locksOf(keys: readonly string[]): readonly number[] {
  const locks = new Set<number>();
  for (const key of keys) {
    let hash = 0;
    for (let index = 0; index < key.length; index += 1) {
      hash = (hash * 31 + key.charCodeAt(index)) % 1_000_003;
    }
    locks.add(hash % LOCKS);
  }
  return [...locks].sort((a, b) => a - b);
}
