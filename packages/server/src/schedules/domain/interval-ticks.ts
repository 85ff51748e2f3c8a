/** Ticks at a fixed distance in elapsed time, with calendars that leave some out. All figures are in milliseconds. */
import { END_SECOND } from "../../base/time/days.ts";
import type { OpenHours } from "./calendars.ts";
import type { ZoneOffsets } from "./zone-offsets.ts";

export interface IntervalTicks {
  readonly intervalMs: number;
  readonly anchorMs: number;
  readonly openHours: OpenHours | undefined;
  readonly zone: ZoneOffsets;
}

/** The first tick from `fromMs` on and before `untilMs`. */
export function nextOfInterval(
  ticks: IntervalTicks,
  fromMs: number,
  untilMs: number,
): number | undefined {
  const endMs = Math.min(untilMs, END_SECOND * 1_000);
  let atMs = align(ticks, fromMs);
  while (atMs < endMs) {
    const openMs = nextOpen(ticks, atMs, endMs);
    if (openMs === atMs) return atMs;
    atMs = align(ticks, openMs);
  }
  return undefined;
}

/** How many ticks lie from `fromMs` on and before `untilMs`; undefined when only a walk over them can tell. */
export function countOfInterval(
  ticks: IntervalTicks,
  fromMs: number,
  untilMs: number,
): number | undefined {
  if (ticks.openHours !== undefined) return undefined;
  const endMs = Math.min(untilMs, END_SECOND * 1_000);
  return Math.max(0, (align(ticks, endMs) - align(ticks, fromMs)) / ticks.intervalMs);
}

function align({ intervalMs, anchorMs }: IntervalTicks, fromMs: number): number {
  return anchorMs + Math.ceil((fromMs - anchorMs) / intervalMs) * intervalMs;
}

/** The instant itself when its hour is open; otherwise one up to which everything is closed. */
function nextOpen({ openHours, zone }: IntervalTicks, atMs: number, endMs: number): number {
  if (openHours === undefined) return atMs;
  const second = Math.floor(atMs / 1_000);
  const span = zone.spanAt(second);
  const local = second + span.offset;
  // Local times are unbroken to the end of the span only.
  const until = Math.min(span.end, Math.ceil(endMs / 1_000)) + span.offset;
  const open = openHours.nextOpen(local, until);
  return open === local ? atMs : (open - span.offset) * 1_000;
}
