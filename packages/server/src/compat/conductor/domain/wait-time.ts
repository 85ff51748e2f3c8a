/** How long WAIT tasks wait. */
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import { memberOf } from "./references.ts";

const DURATION =
  /^(?:(\d+)\s*(?:days?|d)\s*)?(?:(\d+)\s*(?:hours?|hrs?|h)\s*)?(?:(\d+)\s*(?:minutes?|mins?|m)\s*)?(?:(\d+)\s*(?:seconds?|secs?|s))?$/i;

/** Milliseconds of a text such as `1 day 2 hours`; undefined when it is none. */
export function durationMs(text: string): number | undefined {
  const parts = DURATION.exec(text.trim())?.slice(1);
  if (parts === undefined || parts.every((part) => part === undefined)) return undefined;
  const [days = 0, hours = 0, minutes = 0, seconds = 0] = parts.map((part) => Number(part ?? 0));
  return (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1_000;
}

const INSTANT = /^(\d{4})-(\d\d?)-(\d\d?)(?: +(\d\d?):(\d\d?)(?: +(\S.*))?)?$/;

/** Names of time zones by their hours east of UTC. Each has one offset all year. IST is Israel's, as in Conductor. */
const ZONES: readonly (readonly [number, string])[] = [
  [-10, "HST"],
  [-9, "AKST"],
  [-8, "PST,AKDT,Pacific Standard Time"],
  [-7, "MST,PDT,Mountain Standard Time,Pacific Daylight Time"],
  [-6, "CST,MDT,Central Standard Time,Mountain Daylight Time"],
  [-5, "EST,CDT,Eastern Standard Time,Central Daylight Time"],
  [-4, "AST,EDT,Eastern Daylight Time"],
  [-3.5, "NST"],
  [-3, "ADT,BRT,ART"],
  [-2.5, "NDT"],
  [0, "UTC,GMT,WET,Coordinated Universal Time,Greenwich Mean Time"],
  [1, "CET,WEST,BST,WAT,Central European Time"],
  [2, "EET,CEST,IST,SAST,CAT,Central European Summer Time"],
  [3, "EEST,MSK,EAT"],
  [4, "GST"],
  [5, "PKT"],
  [5.5, "India Standard Time"],
  [7, "ICT,WIB"],
  [8, "SGT,HKT,AWST"],
  [9, "JST,KST"],
  [9.5, "ACST"],
  [10, "AEST"],
  [10.5, "ACDT"],
  [11, "AEDT"],
  [12, "NZST"],
  [13, "NZDT"],
];

/** @param zone a name, `GMT+02:00` or `+0200` */
function offsetMinutes(zone: string): number | undefined {
  const [, sign, hours, minutes] = /^(?:GMT)?([+-])(\d\d?):?(\d\d)$/i.exec(zone) ?? [];
  if (sign !== undefined) return Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes));
  const named = ZONES.find(([, names]) =>
    names.toUpperCase().split(",").includes(zone.toUpperCase()),
  );
  return named && named[0] * 60;
}

/** `2026-01-31`, `2026-01-31 12:00` and `2026-01-31 12:00 PST` in RFC 3339; without a zone they are in UTC. Anything else stays. */
function instantText(text: string): string {
  const [, year, month, day, hour = 0, minute = 0, zone = "UTC"] = INSTANT.exec(text.trim()) ?? [];
  const offset = offsetMinutes(zone);
  if (year === undefined || offset === undefined) return text;
  const date = [Number(year), Number(month) - 1, Number(day)] as const;
  const instant = new Date(Date.UTC(...date, Number(hour), Number(minute) - offset));
  return instant.toISOString().replace(".000", "");
}

/** The end of a wait that has a `duration` or an `until`, as a text that `Date.parse` reads. @throws StepProblem */
export function waitEnd(given: unknown, nowMs: number): string {
  const until = memberOf(given, ["until"]);
  if (typeof until === "string" && until.trim() !== "") {
    const instant = instantText(until);
    if (!Number.isNaN(Date.parse(instant))) return instant;
    const message = `until must be an instant such as 2026-01-31 12:00 UTC, got ${JSON.stringify(until)}`;
    throw new StepProblem("not_an_instant", message);
  }
  const duration = memberOf(given, ["duration"]);
  const forMs = typeof duration === "string" ? durationMs(duration) : undefined;
  const end = new Date(nowMs + (forMs ?? NaN));
  if (!Number.isNaN(end.getTime())) return end.toISOString();
  const got = JSON.stringify(duration ?? until);
  throw new StepProblem("invalid_duration", `A duration is a text such as 1 h 30 m, got ${got}.`);
}
