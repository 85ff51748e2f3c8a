import { BatonError } from "../base/errors.ts";
import { checkOptionNames, isOneEditApart } from "../base/option-names.ts";
import type { Validation } from "../base/schema.ts";
import { shown } from "../base/shown.ts";
import type { TaskLimit } from "./task-limit.ts";
import { readBreaker } from "./wire-limit.ts";

const LIMIT_NAMES = [
  "name",
  "queue",
  "task",
  "key",
  "count",
  "rate",
  "breaker",
  "permits",
  "weight",
  "whenFull",
  "ordered",
  "whenDead",
  "counts",
  "sharedAs",
];
const RATE_NAMES = ["count", "perMs", "burst", "isWindowed"];

/** Refuses an `ordered` that is misspelt, or on the task itself, with a message that shows the right form. */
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
  throw new BatonError(
    "invalid_argument",
    `"${option}" does not order the jobs of task "${task.name}"; write limits: [{ key: "\${input.account}", ordered: true }]`,
    { option },
  );
}

/** Refuses unknown options: a misspelt one would leave jobs unlimited. */
export function checkLimit(limit: TaskLimit): void {
  const { ordered = false } = limit;
  checkOptionNames(limit, LIMIT_NAMES, ["keys", "updatedAt"]);
  if (typeof ordered !== "boolean") {
    const message = `ordered must be true or false, got ${shown(ordered)}. Write: { key: "\${input.account}", ordered: true }`;
    throw new BatonError("invalid_argument", message);
  }
  if (limit.rate) checkOptionNames(limit.rate, RATE_NAMES);
  readBreaker(limit.breaker);
}

type Validate = (input: unknown) => Validation | Promise<Validation>;

/**
 * Wraps a validator, so that it throws if it changes an ordering key, for example by lowercasing it. The server orders jobs by their inputs
 * as sent, so two jobs with the same validated key could otherwise run out of order.
 */
export function watchingKeys(
  task: string,
  validate: Validate,
  limits: readonly TaskLimit[] = [],
): Validate {
  const paths = [...limits].flatMap(
    ({ ordered, key = "" }) => (ordered && key.match(/\binput(\.\w+)*/g)) || [],
  );
  if (paths.length === 0) return validate;
  return (input) => {
    const compare = (validation: Validation): Validation => {
      if (validation.kind === "invalid") return validation;
      for (const path of paths) {
        const [sent, read] = [keyAt(input, path), keyAt(validation.value, path)];
        if (sent === undefined || read === undefined || sent === read) continue;
        throw new BatonError(
          "invalid_argument",
          `task "${task}" is ordered by ${path}, which its validator changes; enqueue the changed value`,
        );
      }
      return validation;
    };
    const answer = validate(input);
    return answer instanceof Promise ? answer.then(compare) : compare(answer);
  };
}

function keyAt(input: unknown, path: string): string | undefined {
  const value = path
    .split(".")
    .reduce<unknown>((outer, name) => Reflect.get(Object(outer), name), { input });
  const parts: unknown[] = [value].flat();
  return parts.every((one) => typeof one === "string" || typeof one === "number")
    ? parts.join()
    : undefined;
}
