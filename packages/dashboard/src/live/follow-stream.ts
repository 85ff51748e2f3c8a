/**
 * Follows a stream. A browser has six connections to a server for all its tabs, so a page holds one only while it is
 * visible and the stream grows, and gives it up every few seconds to requests that wait for one.
 */
import type { StreamChunk, StreamReset } from "../../../sdk/src/portable/stream-events.ts";
import { addressOf, parse } from "../api/client.ts";

const TURN_MS = 3_000;
const DRAW_MS = 100;

/** What is kept of a stream. */
interface Tail {
  /** Of the last event that was applied. */
  readonly position: number;
  /** May skip events of a stream that has reached this position. */
  catchUp?(head: number): void;
  /** @param json the event as it was sent */
  apply(event: StreamChunk | StreamReset, json: string): void;
}

interface Follower {
  /** The stream's last known position. */
  readonly head: () => number;
  /** @param isBroken the last read has failed, and is retried */
  readonly show: (isBroken: boolean) => void;
  readonly signal: AbortSignal;
  /** Shows nothing before it has reached the head, and gives up its connection there. */
  readonly stopsAtHead?: boolean;
}

/** Applies the events of a stream to `tail` until the signal aborts. */
export async function followStream(path: string, tail: Tail, follower: Follower): Promise<void> {
  const { head, signal, stopsAtHead = false } = follower;
  let isGrowing = false;
  while (!signal.aborted) {
    if (document.hidden || (!isGrowing && head() <= tail.position)) {
      await pause(DRAW_MS);
      continue;
    }
    tail.catchUp?.(head());
    const before = tail.position;
    const outcome = await readTurn(path, tail, follower);
    isGrowing = !stopsAtHead && outcome === "open" && tail.position > before;
    if (outcome !== "open") await pause(TURN_MS);
  }
}

type Outcome = "open" | "end" | "problem" | "error";

/** Reads with one connection. */
async function readTurn(path: string, tail: Tail, follower: Follower): Promise<Outcome> {
  const { head, show, signal, stopsAtHead = false } = follower;
  const query = { after: tail.position, batonValues: "references" };
  const source = new EventSource(addressOf(path, query));
  const turn: { outcome: Outcome; endMs: number } = { outcome: "open", endMs: Infinity };
  source.addEventListener("open", () => (turn.endMs = performance.now() + TURN_MS));
  for (const kind of ["chunk", "reset"]) {
    source.addEventListener(kind, (event) => {
      const json = String(event.data);
      tail.apply(parse<StreamChunk | StreamReset>(json), json);
    });
  }
  for (const kind of ["end", "problem", "error"] as const) {
    source.addEventListener(kind, () => {
      source.close();
      turn.outcome = kind;
      turn.endMs = 0;
    });
  }
  let drawn = -1;
  while (performance.now() < turn.endMs && !signal.aborted) {
    await pause(DRAW_MS);
    if (signal.aborted || (drawn === tail.position && turn.outcome === "open")) continue;
    if (stopsAtHead && turn.outcome === "open" && tail.position < head()) continue;
    drawn = tail.position;
    show(turn.outcome === "problem" || turn.outcome === "error");
    if (stopsAtHead) break;
  }
  source.close();
  return turn.outcome;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => void window.setTimeout(resolve, ms));
}
