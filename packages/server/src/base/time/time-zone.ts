/** The one check of the names of time zones. */
import type { SpecProblem } from "../names.ts";
import { nearestName } from "../nearest-name.ts";

/** Abbreviations of several zones, or that `Intl` does not know. It takes BST for Bangladesh and AST for Alaska. */
const REFUSED: Readonly<Record<string, string>> = {
  ACT: "Australia/Darwin or America/Rio_Branco",
  AEST: "Australia/Sydney",
  ART: "America/Buenos_Aires or Africa/Cairo",
  AST: "America/Halifax or Asia/Riyadh",
  BST: "Europe/London",
  CDT: "America/Chicago",
  CEST: "Europe/Berlin",
  CST: "America/Chicago or Asia/Shanghai",
  ECT: "America/Guayaquil or Europe/Paris",
  EDT: "America/New_York",
  IST: "Asia/Kolkata or Europe/Dublin",
  NST: "America/St_Johns or Pacific/Auckland",
  PDT: "America/Los_Angeles",
  SST: "Asia/Singapore or Pacific/Pago_Pago",
};
/** These have no daylight saving time, unlike most places that use them. */
const FIXED: Readonly<Record<string, string>> = { EST: "America/New_York", MST: "America/Denver" };
/** IANA names of three letters that mean what people take them for. */
const SHORT_NAMES = new Set(["UTC", "UCT", "GMT", "CET", "EET", "MET", "WET", "PRC", "ROC", "ROK"]);

/** @returns undefined for an IANA name or an unambiguous abbreviation, in any letter case; otherwise what to say after "must be" */
export function expectedZone(name: string): string | undefined {
  const upper = name.toUpperCase();
  if (Object.hasOwn(REFUSED, upper))
    return `an IANA time zone like ${REFUSED[upper]}, not an abbreviation`;
  if (zoneOf(name) !== undefined) return undefined;
  const nearest = nearestName(name, Intl.supportedValuesOf("timeZone"));
  return `an IANA time zone ${nearest === undefined ? "like Europe/Lisbon" : `(did you mean ${nearest}?)`}`;
}

/** The problem of a time zone that is an abbreviation. New definitions are refused for it, and stored ones get it as a warning. */
export function zoneWarning(name: unknown): SpecProblem | undefined {
  const upper = typeof name === "string" ? name.toUpperCase() : "";
  const zone = /^[A-Z]{3}$/.test(upper) && !SHORT_NAMES.has(upper) ? zoneOf(upper) : undefined;
  if (zone === undefined) return undefined;
  const meaning = Object.hasOwn(FIXED, upper)
    ? `a fixed offset without daylight saving time; for local time, use ${FIXED[upper]}`
    : `${zone}; use that name`;
  return {
    field: "timeZone",
    message: `The time zone ${upper} is an abbreviation for ${meaning}.`,
  };
}

function zoneOf(name: string): string | undefined {
  // `Intl` also knows offsets such as +01:00, which are no zones: they do not say when clocks change.
  if (!/^[A-Za-z]/.test(name)) return undefined;
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone: name }).resolvedOptions().timeZone;
  } catch {
    return undefined;
  }
}
