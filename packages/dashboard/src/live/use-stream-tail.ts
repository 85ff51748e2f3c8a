import { useEffect, useRef, useState } from "react";

import { followStream } from "./follow-stream.ts";
import { type ShownChunk, StreamTail } from "./stream-tail.ts";

interface ShownStream {
  readonly chunks: readonly ShownChunk[];
  readonly isCut: boolean;
  /** The last read has failed. It is retried. */
  readonly isBroken: boolean;
}

/** Follows the end of a stream. @param head the stream's last known position */
export function useStreamTail(path: string, head: number): ShownStream {
  const [shown, setShown] = useState<ShownStream>({ chunks: [], isCut: false, isBroken: false });
  const latest = useRef(head);
  useEffect(() => {
    latest.current = head;
  }, [head]);
  useEffect(() => {
    const stop = new AbortController();
    const tail = new StreamTail();
    void followStream(path, tail, {
      head: () => latest.current,
      show: (isBroken) => setShown({ chunks: tail.chunks(), isCut: tail.isCut, isBroken }),
      signal: stop.signal,
    });
    return () => stop.abort();
  }, [path]);
  return shown;
}
