/** Finds the groups among whose workers the scheduling policy may choose, if several groups can run a lane. */
import { hasLabels } from "../../jobs/domain/worker-selector.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { SchedulingPolicy } from "../domain/scheduling-policy.ts";
import { WorkerChooser } from "./worker-chooser.ts";
import type { WorkerGroup, WorkerPool } from "./worker-group.ts";
import type { WorkerSession } from "./worker-session.ts";

export class LanePools {
  readonly #policy: SchedulingPolicy | undefined;
  readonly #choosers = new WeakMap<Lane, WorkerChooser>();

  constructor(policy: SchedulingPolicy | undefined) {
    this.#policy = policy;
  }

  /**
   * The worker for a new job that is inserted as running. Groups with a backlog are left out, because the job would overtake queued ones.
   *
   * @param groups all that can run the lane
   */
  pick(lane: Lane, groups: readonly WorkerGroup[], priority?: number): WorkerSession | undefined {
    const isOpen = (group: WorkerGroup): boolean =>
      group.freeCount > 0 && group.backlogCount === 0 && takesAnyJob(group, lane);
    const [first] = groups;
    if (first !== undefined && groups.length === 1)
      return isOpen(first) ? first.pick(priority, lane.slots) : undefined;
    const open = groups.filter(isOpen);
    if (open.length === 0) return undefined;
    const pool = this.#poolOf(lane, groups, open);
    return pool.chooser.pick(pool, priority, lane.slots);
  }

  /**
   * The pool for a group's lease of these lanes. Another group joins only if it waits for exactly the same lanes. If it had a backlog in a
   * further lane, it could get a job from this lease while a more urgent one waits there.
   *
   * @returns undefined if the group leases alone
   */
  forLease(
    group: WorkerGroup,
    lanes: readonly Lane[],
    groupsOf: (lane: Lane) => readonly WorkerGroup[],
  ): WorkerPool | undefined {
    const [first] = lanes;
    if (first === undefined || group.freeCount <= 0) return undefined;
    const groups = groupsOf(first);
    if (groups.length < 2 || !lanes.every((lane) => takesAnyJob(group, lane))) return undefined;
    const isPartner = (other: WorkerGroup): boolean =>
      other.freeCount > 0 &&
      !other.isLeasing &&
      other.backlogCount === lanes.length &&
      lanes.every((lane) => other.canRun(lane) && takesAnyJob(other, lane));
    const partners = groups.filter(isPartner);
    return partners.length === 0 ? undefined : this.#poolOf(first, groups, [group, ...partners]);
  }

  #poolOf(lane: Lane, groups: readonly WorkerGroup[], open: readonly WorkerGroup[]): WorkerPool {
    const chooser = this.#choosers.get(lane) ?? new WorkerChooser(this.#policy);
    this.#choosers.set(lane, chooser);
    const { prefers } = lane.wants;
    const preferred = prefers && new Set(open.filter(({ labels }) => hasLabels(labels, prefers)));
    return { groups, chooser, open: new Set(open), preferred };
  }
}

/** A worker with a deadline takes only jobs that fit, and a batch handler only batches. Each needs a lease of its own. */
export function takesAnyJob(group: WorkerGroup, lane: Lane): boolean {
  return group.deadline === undefined && !group.takesBatches(lane);
}
