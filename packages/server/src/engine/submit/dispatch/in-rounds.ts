/** Splits items into rounds in which no two have a key in common. Those of one key keep their order. */
export function inRounds<Item>(
  items: readonly Item[],
  keysOf: (item: Item) => readonly string[],
): readonly (readonly Item[])[] {
  const rounds: Item[][] = [];
  const nextRounds = new Map<string, number>();
  for (const item of items) {
    const keys = keysOf(item);
    const round = keys.reduce((most, key) => Math.max(most, nextRounds.get(key) ?? 0), 0);
    for (const key of keys) nextRounds.set(key, round + 1);
    (rounds[round] ??= []).push(item);
  }
  return rounds;
}
