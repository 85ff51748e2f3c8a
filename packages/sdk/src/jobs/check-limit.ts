import { BatonError } from "../base/errors.ts";
import { checkOptionNames, isOneEditApart, withoutUnknown } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import { tolerate } from "../base/untidy.ts";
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

/** Warns about an `ordered` that is misspelt, or on the task itself. Releases have accepted both. */
export function checkOrderDeclared(task: {
  readonly name: string;
  readonly limits?: readonly TaskLimit[] | undefined;
}): void {
  const limits: readonly TaskLimit[] = Array.isArray(task.limits) ? task.limits : [];
  if (limits.some(({ ordered }) => ordered !== undefined)) return;
  const [option] =
    [task, ...limits]
      .flatMap((options) => Object.entries<unknown>({ ...options }))
      .find(([name, value]) => Boolean(value) && isOneEditApart(name, "ordered")) ?? [];
  if (option === undefined) return;
  tolerate(
    `"${option}" does not order the jobs of task "${task.name}"; write limits: [{ key: "\${input.account}", ordered: true }]`,
    "They run in any order.",
    { option },
  );
}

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
