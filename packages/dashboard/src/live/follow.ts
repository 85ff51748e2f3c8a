/** Keeps what is on the screen up to date: by the browser's one stream, or by asking again where there is none. */
import { hashKey, type QueryClient } from "@tanstack/react-query";
import { addressOf, connectionStore, NAMESPACE, parse, SHARED_MS } from "../api/client.ts";
import type { Summary } from "../gen/api.ts";
import { withholds } from "./held.ts";
import { keepTogether, readSoon } from "./together.ts";

const POLL_MS = 5_000;
/** While the stream tells of changes, only what it does not tell of grows old. */
const POLL_LIVE_MS = 30_000;

let isLive = false;

/** How often a list is asked for again. */
export function refreshMs(): number {
  return isLive && !connectionStore.get().isLost ? POLL_LIVE_MS : POLL_MS;
}

/** When the server last told of a change. */
let changedAtMs = -Infinity;

export function followServer(client: QueryClient): void {
  keepTogether(client);
  if (!("SharedWorker" in window)) return;
  const worker = new SharedWorker(new URL("./stream-worker.ts", import.meta.url), {
    type: "module",
    name: `baton ${NAMESPACE ?? ""}`,
  });
  const url = addressOf("summary/events").href;
  let sequence: number | undefined;
  let paused: string | undefined;
  // Whether the server still answers shows at once, and not with the next look at a list.
  const lookNow = () => void client.refetchQueries({ type: "active" }, { cancelRefetch: false });
  window.addEventListener("offline", lookNow);
  window.addEventListener("online", lookNow);
  // A list that was not on the screen when the server told of a change may be answered from before it.
  const queries = client.getQueryCache();
  queries.subscribe(({ type, query: { queryHash } }) => {
    if (type !== "observerAdded" || performance.now() - changedAtMs >= SHARED_MS) return;
    const query = queries.get(queryHash);
    if (query?.queryKey[0] === "jobs") readSoon(client, query, changedAtMs);
  });
  worker.port.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
    const wasLive = isLive;
    isLive = typeof data === "string";
    if (wasLive && !isLive) lookNow();
    if (typeof data !== "string") return;
    const summary = parse<Summary>(data);
    if (!withholds(hashKey(["queues"]))) client.setQueryData(["queues"], summary.queues);
    const nowPaused = summary.queues.flatMap(({ name, isPaused }) => (isPaused ? name : []));
    if (paused !== undefined && paused !== nowPaused.join(" ")) {
      void client.invalidateQueries({ queryKey: ["holds"] });
    }
    paused = nowPaused.join(" ");
    if (summary.sequence === sequence) return;
    sequence = summary.sequence;
    changedAtMs = performance.now();
    for (const queryKey of [["jobs"], ["counts"]])
      for (const query of queries.findAll({ queryKey, type: "active" }))
        readSoon(client, query, changedAtMs);
  });
  worker.port.start();
  const say = (isSeen = !document.hidden) => {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a port, not a window
    worker.port.postMessage(isSeen ? url : undefined);
  };
  document.addEventListener("visibilitychange", () => say());
  window.addEventListener("pagehide", () => say(false));
  window.addEventListener("pageshow", () => say());
  say();
}
