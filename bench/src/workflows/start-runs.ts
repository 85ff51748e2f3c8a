import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import type { Lists, Numbers } from "../messages.ts";
import { shapeOf, type Start } from "./workflow-engine.ts";

/** Start calls in flight, for every engine. Each starts one run. */
const CALLS_AT_ONCE = 256;

/** Starts `runs` runs of a shape, at once or at the pace of `perSecond`. @returns `responseMs` of each call */
export async function startRuns(start: Start, numbers: Numbers): Promise<Lists> {
  const { runs = 1, perSecond = 0, isKeyed = 0 } = numbers;
  const shape = shapeOf(numbers);
  const responseMs = new Float64Array(runs);
  const startMs = performance.now();
  let next = 0;
  const startSome = async (): Promise<void> => {
    while (next < runs) {
      const run = next;
      next += 1;
      if (perSecond > 0)
        await sleep(Math.max(0, startMs + (run * 1_000) / perSecond - performance.now()));
      const calledMs = performance.now();
      await start(shape, run, isKeyed === 1 ? randomUUID() : undefined);
      responseMs[run] = performance.now() - calledMs;
    }
  };
  await Promise.all(Array.from({ length: perSecond > 0 ? 1 : CALLS_AT_ONCE }, startSome));
  return new Map([["responseMs", responseMs]]);
}
