/** The instants and time zones of a rule that comes from outside. */
import { END_SECOND, FIRST_SECOND, DAY_SECONDS } from "../../base/time/days.ts";
import { problemAt, type SpecProblem } from "../../base/names.ts";
import { mustBe } from "../../base/shape/read-shape.ts";
import { INSTANT_EXAMPLES, readInstant } from "../../base/time/instant.ts";
import { expectedZone } from "../../base/time/time-zone.ts";
import { zoneOffsets } from "./zone-offsets.ts";

/** @param kept zones that the stored rule has: an abbreviation that an earlier release took stays valid there */
export function zoneProblems(
  field: string,
  zone: string | undefined,
  kept: readonly unknown[],
): readonly SpecProblem[] {
  const expected = zone === undefined || kept.includes(zone) ? undefined : expectedZone(zone);
  return expected === undefined ? [] : [problemAt(field, mustBe(expected, zone))];
}

/** What `Date.parse` reads is stored as it was written. */
const STORED = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::[0-5]\d(?:\.\d{1,3})?)?(?:Z|[+-]\d\d:\d\d)$/;

/** An instant as it is stored, or its problem. @param timeZone of times without an offset. Without one, they are refused */
export function storedInstant(
  field: string,
  text: string,
  timeZone: string | undefined,
): string | SpecProblem {
  const read = readInstant(text);
  const refuse = (hint: string): SpecProblem =>
    problemAt(field, mustBe(`an instant before 2100 like ${INSTANT_EXAMPLES}`, text) + hint);
  if (read.kind === "invalid") return refuse(read.hint);
  if (read.ms < FIRST_SECOND * 1_000 || read.ms > END_SECOND * 1_000) return refuse("");
  if (read.kind === "instant") return STORED.test(text) ? text : new Date(read.ms).toISOString();
  if (timeZone === undefined) return refuse(`${read.hint}; add one, or give the rule a timeZone`);
  const [ms, other] = instantsOf(read.ms, timeZone);
  if (ms !== undefined && other === undefined) return new Date(ms).toISOString();
  return refuse(
    `, which a clock change ${ms === undefined ? "skips" : "repeats"} in ${timeZone}; add an offset`,
  );
}

/** None, one or two. */
function instantsOf(localMs: number, timeZone: string): readonly number[] {
  const offsetAt = (second: number): number => zoneOffsets(timeZone).spanAt(second).offset;
  const local = Math.floor(localMs / 1_000);
  return [...new Set([offsetAt(local - DAY_SECONDS), offsetAt(local + DAY_SECONDS)])]
    .filter((offset) => offsetAt(local - offset) === offset)
    .map((offset) => localMs - offset * 1_000);
}
