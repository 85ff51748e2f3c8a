/** When the clocks of a time zone change. All times are seconds since 1970, and offsets are seconds east of UTC. */

export interface ZoneRules {
  offsetAt(second: number): number;
  /** The first change after a second, or Infinity. */
  changeAfter(second: number): number;
}

export function ianaRules(timeZone: string): ZoneRules {
  const at = (second: number): Temporal.ZonedDateTime =>
    Temporal.Instant.fromEpochMilliseconds(second * 1_000).toZonedDateTimeISO(timeZone);
  return {
    offsetAt: (second) => at(second).offsetNanoseconds / 1e9,
    changeAfter: (second) =>
      (at(second).getTimeZoneTransition("next")?.epochMilliseconds ?? Infinity) / 1_000,
  };
}

/**
 * Java and `Intl` still have zones such as SystemV/EST5EDT, so a stored schedule may name one. IANA and `Temporal` have dropped them. Their
 * daylight saving time lasts from 02:00 on the last Sunday of April to 02:00 on the last Sunday of October.
 *
 * @returns undefined for any other zone
 */
export function systemVRules(timeZone: string): ZoneRules | undefined {
  const [, hours, summer] = /^SystemV\/[A-Z]+(\d+)([A-Z]+)?$/.exec(timeZone) ?? [];
  if (hours === undefined) return undefined;
  if (summer === undefined) return ianaRules(`Etc/GMT+${hours}`);
  const winter = -3_600 * Number(hours);
  const changeAfter = (second: number): number => {
    const year = new Date(second * 1_000).getUTCFullYear();
    const changes = [year, year + 1].flatMap((one) => [
      lastSunday(one, 4) + 2 * 3_600 - winter,
      lastSunday(one, 10) + 3_600 - winter,
    ]);
    return Math.min(...changes.filter((change) => change > second));
  };
  const isSummer = (second: number): boolean =>
    new Date(changeAfter(second) * 1_000).getUTCMonth() === 9;
  return { changeAfter, offsetAt: (second) => (isSummer(second) ? winter + 3_600 : winter) };
}

/** Midnight UTC of that day. @param month from 1 */
function lastSunday(year: number, month: number): number {
  const lastDay = new Date(Date.UTC(year, month, 0));
  return lastDay.getTime() / 1_000 - lastDay.getUTCDay() * 86_400;
}
