/**
 * Follows a stream. A browser has six connections to a server for all its tabs, so a page holds one only while it is
 * visible and the stream grows, and gives it up every few seconds to requests that wait for one.
 */
import { useEffect, useRef, useState } from "react";

import type { StreamChunk, StreamReset } from "../../../sdk/src/portable/stream-events.ts";
import { addressOf, parse } from "../api/client.ts";
import { type ShownChunk, StreamTail } from "./stream-tail.ts";

const TURN_MS = 3_000;
const DRAW_MS = 100;

interface ShownStream {
  readonly chunks: readonly ShownChunk[];
  readonly isCut: boolean;
  /** The last read has failed. It is retried. */
  readonly isBroken: boolean;
}

/** @param head the stream's last known position */
export function useStreamTail(path: string, head: number): ShownStream {
  const [shown, setShown] = useState<ShownStream>({ chunks: [], isCut: false, isBroken: false });
  const latest = useRef(head);
  useEffect(() => {
    latest.current = head;
  }, [head]);
  useEffect(() => {
    const stop = new AbortController();
    void follow(path, { head: () => latest.current, show: setShown, signal: stop.signal });
    return () => stop.abort();
  }, [path]);
  return shown;
}

interface Follower {
  readonly head: () => number;
  readonly show: (stream: ShownStream) => void;
  readonly signal: AbortSignal;
}

async function follow(path: string, follower: Follower): Promise<void> {
  const { head, signal } = follower;
  const tail = new StreamTail();
  let isGrowing = false;
  while (!signal.aborted) {
    if (document.hidden || (!isGrowing && head() <= tail.position)) {
      await pause(DRAW_MS);
      continue;
    }
    tail.catchUp(head());
    const before = tail.position;
    const outcome = await readTurn(path, tail, follower);
    isGrowing = outcome === "open" && tail.position > before;
    if (outcome !== "open") await pause(TURN_MS);
  }
}

type Outcome = "open" | "end" | "problem" | "error";

/** Reads with one connection. */
async function readTurn(path: string, tail: StreamTail, follower: Follower): Promise<Outcome> {
  const { show, signal } = follower;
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
    drawn = tail.position;
    const isBroken = turn.outcome === "problem" || turn.outcome === "error";
    show({ chunks: tail.chunks(), isCut: tail.isCut, isBroken });
  }
  source.close();
  return turn.outcome;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => void window.setTimeout(resolve, ms));
}
