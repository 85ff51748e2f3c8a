import { type SyntheticEvent, useSyncExternalStore } from "react";
import { serverNow } from "../api/client.ts";
import { usePreference } from "../preferences.ts";
import {
  clockText,
  durationText,
  instantText,
  relativeText,
  roughDuration,
  zonedText,
} from "./time-text.ts";

const TICK_MS = 1_000;
const listeners = new Set<() => void>();
let timer: number | undefined;

/** One clock for all texts on a page; it stops when no text uses it. */
function subscribeClock(listener: () => void): () => void {
  listeners.add(listener);
  const tick = () => {
    for (const one of listeners) one();
    timer = window.setTimeout(tick, TICK_MS);
  };
  timer ??= window.setTimeout(tick, TICK_MS);
  return () => {
    listeners.delete(listener);
    if (listeners.size > 0) return;
    window.clearTimeout(timer);
    timer = undefined;
  };
}

/** A text that follows the clock: its component is drawn again only when the text changes. */
export function useClockText(text: (nowMs: number) => string): string {
  return useSyncExternalStore(subscribeClock, () => text(serverNow()));
}

/** Writes below the pointer what an instant is exactly. Only then: a list has hundreds of them. */
function tellExactly({ currentTarget }: SyntheticEvent<HTMLTimeElement>): void {
  const { dateTime: at } = currentTarget;
  const lines = [instantText(at, "local"), instantText(at, "utc")];
  currentTarget.title = [...new Set(lines)].join("\n");
}

function timeElement(at: string, text: string) {
  return (
    <time dateTime={at} onPointerEnter={tellExactly}>
      {text}
    </time>
  );
}

/** An instant: how long ago, and exactly under the pointer. */
export function Time({ at }: { readonly at: string }) {
  const text = useClockText((nowMs) => relativeText(at, nowMs));
  return timeElement(at, text);
}

/** An instant, exactly, in the zone that the person has chosen. */
export function ExactTime({ at }: { readonly at: string }) {
  const zone = usePreference("zone");
  return timeElement(at, instantText(at, zone));
}

/** The time of the day, to the millisecond, where the day is told elsewhere. */
export function ClockTime({ at }: { readonly at: string }) {
  const zone = usePreference("zone");
  return timeElement(at, clockText(at, zone));
}

/** How long something took, or takes so far. */
export function Took({ from, to }: { readonly from: string; readonly to: string | null }) {
  const soFar = useClockText((nowMs) =>
    to === null ? roughDuration(nowMs - Date.parse(from)) : "",
  );
  return <>{to === null ? soFar : durationText(Date.parse(to) - Date.parse(from))}</>;
}

/** A tick, in the zone of its schedule. */
export function ZonedTime({
  at,
  zone,
}: {
  readonly at: string;
  readonly zone: string | null | undefined;
}) {
  return timeElement(at, zonedText(at, zone ?? "UTC"));
}
