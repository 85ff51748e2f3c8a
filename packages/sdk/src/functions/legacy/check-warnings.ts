/** What `workflows.check` says of a run of the older form that would go on. */
import { messageOf } from "../../worker/job-error.ts";
import { failureOf } from "../core/failure.ts";
import { lookToEnd } from "./look-ahead.ts";
import type { LegacyReplay } from "./replay.ts";

export async function warningsOf(replay: LegacyReplay): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const { name, isAdded, isPassedOver } of replay.unrecorded)
    if (isAdded && !isPassedOver)
      warnings.push(
        `The added step ${name} will run, although the run is past it. To leave it out for such runs, use if (ctx.patched("name")).`,
      );
  const removed = replay.cursor.takeMarkers().filter(([name]) => name.startsWith("(removed) "));
  for (const [name] of removed)
    warnings.push(
      `The code no longer has the recorded step ${name.slice("(removed) ".length)}. Declare it as removed or renamed.`,
    );
  const { ending, mismatch } = (await lookToEnd(replay)).fork;
  if (mismatch !== undefined) warnings.push(`The run may pause when it goes on: ${mismatch}`);
  // A made-up result has every property, so a recorded one lacks it.
  if (
    failureOf(ending?.value).kind === "bug" &&
    /of (undefined|null)\b/.test(messageOf(ending?.value))
  )
    warnings.push(`The code may throw when the run goes on: ${messageOf(ending?.value)}`);
  return warnings;
}
