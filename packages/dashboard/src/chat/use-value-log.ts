import { useEffect, useRef, useState } from "react";

import type { StreamInfo } from "../gen/api.ts";
import { followStream } from "../live/follow-stream.ts";
import { type Logged, type ReadValue, ValueLog } from "./value-log.ts";

export interface FollowedLog<Value> extends Logged<Value> {
  readonly isLoading: boolean;
  /** The last read has failed. It is retried. */
  readonly isBroken: boolean;
}

interface LogOptions<Value> {
  /** The same function in each render. */
  readonly read: ReadValue<Value>;
  /** Holds a connection while the stream grows. Otherwise it reads only up to the stream's known position. */
  readonly isLive?: boolean;
}

const EMPTY = { values: [], malformedCount: 0, keyId: undefined, isBroken: false } as const;

/** Reads a stream of a run from its beginning. @param stream absent: it has no values */
export function useValueLog<Value>(
  runId: string,
  stream: StreamInfo | undefined,
  { read, isLive = false }: LogOptions<Value>,
): FollowedLog<Value> {
  const path = stream && `runs/${runId}/streams/${encodeURIComponent(stream.name)}`;
  const [shown, setShown] = useState<FollowedLog<Value> & { readonly path: string }>();
  const head = useRef(0);
  useEffect(() => {
    head.current = stream?.position ?? 0;
  }, [stream]);
  useEffect(() => {
    if (path === undefined) return undefined;
    const stop = new AbortController();
    const log = new ValueLog(read);
    void followStream(path, log, {
      head: () => head.current,
      show: (isBroken) => setShown({ ...log.snapshot(), isBroken, isLoading: false, path }),
      signal: stop.signal,
      stopsAtHead: !isLive,
    });
    return () => stop.abort();
  }, [path, read, isLive]);
  if (shown !== undefined && shown.path === path) return shown;
  return { ...EMPTY, isLoading: path !== undefined };
}
