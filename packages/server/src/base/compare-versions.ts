const PART = /\d+|[^\d]+/g;

/**
 * Compares versions of programs, whatever their scheme: numbers in them by value, the rest as text.
 *
 * @returns less than 0 when `one` is older than `other`
 * @example `1.9.3` < `1.10.0`; `2026-12-01` < `2026-12-17.2`; "" is older than everything else
 */
export function compareVersions(one: string, other: string): number {
  const ones = one.match(PART) ?? [];
  const others = other.match(PART) ?? [];
  for (let index = 0; index < Math.max(ones.length, others.length); index += 1) {
    const [left = "", right = ""] = [ones[index], others[index]];
    if (left === right) continue;
    const difference = Number(left) - Number(right);
    if (left !== "" && right !== "" && !Number.isNaN(difference) && difference !== 0) {
      return difference;
    }
    if (Number.isNaN(difference) || left === "" || right === "") return left < right ? -1 : 1;
  }
  return 0;
}
