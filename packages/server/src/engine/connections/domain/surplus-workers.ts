/**
 * How many of its workers a server sends to others, so that all have about as many. A difference of one is left alone, as is
 * everything when this server is not above the average.
 *
 * @param own    workers of this server
 * @param others workers of each other server that takes some
 */
export function surplusWorkers(own: number, others: readonly number[]): number {
  if (others.length === 0 || own - Math.min(...others) < 2) return 0;
  const sum = others.reduce((before, count) => before + count, own);
  const surplus = own - sum / (others.length + 1);
  return surplus <= 0 ? 0 : Math.max(1, Math.floor(surplus));
}
