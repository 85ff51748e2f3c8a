/** Releases disagree about the job of an event at a full limit, so a program that leaves this open is told which rule applies. */
import { START_OPTIONS } from "@baton/sdk/internal";

import { show } from "../../base/names.ts";
import type { Lanes } from "../../engine/queues/dispatch/lanes.ts";
import { queueOf } from "../../engine/jobs/domain/new-job.ts";
import { fillStartOptions } from "../domain/start-options.ts";
import type { Subscription } from "../domain/subscription.ts";

/**
 * Words the warning for one subscription. It names only the task, because a worker may lack the permission to read subscriptions.
 *
 * @returns undefined if the subscription states `applyWhenFull`, or if all limits of its jobs let them wait anyway
 */
export function fullLimitWarning(
  lanes: Lanes,
  namespaceId: number,
  { definition: { task, options }, appliesWhenFull }: Subscription,
): string | undefined {
  if (task === undefined) return undefined;
  const { queue, applyWhenFull } = START_OPTIONS.task;
  const own = fillStartOptions({ queue, applyWhenFull }, options, {});
  const lane = queueOf(own, lanes.task(namespaceId, task));
  if (own.applyWhenFull !== undefined || !lanes.limits.hasWhenFull(namespaceId, lane, task))
    return undefined;
  const rule =
    appliesWhenFull === true
      ? "can be dropped, refused or replaced, because release 0.4 has created the subscription"
      : "wait, and whenFull applies only to direct calls";
  return `The task ${show(task)} subscribes to an event, and has a limit with whenFull. When that limit is full, the event's jobs ${rule}. To choose, set applyWhenFull (in Python, apply_when_full) in the subscription: false lets them wait, and true applies whenFull.`;
}
