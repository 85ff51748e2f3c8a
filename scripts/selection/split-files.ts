/** Shares of the test files, for shards and for the rotation. */
import { budgetSecondsOf } from "../test-budgets.ts";

/** Splits files into `count` parts with about equal budgets. The result does not depend on their order. */
export function splitFiles(
  files: readonly string[],
  count: number,
): readonly (readonly string[])[] {
  const parts = Array.from({ length: count }, () => ({ seconds: 0, files: new Array<string>() }));
  for (const file of costliestFirst(files.toSorted())) {
    const part = parts.reduce((least, one) => (one.seconds < least.seconds ? one : least));
    part.seconds += budgetSecondsOf(file);
    part.files.push(file);
  }
  return parts.map((part) => part.files);
}

export function costliestFirst(files: readonly string[]): readonly string[] {
  return files.toSorted((left, right) => budgetSecondsOf(right) - budgetSecondsOf(left));
}
