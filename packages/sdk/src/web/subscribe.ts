/** Folds the events of a stream into the values that count. */
import type { StreamChunk, StreamEvent } from "../portable/stream-events.ts";
import type { Watch } from "./http.ts";

export interface StreamSnapshot<Chunk = unknown> {
  /** All values so far, without those of attempts that were repeated. */
  readonly chunks: readonly Chunk[];
  /** `ended`: the run has ended, see `state`. `failed`: the stream cannot be read. Both are final. */
  readonly status: "connecting" | "live" | "ended" | "failed";
  /** Why it has failed, or is connecting again. */
  readonly error: Error | undefined;
  /** Once it has ended: `succeeded`, `failed` or `cancelled`. */
  readonly state?: string | undefined;
}

/** Listeners are notified at most once per frame. Copying the list for each chunk would take quadratic time after a reload. */
const NOTIFY_MS = 16;

/** @returns unsubscribes; the listener is not called afterwards */
export function subscribe<Chunk>(
  read: (watch: Watch) => AsyncIterable<StreamEvent<Chunk>>,
  listener: (snapshot: StreamSnapshot<Chunk>) => void,
): () => void {
  const stop = new AbortController();
  let chunks: StreamChunk<Chunk>[] = [];
  let latest: Omit<StreamSnapshot, "chunks">;
  let isDue = false;
  const notify = (): void => {
    isDue = false;
    if (!stop.signal.aborted) listener({ ...latest, chunks: chunks.map(({ value }) => value) });
  };
  const set = (status: StreamSnapshot["status"], error?: Error, state?: string): void => {
    latest = { status, error, state };
    if (!isDue) setTimeout(notify, NOTIFY_MS);
    isDue = true;
  };
  const follow = async (): Promise<void> => {
    const events = read({
      signal: stop.signal,
      onConnect: () => set("live"),
      onDisconnect: (error) => set("connecting", error),
    });
    for await (const event of events) {
      if (event.kind === "chunk") chunks.push(event);
      if (event.kind === "reset")
        chunks = chunks.filter((one) => one.source !== event.source || one.position < event.from);
      if (event.kind === "end") set("ended", undefined, event.state);
      else set("live");
    }
  };
  set("connecting");
  follow().catch((error: unknown) =>
    set("failed", error instanceof Error ? error : new Error(String(error))),
  );
  return () => stop.abort();
}
