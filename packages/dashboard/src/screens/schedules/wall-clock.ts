/** Reads what a user types into a field for a date and a time, in the zone of a schedule. */

/** The zone of a schedule, or UTC if it has none or this browser does not know it. */
export function knownZone(timeZone: string | null | undefined): string {
  try {
    offsetMs(0, timeZone ?? "UTC");
    return timeZone ?? "UTC";
  } catch {
    return "UTC";
  }
}

/**
 * A time that a clock change skips or repeats gives one of the instants beside that change.
 *
 * @param local such as `2026-03-29T09:00`
 * @returns milliseconds since 1970; undefined if the text is no time
 */
export function wallClockMs(local: string, timeZone: string): number | undefined {
  const asUtcMs = local === "" ? NaN : Date.parse(`${local}Z`);
  if (Number.isNaN(asUtcMs)) return undefined;
  // The offset depends on the instant, so the first guess is wrong if a clock change lies within hours of it.
  const guessMs = asUtcMs - offsetMs(asUtcMs, timeZone);
  return asUtcMs - offsetMs(guessMs, timeZone);
}

function offsetMs(atMs: number, timeZone: string): number {
  const text = new Date(atMs).toLocaleString("en-US", { timeZone, timeZoneName: "longOffset" });
  const [, sign, hours = "0", minutes = "0"] = /GMT([+-])(\d\d):(\d\d)/.exec(text) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}
