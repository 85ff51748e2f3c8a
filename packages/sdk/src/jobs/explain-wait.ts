/** Reports why an awaited run or batch makes no progress, for example because no worker has its task. */
import type { Hold } from "./views.ts";

type WaitKind = "job" | "run";

/** @param ids of the jobs or runs that are still pending @returns a function that stops polling */
export type ExplainWait = (kind: WaitKind, ids: () => Promise<readonly string[]>) => () => void;

const FIRST_MS = 2_000;
const INTERVAL_MS_MAX = 60_000;

/** Polling is rate-limited for the whole client, however many waits it has. */
export function waitExplainer(
  holdsOf: (kind: WaitKind, id: string) => Promise<readonly Hold[]>,
  tell: (kind: WaitKind, id: string, hold: Hold) => void,
): ExplainWait {
  let freeAtMs = 0;
  return (kind, ids) => {
    let isOver = false;
    let timer: NodeJS.Timeout;
    const ask = async (): Promise<void> => {
      if (performance.now() < freeAtMs) return;
      freeAtMs = performance.now() + FIRST_MS / 2;
      for (const id of await ids()) {
        for (const hold of await holdsOf(kind, id)) if (!isOver) tell(kind, id, hold);
      }
    };
    const plan = (delayMs: number): void => {
      timer = setTimeout(() => {
        // A key without the permission gets no reasons. The wait goes on without them.
        ask().catch(() => undefined);
        plan(Math.min(2 * delayMs, INTERVAL_MS_MAX));
      }, delayMs).unref();
    };
    plan(FIRST_MS);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  };
}
