import { checkOptionNames } from "../base/option-names.ts";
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

/** A misspelt option would leave jobs unlimited. @throws BatonError invalid_argument */
export function checkLimit(limit: TaskLimit): void {
  checkOptionNames(limit, LIMIT_NAMES, ["keys", "updatedAt"]);
  if (limit.rate) checkOptionNames(limit.rate, RATE_NAMES);
}
