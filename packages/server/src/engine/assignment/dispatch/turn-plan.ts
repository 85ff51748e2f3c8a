/** Applies the scheduling policy to the workers of all servers: chooses a worker for each ready job that has no turn yet. */
import { hasLabels } from "../../jobs/domain/worker-selector.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import { WorkerChooser, type Candidates } from "../../workers/dispatch/worker-chooser.ts";
import { canRun, type Abilities } from "../../workers/dispatch/worker-group.ts";
import type { SchedulingPolicy } from "../../workers/domain/scheduling-policy.ts";
import type { LaneTurns, ReadyJob, Turn } from "../store/lane-turn.ts";

/**
 * A turn that its server has not taken within this time is missed, and its jobs get new turns. So this is how long a dead server or a lost
 * wake-up delays a job. A healthy server needs some tens of milliseconds.
 */
export const TURN_MS = 1_000;
/** A missed turn is kept for this time, in which its server's workers get no turns. Otherwise job after job would wait for that server. */
const MISSED_MS = 10_000;

/** A worker of any server. The plan changes its counts as it gives it turns. */
export interface Contender extends Abilities {
  readonly id: number;
  readonly serverId: number;
  loadCount: number;
  freeCount: number;
  /** False if this server knows that the worker cannot take a job of the lane at present, in spite of its free slots. */
  readonly accepts: (lane: Lane) => boolean;
}

/** The turns of one lane, as they were read at one instant. */
export class LanePlan {
  readonly lane: Lane;
  /** The stored row, or the one that {@link nextRow} has made once it is stored. */
  row: LaneTurns;
  readonly #nowMs: number;
  readonly #chooser: WorkerChooser;
  readonly #given = new Map<Contender, number>();
  #candidates: Candidates<Contender> | undefined;

  constructor(lane: Lane, row: LaneTurns | undefined, policy: SchedulingPolicy, nowMs: number) {
    this.lane = lane;
    this.row = row ?? { laneId: lane.id, version: 0, rotation: 0, turns: {} };
    this.#nowMs = nowMs;
    this.#chooser = new WorkerChooser(policy, this.row.rotation);
  }

  /** The turns that are not missed. */
  get open(): readonly Turn[] {
    return Object.values(this.row.turns).filter((turn) => this.ageMs(turn) < TURN_MS);
  }

  /** The servers that have lately missed a turn. */
  get missedBy(): readonly number[] {
    return Object.values(this.row.turns)
      .filter((turn) => this.ageMs(turn) >= TURN_MS && this.ageMs(turn) < MISSED_MS)
      .map(({ serverId }) => serverId);
  }

  /** Counts in both directions. Otherwise, after the database's clock was set back, a turn would stay open until it has caught up. */
  ageMs({ atMs }: Turn): number {
    return Math.abs(this.#nowMs - atMs);
  }

  /** Chooses the worker for one job. @param workers the same in each call @returns false if none has room */
  give(workers: readonly Contender[], priority: number): boolean {
    const { lane } = this;
    this.#candidates ??= candidatesOf(lane, workers);
    const worker = this.#chooser.pick(this.#candidates, priority, lane.slots);
    if (worker === undefined) return false;
    occupy(worker, lane.slots);
    this.#given.set(worker, (this.#given.get(worker) ?? 0) + 1);
    return true;
  }

  /** The row with the turns that were given. @returns undefined if none was */
  nextRow(): LaneTurns | undefined {
    if (this.#given.size === 0) return undefined;
    const version = this.row.version + 1;
    const turns = Object.fromEntries(
      Object.entries(this.row.turns).filter(([, turn]) => this.ageMs(turn) < MISSED_MS),
    );
    for (const [{ id, serverId }, jobCount] of this.#given)
      turns[`${version}:${id}`] = { workerId: id, serverId, jobCount, atMs: this.#nowMs };
    return { laneId: this.lane.id, version, rotation: this.#chooser.position, turns };
  }
}

/** The jobs that are left if each open turn takes the first jobs of its lane. */
export function jobsWithoutTurn(
  plans: readonly LanePlan[],
  jobs: readonly ReadyJob[],
): readonly ReadyJob[] {
  const coveredCounts = new Map(
    plans.map(({ lane, open }) => [lane.id, open.reduce((sum, turn) => sum + turn.jobCount, 0)]),
  );
  return jobs.filter(({ laneId }) => {
    const count = coveredCounts.get(laneId) ?? 0;
    coveredCounts.set(laneId, count - 1);
    return count <= 0;
  });
}

/** Gives turns for these jobs, in their order. @returns false if a job finds no worker with room, so that the plans must not be stored */
export function giveTurns(
  plans: readonly LanePlan[],
  jobs: readonly ReadyJob[],
  workers: readonly Contender[],
): boolean {
  const byId = new Map(workers.map((worker) => [worker.id, worker]));
  for (const { lane, open } of plans) {
    for (const { workerId, jobCount } of open) {
      const worker = byId.get(workerId);
      if (worker !== undefined) occupy(worker, jobCount * lane.slots);
    }
  }
  const byLane = new Map(plans.map((plan) => [plan.lane.id, plan]));
  return jobs.every(({ laneId, priority }) => byLane.get(laneId)?.give(workers, priority) === true);
}

function occupy(worker: Contender, slots: number): void {
  worker.loadCount += slots;
  worker.freeCount -= slots;
}

/** Workers without room stay in the list, because the rotation is a position in it, which must mean the same worker on every server. */
function candidatesOf(lane: Lane, workers: readonly Contender[]): Candidates<Contender> {
  const { prefers } = lane.wants;
  const able = workers.filter((worker) => canRun(worker, lane));
  const groupOf = (isPreferred: boolean) => {
    const members = able.filter(({ labels }) => hasLabels(labels, prefers) === isPreferred);
    return {
      workers: members,
      freeCount: members.reduce((sum, { freeCount }) => sum + Math.max(0, freeCount), 0),
      hasFree: (worker: Contender, slots: number) =>
        worker.freeCount >= slots && worker.accepts(lane),
    };
  };
  const preferred = groupOf(true);
  return { groups: [preferred, groupOf(false)], preferred: new Set([preferred]) };
}
