/** Instants and durations as text. Nothing else in the dashboard formats them. */

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** The largest unit that fits: "12 min". */
export function roughDuration(durationMs: number, round = Math.floor): string {
  const ms = Math.max(0, durationMs);
  if (ms < MINUTE_MS) return `${round(ms / SECOND_MS)} s`;
  if (ms < HOUR_MS) return `${round(ms / MINUTE_MS)} min`;
  if (ms < 2 * DAY_MS) return `${round(ms / HOUR_MS)} h`;
  return `${round(ms / DAY_MS)} days`;
}

/** Exact enough to compare: "340 ms", "1.25 s", "3 min 12 s". */
export function durationText(durationMs: number): string {
  const ms = Math.max(0, Math.round(durationMs));
  if (ms === 0) return "< 1 ms";
  if (ms < SECOND_MS) return `${ms} ms`;
  if (ms < 10 * SECOND_MS) return `${(ms / SECOND_MS).toFixed(2)} s`;
  if (ms < MINUTE_MS) return `${(ms / SECOND_MS).toFixed(1)} s`;
  if (ms < HOUR_MS) return two(ms, MINUTE_MS, "min", SECOND_MS, "s");
  if (ms < DAY_MS) return two(ms, HOUR_MS, "h", MINUTE_MS, "min");
  return two(ms, DAY_MS, "d", HOUR_MS, "h");
}

const EXACT_UNITS = [
  ["day", DAY_MS],
  ["hour", HOUR_MS],
  ["minute", MINUTE_MS],
  ["second", SECOND_MS],
  ["millisecond", 1],
] as const;

/** Without rounding, so that a field can read it again: "10 minutes 5 seconds". */
export function exactDuration(durationMs: number): string {
  const parts = EXACT_UNITS.flatMap(([unit, unitMs], index) => {
    const count = Math.floor((durationMs % (EXACT_UNITS[index - 1]?.[1] ?? Infinity)) / unitMs);
    return count === 0 ? [] : `${count} ${unit}${count === 1 ? "" : "s"}`;
  });
  return parts.join(" ") || "0 seconds";
}

function two(ms: number, large: number, largeUnit: string, small: number, unit: string): string {
  const rest = Math.floor((ms % large) / small);
  return `${Math.floor(ms / large)} ${largeUnit}${rest === 0 ? "" : ` ${rest} ${unit}`}`;
}

/** On an axis: "0", "500 ms", "2.5 s", "3 min 30 s". */
export function offsetText(ms: number): string {
  if (ms === 0) return "0";
  if (ms < SECOND_MS) return `${ms} ms`;
  return ms < MINUTE_MS ? `${ms / SECOND_MS} s` : durationText(ms);
}

/** "4 s ago", "in 12 min". */
export function relativeText(at: string, nowMs: number): string {
  const ageMs = nowMs - Date.parse(at);
  if (Math.abs(ageMs) < SECOND_MS) return "now";
  // Rounded down, a wait of three days would end "in 2 days" from its first second on.
  return ageMs > 0 ? `${roughDuration(ageMs)} ago` : `in ${roughDuration(-ageMs, Math.round)}`;
}

export type Zone = "local" | "utc";

const formats = new Map<Zone, Intl.DateTimeFormat>();

/** Made when it is needed: browsers load their calendars for the first one, which would hold up the first screen. */
function formatOf(zone: Zone): Intl.DateTimeFormat {
  const format =
    formats.get(zone) ??
    new Intl.DateTimeFormat("en-CA", {
      dateStyle: "short",
      timeStyle: "long",
      hourCycle: "h23",
      ...(zone === "utc" && { timeZone: "UTC" }),
    });
  formats.set(zone, format);
  return format;
}

/** "2026-11-22 14:00:05 GMT+1". Every exact time names its zone, because people compare it with logs and with other people's screens. */
export function instantText(at: string | number, zone: Zone): string {
  return formatOf(zone).format(new Date(at)).replace(", ", " ");
}

/** "14:00 GMT+1", or with the day "11-22 14:00 GMT+1". */
export function minuteText(at: string, zone: Zone, hasDay: boolean): string {
  const text = instantText(at, zone);
  return text.slice(hasDay ? 5 : 11, 16) + text.slice(19);
}

/** "14:00:05.123 GMT+1" */
export function clockText(at: string, zone: Zone): string {
  const ms = String(new Date(at).getUTCMilliseconds()).padStart(3, "0");
  const text = instantText(at, zone);
  return `${text.slice(11, 19)}.${ms}${text.slice(19)}`;
}

/** "Europe/Lisbon" */
export function zoneName(zone: Zone): string {
  return formatOf(zone).resolvedOptions().timeZone;
}

/** "Mon 2026-11-23 02:30:00 GMT+1". @param timeZone one that the browser does not know gives UTC */
export function zonedText(at: string, timeZone: string): string {
  const parts = {
    weekday: "short",
    year: "numeric",
    month: "2-digit",
    day: "2-digit",
    timeZoneName: "short",
  } as const;
  const clock = {
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
    hourCycle: "h23",
  } as const;
  try {
    return new Date(at)
      .toLocaleString("en-CA", { ...parts, ...clock, timeZone })
      .replaceAll(",", "");
  } catch {
    return timeZone === "UTC" ? at : zonedText(at, "UTC");
  }
}
