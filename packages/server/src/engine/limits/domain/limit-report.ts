/**
 * What an ended attempt tells the limits of its job or step: a 429 that closes a key, the units that it has really used, and its outcome
 * for circuit breakers. This file decides which limits are meant.
 */
import type { JudgedAttempt } from "./breaker.ts";
import type { JobRate } from "./limit-view.ts";

/** What the handler or step has said. */
export interface HandlerReport {
  /** The limit that its `RateLimited` names. */
  readonly closedLimit?: string | undefined;
  /** Units by the name of a limit. The name "" stands for all other limits that have a rate and set `permits`. NaN: unknown. */
  readonly usage?: ReadonlyMap<string, number> | undefined;
}

export interface LimitReport extends HandlerReport {
  /** The delay of a `RateLimited`. */
  readonly closesMs?: number | undefined;
  readonly judged?: Omit<JudgedAttempt, "startedAtMs" | "suspect"> | undefined;
}

/** A limit of jobs or of steps. */
export interface ReportedLimit {
  readonly name: string;
  /** The task whose code declares the limit. The stored name then begins with that task and a slash. */
  readonly ofTask?: string | undefined;
  readonly rate?: JobRate | undefined;
  readonly permits?: string | number | undefined;
  /** How narrow its keys are: 0 if it covers the whole namespace, 1 if all its work has one key, and one more for each part of the key. */
  readonly narrowness: number;
}

/** See {@link ReportedLimit.narrowness}. `${task}` and `${queue}` are no parts, because all tenants share them. */
export function narrownessOf(limit: {
  readonly key?: string | undefined;
  readonly task?: string | undefined;
  readonly queue?: string | undefined;
}): number {
  const partCount = limit.key?.match(/\$\{[^}]*\b(?:input|tags)\b/g)?.length ?? 0;
  return partCount + Number(partCount > 0 || (limit.task ?? limit.queue) !== undefined);
}

function namesOf({ name, ofTask }: ReportedLimit): readonly string[] {
  // A limit gets its task in parentheses if another limit has its name.
  const plain = name.replace(` (${ofTask})`, "");
  return ofTask === undefined ? [name] : [name, plain.slice(ofTask.length + 1)];
}

/**
 * The limits whose keys a 429 closes: the one that it names, or else the most specific ones. Closing a limit that all tenants share would
 * let one tenant stop the others. Among limits with keys, those with a rate come first, because they stand for an API.
 */
export function limitsToClose<Limit extends ReportedLimit>(
  limits: readonly Limit[],
  { closedLimit = "" }: HandlerReport,
): readonly Limit[] {
  const named = limits.filter((limit) => namesOf(limit).includes(closedLimit));
  if (named.length > 0) return named;
  const keyed = limits.filter(({ narrowness }) => narrowness > 1);
  const hasRate = ({ rate }: Limit): boolean => rate !== undefined;
  const scoped = limits.filter(({ narrowness }) => narrowness > 0);
  const choices = [keyed.filter(hasRate), keyed, limits.filter(hasRate), scoped];
  const chosen = choices.find((some) => some.length > 0) ?? [];
  const narrowest = Math.max(...chosen.map(({ narrowness }) => narrowness));
  return chosen.filter(({ narrowness }) => narrowness === narrowest);
}

/** The units that an attempt has used of a limit's rate. Undefined: its estimate stands. */
export function usedUnits(limit: ReportedLimit, { usage }: HandlerReport): number | undefined {
  if (usage === undefined || limit.rate === undefined) return undefined;
  const named = namesOf(limit).find((name) => usage.has(name));
  // A rate without `permits` counts requests, and must not be charged with tokens.
  const units = (named ?? limit.permits) === undefined ? undefined : usage.get(named ?? "");
  return Number.isNaN(units) ? undefined : units;
}

/** Warnings for the job's log about unknown names and amounts. The handler would otherwise believe that its report has had an effect. */
export function reportWarnings(
  limits: readonly ReportedLimit[],
  { closedLimit, usage }: HandlerReport,
): readonly string[] {
  const isAmong = (name: string, some: readonly ReportedLimit[]): boolean =>
    name === "" || some.some((limit) => namesOf(limit).includes(name));
  const rates = limits.filter(({ rate }) => rate !== undefined);
  const warnings = [...(usage?.keys() ?? [])]
    .filter((name) => !isAmong(name, rates))
    .map(
      (name) => `The usage of ${JSON.stringify(name)} is ignored: no rate of that name applies.`,
    );
  if (usage?.values().some(Number.isNaN) === true)
    warnings.push("The reported usage is not a number of 0 or more, so the estimate stands.");
  if (closedLimit === undefined || isAmong(closedLimit, limits)) return warnings;
  const unknown = `RateLimited names the limit ${JSON.stringify(closedLimit)}, which does not apply`;
  return [...warnings, `${unknown}. The most specific limit is stopped instead.`];
}
