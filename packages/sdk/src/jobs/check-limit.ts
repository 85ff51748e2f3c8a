import { BatonError } from "../base/errors.ts";
import { checkOptionNames, withoutUnknown } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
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
  "ordered",
  "whenDead",
  "counts",
];
const RATE_NAMES = ["count", "perMs", "burst", "isWindowed"];

/** Warns about unknown options: a misspelt one would leave jobs unlimited. */
export function checkLimit(limit: TaskLimit): void {
  const { ordered = false } = limit;
  (ordered ? checkOptionNames : withoutUnknown)(limit, LIMIT_NAMES, ["keys", "updatedAt"]);
  if (typeof ordered !== "boolean") {
    const message = `ordered must be true or false, got ${shown(ordered)}. Write: { key: "\${input.account}", ordered: true }`;
    throw new BatonError("invalid_argument", message);
  }
  if (limit.rate) withoutUnknown(limit.rate, RATE_NAMES);
}
