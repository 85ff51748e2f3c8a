"use client";
/** `@baton/sdk/react`: the stream of a run as React state. See docs/browser.md. */
import { useMemo, useSyncExternalStore } from "react";

import type { JsonOf } from "./base/json-type.ts";
import type { RunConnection, StreamSnapshot } from "./browser.ts";
import type { StreamDefinition } from "./streams/stream.ts";

const CONNECTING: StreamSnapshot<never> = { chunks: [], status: "connecting", error: undefined };

/**
 * Follows a stream while the component is mounted. On the server, and without a run, it is `connecting` and requests nothing.
 *
 * @param run must be the same object in each render: make it outside the component, or with `useMemo`
 */
export function useStream<Chunk = unknown>(
  run: RunConnection | null | undefined,
  stream: StreamDefinition<Chunk> | string,
): StreamSnapshot<JsonOf<Chunk>> {
  const name = typeof stream === "string" ? stream : stream.name;
  const store = useMemo(() => {
    let snapshot: StreamSnapshot<JsonOf<Chunk>> = CONNECTING;
    return {
      read: () => snapshot,
      subscribe: (onChange: () => void) =>
        run?.subscribe<Chunk>(name, (next) => {
          snapshot = next;
          onChange();
        }) ?? (() => undefined),
    };
  }, [run, name]);
  return useSyncExternalStore(store.subscribe, store.read, () => CONNECTING);
}
