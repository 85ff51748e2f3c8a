/**
 * The program of a thread that checks inputs: answers the inputs of one call with their verdicts, within the call's time limit.
 *
 * Every server starts this thread. So it must not import `base/limits.ts` or anything else that loads the SDK, which would take most of
 * its time and memory.
 */
import { parentPort } from "node:worker_threads";

import type { SchemaInput, Verdict } from "./input-schema.ts";
import { INPUT_CHECK_MS_MAX, INPUT_CHECKS_MS_MAX, InputSchemas } from "./input-schemas.ts";

/**
 * Time for compiling each schema that does not count against the call's time limit. Otherwise a call with 1,000 ordinary schemas would
 * time out.
 */
const FREE_COMPILE_MS = 25;
/**
 * The most inputs whose schemas are compiled together. The cache has room for this many of the largest schemas, so none is evicted before
 * its check.
 */
const COMPILED_MAX = 50;

const schemas = new InputSchemas();

parentPort?.on("message", (inputs: readonly SchemaInput[]) =>
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  parentPort?.postMessage(check(inputs)),
);

function check(inputs: readonly SchemaInput[]): readonly Verdict[] {
  let endMs = performance.now() + INPUT_CHECKS_MS_MAX;
  const leftMs = (): number => endMs - performance.now();
  const verdicts: Verdict[] = [];
  for (let next = inputs[0]; next !== undefined; next = inputs[verdicts.length]) {
    const left = inputs.slice(verdicts.length);
    const texts = left.slice(0, COMPILED_MAX).map(({ schema }) => schema);
    const startMs = performance.now();
    const compiledCount = schemas.compileWithin(leftMs(), texts);
    endMs += Math.min(performance.now() - startMs, FREE_COMPILE_MS * compiledCount);
    if (leftMs() < INPUT_CHECK_MS_MAX) break;
    // An input that was interrupted is the first of the next round, and so has the whole time.
    const round = schemas.checkWithin(INPUT_CHECK_MS_MAX, left);
    // The first input had the whole time and a compiled schema, and did not finish.
    if (round.length === 0 && schemas.known(next.schema)) verdicts.push({ kind: "slow" });
    verdicts.push(...round);
  }
  return inputs.map((_, index) => verdicts[index] ?? { kind: "call_slow" });
}
