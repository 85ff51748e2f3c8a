/** What an attempt of a handler or step tells its limits. It is sent with the attempt's outcome, and so counts once. */
import { refuse } from "../base/errors.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type { LimitReport } from "../gen/baton/v1/limit.ts";

/**
 * Reports the units that this attempt has really used, such as a model's tokens. When the attempt ends, a rate is charged or refunded the
 * difference from the attempt's `permits`. Several reports add up. See docs/limits.md#weighted-rates.
 *
 * @param units if this is not a number of 0 or more, the estimate stands, and the job's log gets a warning
 * @param options `limit` is the name of the one limit that is meant. By default, all limits are meant that have a rate and set `permits`
 * @throws BatonError invalid_argument
 */
export type ReportUsage = (
  units: number,
  options?: { readonly limit?: string | undefined },
) => void;

/** Units by the name of a limit, or by "" for reports without one. */
export type Usage = ReadonlyMap<string, number>;

/** @returns the usage with one more report. @throws BatonError invalid_argument */
export function withUsage(
  before: Usage | undefined,
  ...[units, options = {}]: Parameters<ReportUsage>
): Usage {
  checkOptionNames(options, ["limit"]);
  const { limit = "" } = options;
  if (typeof limit !== "string") refuse(`limit must be the name of a limit, got ${shown(limit)}`);
  // A provider's answer can lack the count. An error here would repeat a call that is paid for, so the server warns instead.
  const amount = Number.isFinite(units) && units >= 0 ? units : NaN;
  return new Map(before).set(limit, (before?.get(limit) ?? 0) + amount);
}

/** Undefined if there is nothing to tell. */
export function limitReportOf(
  usage: Usage | undefined,
  closedLimit: string | undefined,
): LimitReport | undefined {
  if ((usage ?? closedLimit) === undefined) return undefined;
  return { closedLimit, usage: Object.fromEntries(usage ?? []) };
}
