/** The one check of the names of time zones. */
import { nearestName } from "../nearest-name.ts";

/** `Intl` takes BST for Bangladesh and AST for Alaska, and EST has no summer time. */
const MEANT: Readonly<Record<string, string>> = {
  AEST: "Australia/Sydney",
  AST: "America/Halifax or Asia/Riyadh",
  BST: "Europe/London",
  CDT: "America/Chicago",
  CEST: "Europe/Berlin",
  CST: "America/Chicago or Asia/Shanghai",
  EDT: "America/New_York",
  EST: "America/New_York",
  IST: "Asia/Kolkata or Europe/Dublin",
  JST: "Asia/Tokyo",
  MST: "America/Denver",
  PDT: "America/Los_Angeles",
  PST: "America/Los_Angeles",
};
/** IANA names of three letters that mean what people take them for. */
const SHORT_NAMES = new Set(["UTC", "UCT", "GMT", "CET", "EET", "MET", "WET", "PRC", "ROC", "ROK"]);

/** @returns undefined for an IANA name in any letter case; otherwise what to say after "must be" */
export function expectedZone(name: string): string | undefined {
  const upper = name.toUpperCase();
  const isAbbreviation =
    Object.hasOwn(MEANT, upper) || (/^[A-Z]{3}$/.test(upper) && !SHORT_NAMES.has(upper));
  if (isAbbreviation)
    return `an IANA time zone like ${MEANT[upper] ?? "Europe/Lisbon"}, not an abbreviation`;
  if (isKnownZone(name)) return undefined;
  const nearest = nearestName(name, Intl.supportedValuesOf("timeZone"));
  return `an IANA time zone ${nearest === undefined ? "like Europe/Lisbon" : `(did you mean ${nearest}?)`}`;
}

function isKnownZone(name: string): boolean {
  // `Intl` also knows offsets such as +01:00, which are no zones: they do not say when clocks change.
  if (!/^[A-Za-z]/.test(name)) return false;
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone: name }).resolvedOptions().timeZone !== "";
  } catch {
    return false;
  }
}
