import { splitZone } from "./parse-cron.ts";
import type { ScheduleRule } from "./rule.ts";
import { zoneOffsets } from "./zone-offsets.ts";

/** What the input of a schedule can refer to. Instants are ISO 8601 in UTC; null when there was none. */
export interface TickContext {
  readonly tick: {
    /** Of the job or run that the tick starts. */
    readonly id: string;
    /** The nominal time, and the time at which the tick was fired, in milliseconds since 1970. */
    readonly nominalMs: number;
    readonly firedMs: number;
    readonly nominalTime: string;
    /** The date of the nominal time in the schedule's time zone: `2026-12-26`. */
    readonly localDate: string;
    /** Nominal time of the tick that ran before this one. */
    readonly previousTime: string | null;
    /** Nominal time of the latest tick whose job or run succeeded. */
    readonly lastSuccessTime: string | null;
    /** From the schedule's tick before this one, whether it ran or not, to this one. */
    readonly intervalStart: string | null;
    readonly intervalEnd: string;
  };
}

/** What `${tick.…}` can name. */
export const TICK_PROPERTIES = [
  "id",
  "nominalMs",
  "firedMs",
  "nominalTime",
  "localDate",
  "previousTime",
  "lastSuccessTime",
  "intervalStart",
  "intervalEnd",
] as const satisfies readonly (keyof TickContext["tick"])[];

export interface TickTimes {
  readonly jobId: string;
  readonly nominalMs: number;
  readonly previousMs: number | undefined;
  readonly lastSuccessMs: number | undefined;
  /** The schedule's rule as JSON text, for its time zone. @default one in UTC */
  readonly ruleText?: string;
}

/**
 * The names for `templateInput`: `${tick.nominalTime}`, `${tick.intervalStart}` … Each is made when an input refers to it.
 *
 * @param firedMs when the tick is fired
 * @param intervalStart gives the nominal time of the rule's tick before, which takes a search
 */
export function tickContext(
  { jobId, nominalMs, previousMs, lastSuccessMs, ruleText = "{}" }: TickTimes,
  firedMs: number,
  intervalStart: () => number | undefined,
): TickContext {
  return {
    tick: {
      id: jobId,
      nominalMs,
      firedMs,
      get nominalTime() {
        return new Date(nominalMs).toISOString();
      },
      get localDate() {
        return localDateOf(nominalMs, ruleText);
      },
      get previousTime() {
        return textOf(previousMs);
      },
      get lastSuccessTime() {
        return textOf(lastSuccessMs);
      },
      get intervalStart() {
        return textOf(intervalStart());
      },
      get intervalEnd() {
        return new Date(nominalMs).toISOString();
      },
    },
  };
}

/** Without a time zone of the rule, that of its first cron line counts. */
function localDateOf(ms: number, ruleText: string): string {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it was checked before it was stored
  const { timeZone, cron } = JSON.parse(ruleText) as ScheduleRule;
  const zone = timeZone ?? splitZone(cron?.[0] ?? "").timeZone ?? "UTC";
  const { offset } = zoneOffsets(zone).spanAt(Math.floor(ms / 1_000));
  return new Date(ms + offset * 1_000).toISOString().slice(0, "2026-12-26".length);
}

function textOf(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString();
}
