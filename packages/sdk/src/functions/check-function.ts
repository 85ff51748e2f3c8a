/** Replays a function's code over the history of a run, without running any step. */
import { messageOf } from "../worker/job-error.ts";
import type { FunctionCheck } from "../workflows/workflow-views.ts";
import type { Course } from "./course.ts";
import { isBug } from "./deployment.ts";
import { FAILURE } from "./fold-record.ts";
import { lookToEnd, STRAY_MS } from "./look-ahead.ts";
import type { Replay } from "./replay.ts";

/** @param course has the history, and has not started @returns why a worker would pause the run */
export async function mismatchOf(course: Course): Promise<string | undefined> {
  do for (let next = course.advance(); next !== undefined; next = course.advance()) await next;
  while (course.end === undefined && course.isAdrift && (await course.wait(STRAY_MS)));
  return course.replay.mismatch;
}

export async function checkFunction(runId: string, course: Course): Promise<FunctionCheck> {
  const mismatch = await mismatchOf(course);
  const { replay } = course;
  const next = [...replay.unplaced].filter((step) => !step.cancellation && step.name !== FAILURE);
  const warnings = mismatch === undefined ? await warningsOf(replay) : [];
  return {
    runId,
    mismatch,
    newSteps: next.map(({ name }) => name),
    unusedSteps: replay.trail.unused.map(({ name }) => name),
    ...(warnings.length > 0 && { warnings }),
  };
}

async function warningsOf(replay: Replay): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const { name, isAdded, isPassedOver } of replay.unplaced)
    if (isAdded && !isPassedOver)
      warnings.push(
        `The added step ${name} will run, although the run is past it. To leave it out for such runs, use if (ctx.patched("name")).`,
      );
  const removed = replay.trail.takeMarkers().filter(([name]) => name.startsWith("(removed) "));
  for (const [name] of removed)
    warnings.push(
      `The code no longer has the recorded step ${name.slice("(removed) ".length)}. Declare it as removed or renamed.`,
    );
  const { ending } = (await lookToEnd(replay)).fork;
  // A made-up result has every property, so a recorded one lacks it.
  if (isBug(ending?.value) && /of (undefined|null)\b/.test(messageOf(ending?.value)))
    warnings.push(`The code may throw when the run goes on: ${messageOf(ending?.value)}`);
  return warnings;
}
