import { COUNT_MAX } from "../../../base/limits.ts";

/** Example: `2 dead jobs`. Counting stops at a limit, where it says "at least". */
export function counted(count: number, noun: string): string {
  return `${count >= COUNT_MAX ? "at least " : ""}${count} ${noun}${count === 1 ? "" : "s"}`;
}
