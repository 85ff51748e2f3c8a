/** Turns the limits that a user has written into their messages. */
import { refuse } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { Breaker as WireBreaker, JobLimit as WireLimit } from "../gen/baton/v1/limit.ts";
import { readOptions } from "../time/time-options.ts";
import type { Breaker, TaskLimit } from "./task-limit.ts";

export function toWireLimit(
  limit: TaskLimit & { readonly queue?: string | undefined; readonly task?: string | undefined },
): WireLimit {
  const {
    name = "limit",
    queue = "",
    task = "",
    key = "",
    count,
    rate,
    permits = "",
    weight = "",
    whenFull = "",
  } = limit;
  const updatedAt = undefined;
  return {
    name,
    queue,
    task,
    key,
    count,
    rate: rate && {
      burst: undefined,
      ...rate,
      // Untyped code can omit `perMs`. The server refuses 0 with a message, whereas `undefined` would make a worker reconnect for ever.
      perMs: rate.perMs ?? 0,
      isWindowed: rate.isWindowed ?? false,
    },
    permits: String(permits),
    weight: String(weight),
    whenFull,
    ordered: limit.ordered,
    whenDead: limit.whenDead,
    counts: limit.counts,
    sharedAs: limit.sharedAs,
    breaker: readBreaker(limit.breaker),
    updatedAt,
    keys: [],
  };
}

const BREAKER_OPTIONS = ["failures", "probeMs", "probeMaxMs", "giveUpMs"];

/** The settings with their times in milliseconds, or undefined without a breaker. @throws BatonError invalid_argument */
export function readBreaker(given: Breaker | boolean = false): WireBreaker | undefined {
  if (typeof given === "boolean") return given ? {} : undefined;
  if (typeof given !== "object" || given === null)
    refuse(`breaker must be true or an object with settings, got ${shown(given)}`);
  return readOptions(given, BREAKER_OPTIONS);
}
