/** Reports why an awaited run or batch makes no progress, for example because no worker has its task. */
import type { Hold } from "./views.ts";

type WaitKind = "job" | "run";

/**
 * Starts to poll for the reasons of one wait.
 *
 * @param ids of the jobs or runs that are still pending
 * @returns a function that stops polling
 */
export type ExplainWait = (kind: WaitKind, ids: () => Promise<readonly string[]>) => () => void;

const FIRST_POLL_MS = 2_000;
const INTERVAL_MS_MAX = 60_000;
/** The shortest time between two polls of one client. */
const POLL_GAP_MS_MIN = FIRST_POLL_MS / 2;

/**
 * All waits of a client share one rate limit, and a wait skips its poll if another has just polled. Otherwise a program that awaits
 * thousands of results would flood the server.
 *
 * @param onHold called with each reason that a poll finds, unless the wait has ended meanwhile
 */
export function waitExplainer(
  holdsOf: (kind: WaitKind, id: string) => Promise<readonly Hold[]>,
  onHold: (kind: WaitKind, id: string, hold: Hold) => void,
): ExplainWait {
  let nextPollAtMs = 0;
  return (kind, ids) => {
    let isOver = false;
    let timer: NodeJS.Timeout;
    const poll = async (): Promise<void> => {
      if (performance.now() < nextPollAtMs) return;
      nextPollAtMs = performance.now() + POLL_GAP_MS_MIN;
      for (const id of await ids()) {
        for (const hold of await holdsOf(kind, id)) if (!isOver) onHold(kind, id, hold);
      }
    };
    const plan = (delayMs: number): void => {
      timer = setTimeout(() => {
        // A poll fails, for example, if the API key lacks the permission. The wait must go on without the reasons.
        poll().catch(() => undefined);
        plan(Math.min(2 * delayMs, INTERVAL_MS_MAX));
      }, delayMs).unref();
    };
    plan(FIRST_POLL_MS);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  };
}
