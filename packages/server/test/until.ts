import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";

/** Far above what any wait of a test takes on a busy machine. */
const WAIT_MS_MAX = 120_000;
/** Much of what tests wait for in their own process comes within this number of turns of the event loop. */
const TURNS_WITHOUT_PAUSE = 10;
/** Pauses grow with the wait, up to these: a test that waits must not take the processor from what it waits for. */
const PAUSE_MS_MAX = { look: 20, question: 200 };
const QUESTION_PAUSE_MS_MIN = 10;

/** Waits for something that is under way. Throws when it never comes. */
export async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  const startMs = performance.now();
  for (let turn = 0; ; turn += 1) {
    const seen = isSo();
    const isLook = typeof seen === "boolean";
    // What is so now may not be so a turn later.
    if (isLook ? seen : await seen) return;
    const waitedMs = performance.now() - startMs;
    if (waitedMs > WAIT_MS_MAX)
      throw new Error(`not so after ${WAIT_MS_MAX} ms: ${isSo.toString()}`);
    if (!isLook) await sleep(Math.min(QUESTION_PAUSE_MS_MIN + waitedMs / 2, PAUSE_MS_MAX.question));
    else if (turn < TURNS_WITHOUT_PAUSE) await nextTurn();
    else await sleep(Math.min(waitedMs / 4, PAUSE_MS_MAX.look));
  }
}
