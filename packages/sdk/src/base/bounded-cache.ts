/**
 * An LRU cache of at most `bytesMax`, keys included. A value above that size is not cached, and is computed again each time.
 * lru-cache 11.5 would do the same, but would add 3.2 MiB to every install of the SDK.
 *
 * @returns a function that gives the value of a key, and makes it if it is absent
 */
export function boundedCache<Value>(
  bytesMax: number,
  bytesOf: (value: Value) => number,
): (key: string, make: () => Value) => Value {
  const entries = new Map<string, { readonly value: Value; readonly bytes: number }>();
  let totalBytes = 0;
  return (key, make) => {
    let entry = entries.get(key);
    if (entry === undefined) {
      const value = make();
      entry = { value, bytes: bytesOf(value) + 2 * key.length };
      if (entry.bytes > bytesMax) return value;
      totalBytes += entry.bytes;
    }
    entries.delete(key);
    entries.set(key, entry);
    for (const [oldest, { bytes }] of entries) {
      if (totalBytes <= bytesMax) break;
      entries.delete(oldest);
      totalBytes -= bytes;
    }
    return entry.value;
  };
}
