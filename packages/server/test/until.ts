import assert from "node:assert/strict";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";

/** Far above what any wait of a test takes on a busy machine. */
const WAIT_MS_MAX = 120_000;
/** Most of what tests wait for comes within so long: it is seen in the turn in which it comes. */
const EACH_TURN_MS = 20;
/** Between looks after that: a test that waits must not take the processor from what it waits for. */
const PAUSE_MS = { look: 1, question: 10 };

/** Waits for something that is under way. Throws when it never comes. */
export async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  const startMs = performance.now();
  for (;;) {
    const seen = isSo();
    // What is so now may not be so a turn later.
    if (typeof seen === "boolean" ? seen : await seen) return;
    const waitedMs = performance.now() - startMs;
    if (waitedMs > WAIT_MS_MAX)
      throw new Error(`not so after ${WAIT_MS_MAX} ms: ${isSo.toString()}`);
    if (waitedMs < EACH_TURN_MS) await nextTurn();
    else await sleep(typeof seen === "boolean" ? PAUSE_MS.look : PAUSE_MS.question);
  }
}

/** The longest that a bad item may delay the others; several times what the slowest loop needs. */
const SOON_MS_MAX = 5_000;

/** As {@link until}, and fails when the wait took 5 s or longer. */
export async function soon(isSo: () => Promise<boolean>): Promise<void> {
  const startMs = performance.now();
  await until(isSo);
  const tookMs = performance.now() - startMs;
  assert.ok(tookMs < SOON_MS_MAX, `took ${tookMs} ms`);
}
