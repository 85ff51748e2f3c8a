/**
 * Acts on the effects of committed writes: wakes the leaser, timers and watchers, stops attempts, and notifies the other servers. It is the
 * one place that knows which listener needs which effect.
 *
 * Announce only after the commit. A listener that is woken earlier finds nothing, and the work then waits for the next poll.
 */
import type { Effects, StopNotice, TaskNames } from "../../jobs/transactions/effects.ts";
import type { LaneRange } from "../../jobs/domain/position-ranges.ts";
import { JobTally } from "../../outcomes/dispatch/job-tally.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";

/** The components that act on effects. */
export interface Listeners {
  /** Leases ready jobs for workers with free slots. */
  readonly leaser: { wakeLanes(lanes: Iterable<Lane>): void; pollPauses(): Promise<void> };
  /** Tells workers that are connected here to stop attempts. */
  readonly stops: { cancel(stop: StopNotice): boolean };
  readonly prefetcher: { recallAll(): void };
  /** Handles jobs and schedules when they are due. */
  readonly dueService: { wake(dueInMs: number, only?: "timers"): void };
  readonly watchers: {
    hint(jobIds: readonly string[]): void;
    hintEnds(runIds: readonly string[]): void;
    hintEvents(): void;
  };
  readonly idleness?: { wake(): void };
  readonly otherServers: {
    lanes(laneIds: Iterable<number>): void;
    requeued(laneIds: readonly number[]): void;
    returned(ranges: readonly LaneRange[]): void;
    stop(jobId: string, attempt: number, workerId: number, message: string): void;
    tasks(namespaceId: number, names: readonly string[]): void;
    hints(hints: readonly string[]): void;
    limitChanged(): void;
    pauseChanged(): void;
  };
}

export class Announcer {
  /** Counts the jobs and attempts that this server has written, for metrics. */
  readonly tally: JobTally;
  readonly #lanes: Lanes;
  readonly #onError: (error: unknown) => void;
  #listeners: Listeners | undefined;

  constructor(lanes: Lanes, onError: (error: unknown) => void) {
    this.#lanes = lanes;
    this.tally = new JobTally(lanes);
    this.#onError = onError;
  }

  /** Sets the listeners. They are created after the announcer, because they announce effects too. Until this call, announcing throws. */
  connect(listeners: Listeners): void {
    this.#listeners = listeners;
  }

  /** Acts on the effects of a write that is committed, here and on the other servers. */
  readonly announce = (effects: Effects): void => {
    const { otherServers } = this.#connected();
    const { queuedLaneIds = NONE, requeuedLaneIds = NONE, changedTasks = NO_TASKS } = effects;
    this.tally.count(effects.arrivals ?? NO_ONES, effects.endings ?? NO_ONES);
    if (queuedLaneIds.length > 0) otherServers.lanes(queuedLaneIds);
    if (requeuedLaneIds.length > 0) otherServers.requeued(requeuedLaneIds);
    if (effects.returned?.length) otherServers.returned(effects.returned);
    for (const { namespaceId, names } of changedTasks) otherServers.tasks(namespaceId, names);
    if (effects.hints?.length) otherServers.hints(effects.hints);
    if (effects.isLimitChanged === true) otherServers.limitChanged();
    if (effects.isHoldChanged === true) otherServers.pauseChanged();
    for (const stop of this.#announceHere(effects)) {
      otherServers.stop(stop.jobId, stop.attempt, stop.workerId, stop.message);
    }
  };

  /** Acts on effects that another server has announced. They are not sent on, and not counted again. */
  hear(effects: Effects): void {
    const { changedTasks = NO_TASKS } = effects;
    for (const { namespaceId, names } of changedTasks) {
      this.#lanes.refreshTasks(namespaceId, names).catch(this.#onError);
    }
    if (effects.isLimitChanged === true) this.#lanes.limits.load().catch(this.#onError);
    this.#announceHere(effects);
    // The other server does not send the ids of changed jobs, but it has written their events.
    this.#connected().watchers.hintEvents();
  }

  /** Wakes the listeners of this server. @returns the stop notices for workers that are not connected here */
  #announceHere(effects: Effects): readonly StopNotice[] {
    const { leaser, prefetcher, dueService, watchers, stops, idleness } = this.#connected();
    if (hasAny(effects)) idleness?.wake();
    const { queuedLaneIds = NONE, requeuedLaneIds = NONE, dueInMs, changedJobIds } = effects;
    if (queuedLaneIds.length > 0)
      this.#withLanes(queuedLaneIds, (lanes) => leaser.wakeLanes(lanes));
    if (requeuedLaneIds.length > 0) {
      this.#withLanes(requeuedLaneIds, (lanes) => {
        // Requeued jobs keep their old positions, which may be before the point where the next lease would start its search. Without a
        // search from the head, newer jobs would overtake them until the next such search is due. They would start all the same.
        for (const lane of lanes) {
          lane.leaseStart.lookFromHead();
          lane.readyRanges.lookFromHead();
        }
        leaser.wakeLanes(lanes);
      });
    }
    if (effects.returned?.length) {
      const byLane = Map.groupBy(effects.returned, ({ laneId }) => laneId);
      this.#withLanes([...byLane.keys()], (lanes) => {
        for (const lane of lanes) lane.readyRanges.returned(byLane.get(lane.id) ?? []);
        leaser.wakeLanes(lanes);
      });
    }
    // `isHoldChanged` means that a pause has begun or ended, that a limit key was closed, or that jobs may have become poison jobs.
    // Prefetched jobs are leased already, and wait in their buffers for up to PREFETCH_WAIT_MS_MAX. In that time they could start in spite
    // of a new pause or a lower limit.
    if (effects.isHoldChanged === true || effects.isLimitChanged === true) prefetcher.recallAll();
    if (effects.isHoldChanged === true) leaser.pollPauses().catch(this.#onError);
    if (dueInMs !== undefined) dueService.wake(dueInMs);
    if (effects.timerInMs !== undefined) dueService.wake(effects.timerInMs, "timers");
    if (changedJobIds !== undefined && changedJobIds.length > 0) watchers.hint(changedJobIds);
    if (effects.endedRunIds?.length) watchers.hintEnds(effects.endedRunIds);
    if (effects.hints?.length) watchers.hint(effects.hints);
    return (effects.stops ?? []).filter((stop) => !stops.cancel(stop));
  }

  /** Calls `act` with these lanes. If another server has created one of them, it is read first, and `act` runs later. */
  #withLanes(laneIds: readonly number[], act: (lanes: readonly Lane[]) => void): void {
    const known = laneIds.flatMap((id) => this.#lanes.byId(id) ?? []);
    if (known.length === laneIds.length) act(known);
    else this.#lanes.resolve(laneIds).then(act).catch(this.#onError);
  }

  #connected(): Listeners {
    if (this.#listeners === undefined) throw new Error("nobody listens to effects yet");
    return this.#listeners;
  }
}

/** Whether anything has happened. Background passes announce empty effects too, which must not keep an idle server awake. */
function hasAny(effects: Effects): boolean {
  // A 0 counts, because `dueInMs: 0` means that something is due now.
  return Object.values(effects).some((one) =>
    Array.isArray(one) ? one.length > 0 : one === 0 || one,
  );
}

const NONE: readonly number[] = [];
const NO_ONES: readonly never[] = [];
const NO_TASKS: readonly TaskNames[] = [];
