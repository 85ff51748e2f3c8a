import { isDeepStrictEqual } from "node:util";

/** A page of the manual and the number of a law in it. `jobs`: what holds for any job. */
export type Law = `${"ordering" | "batches" | "app-events"} ${number}` | "jobs";

/** One case that a law applied to. Those that hold are counted, to show that a judge had work. */
export interface Check {
  readonly law: Law;
  readonly violation: string | undefined;
}

export function check(law: Law, holds: boolean, violation: string): Check {
  return { law, violation: holds ? undefined : violation };
}

export function checkEqual(law: Law, what: string, [got, expected]: [unknown, unknown]): Check {
  const violation = `${what}: expected ${JSON.stringify(expected)}, got ${JSON.stringify(got)}`;
  return check(law, isDeepStrictEqual(got, expected), violation);
}
