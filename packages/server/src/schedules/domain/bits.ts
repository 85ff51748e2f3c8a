/** Small sets of numbers as bits, so that "the next member" takes one instruction instead of a loop. */

/** The smallest member that is at least `from`, or -1. For sets of 0 to 30. */
export function nextBit(bits: number, from: number): number {
  if (from > 30) return -1;
  const rest = (bits >>> from) << from;
  return rest === 0 ? -1 : 31 - Math.clz32(rest & -rest);
}

/** Number of members. */
export function countBits(bits: number): number {
  let rest = bits - ((bits >>> 1) & 0x5555_5555);
  rest = (rest & 0x3333_3333) + ((rest >>> 2) & 0x3333_3333);
  return (((rest + (rest >>> 4)) & 0x0f0f_0f0f) * 0x0101_0101) >>> 24;
}

/** A set of minutes or seconds: 0 to 29 in `low`, 30 to 59 in `high`. */
export interface Sixty {
  readonly low: number;
  readonly high: number;
}

export function sixtyOf(members: Iterable<number>): Sixty {
  let low = 0;
  let high = 0;
  for (const member of members) {
    if (member < 30) low |= 1 << member;
    else high |= 1 << (member - 30);
  }
  return { low, high };
}

/** The smallest member that is at least `from`, or -1. */
export function nextOfSixty({ low, high }: Sixty, from: number): number {
  if (from < 30) {
    const found = nextBit(low, from);
    if (found >= 0) return found;
  }
  const found = nextBit(high, Math.max(0, from - 30));
  return found < 0 ? -1 : found + 30;
}

/** Number of members below `end`. */
export function countOfSixty({ low, high }: Sixty, end: number): number {
  if (end <= 30) return countBits(low & ((1 << end) - 1));
  return countBits(low) + countBits(high & ((1 << (end - 30)) - 1));
}
