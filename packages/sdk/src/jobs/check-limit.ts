import { withoutUnknown } from "../base/option-names.ts";
import type { TaskLimit } from "./task-limit.ts";

const LIMIT_NAMES = [
  "name",
  "queue",
  "task",
  "key",
  "count",
  "rate",
  "permits",
  "weight",
  "whenFull",
];
const RATE_NAMES = ["count", "perMs", "burst", "isWindowed"];

/** Warns about unknown options: a misspelt one would leave jobs unlimited. */
export function checkLimit(limit: TaskLimit): void {
  withoutUnknown(limit, LIMIT_NAMES, ["keys", "updatedAt"]);
  if (limit.rate) withoutUnknown(limit.rate, RATE_NAMES);
}
