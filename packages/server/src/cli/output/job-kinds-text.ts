import type { JobKindCount } from "@baton/sdk";

import { countText } from "../../base/count-text.ts";
import { printable } from "./terminal.ts";

const WORDS: Readonly<Record<string, string>> = {
  scheduled: "delayed on purpose",
  waiting: "waiting at a limit",
  repaired: "repaired by a copy",
};

/** One line for each kind of job that a change would touch, such as `15 jobs of remind: delayed on purpose, due …`. */
export function jobKindsText(kinds: readonly JobKindCount[], isRedrive: boolean): string[] {
  return kinds.map(({ kind, task, count, firstRunAt, lastRunAt }) => {
    const times = new Set([firstRunAt, lastRunAt].flatMap((at) => at?.toISOString() ?? []));
    const start = times.size === 0 ? "" : `, due ${[...times].join(" to ")}`;
    const fate = isRedrive && kind === "repaired" ? ", and so left out" : "";
    const name = printable(task ?? "other tasks");
    return `${countText(count, "job")} of ${name}: ${WORDS[kind] ?? kind}${start}${fate}`;
  });
}
