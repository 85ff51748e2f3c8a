/**
 * Makes a scheduling policy that the user has set hold across servers. A server that finds ready jobs chooses their workers among those of
 * all servers, stores these choices as turns, and wakes the other servers. Each server then leases jobs only for the turns of its workers.
 *
 * A turn names no job and changes no job. The jobs stay queued until an ordinary lease takes them, in their order and within their limits.
 * So if a server dies with a turn, no attempt is lost: the turn is missed, and another worker is chosen. Leasing a job directly to the
 * worker of another server would instead leave it `running` until that worker's lease has expired.
 */
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Among } from "../../../db/among.ts";
import type { Database } from "../../../db/db.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import { takesAnyJob } from "../../workers/dispatch/lane-pools.ts";
import type { LeaseOffer, WorkerGroup } from "../../workers/dispatch/worker-group.ts";
import type { WorkerSession } from "../../workers/dispatch/worker-session.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { laneTurnEnd, laneTurnPut, laneTurnSurvey, workerLoads } from "../store/lane-turn.ts";
import { giveTurns, jobsWithoutTurn, LanePlan, TURN_MS, type Contender } from "./turn-plan.ts";

/**
 * With more ready jobs than free slots there is nothing to choose, and a group leases without turns for this time. So a backlog costs each
 * group at most ten surveys a second, and a group stops preferring its own workers soon after the backlog has ended.
 */
const CROWDED_MS = 100;

export interface TurnsOptions {
  readonly db: Database;
  readonly workers: Workers;
  readonly now: () => number;
  readonly serverId: () => number;
  /** Tells the other servers to look at these lanes. */
  readonly wakeOthers: (laneIds: readonly number[]) => void;
}

/** What a round needs from the leaser. */
interface Leasing {
  /** Leaves out quarantined jobs. */
  readonly among: Among | undefined;
  /** Leases one job of the lane for each entry of `workers`, whose slots are reserved. */
  readonly lease: (lane: Lane, workers: readonly WorkerSession[]) => Promise<void>;
  readonly wake: (lane: Lane) => void;
}

export class Turns {
  readonly #options: TurnsOptions;
  readonly #crowdedUntilMs = new WeakMap<WorkerGroup, number>();
  /** The last round of each lane. Two rounds at once would both lease for the same turn. */
  readonly #rounds = new WeakMap<Lane, Promise<unknown>>();
  /** Lanes with a timer that wakes them when another server's turn would be missed. */
  readonly #watched = new Set<Lane>();

  constructor(options: TurnsOptions) {
    this.#options = options;
  }

  /** Whether a group must call {@link take} for these lanes of its offer, instead of leasing for all its free slots. */
  applyTo(group: WorkerGroup, offer: LeaseOffer, lanes: readonly Lane[]): boolean {
    const { workers, now } = this.#options;
    return (
      workers.clusterPolicy !== undefined &&
      now() >= (this.#crowdedUntilMs.get(group) ?? 0) &&
      lanes.every((lane) => takesAnyJob(group, lane)) &&
      !offer.workers.some(({ isPolling }) => isPolling)
    );
  }

  /** Runs one round: gives turns for the ready jobs of these lanes, and leases for the turns of this server's workers. */
  take(group: WorkerGroup, lanes: readonly Lane[], leasing: Leasing): Promise<void> {
    const earlier = lanes.flatMap((lane) => this.#rounds.get(lane) ?? []);
    const round = Promise.allSettled(earlier).then(() => this.#round(group, lanes, leasing));
    for (const lane of lanes) this.#rounds.set(lane, round);
    return round;
  }

  async #round(group: WorkerGroup, offered: readonly Lane[], leasing: Leasing): Promise<void> {
    const { db, workers, now, wakeOthers } = this.#options;
    const policy = workers.clusterPolicy;
    const lanes = offered.filter((lane) => lane.hasBacklog);
    if (policy === undefined || lanes.length === 0) return;
    const wakeUps = lanes.map((lane) => lane.wakeUps);
    const laneIds = lanes.map(({ id }) => id);
    const survey = await laneTurnSurvey(db, laneIds, LEASE_BATCH_MAX + 1, leasing.among);
    const rows = new Map(survey.rows.map((row) => [row.laneId, row]));
    const plans = lanes.map((lane) => new LanePlan(lane, rows.get(lane.id), policy, survey.nowMs));
    const jobs = jobsWithoutTurn(plans, survey.jobs);
    const isCrowded =
      survey.jobs.length > LEASE_BATCH_MAX ||
      (jobs.length > 0 && !giveTurns(plans, jobs, await this.#contenders(group, plans)));
    if (isCrowded) {
      // The ordinary lease that follows takes the most urgent jobs of all lanes. Turns for less urgent ones must not get those slots.
      for (const plan of plans) await this.#endOwn(plan);
      this.#crowdedUntilMs.set(group, now() + CROWDED_MS);
      return;
    }
    for (const [index, plan] of plans.entries()) {
      const next = plan.nextRow();
      if (next !== undefined) {
        // Another server was faster. The lane keeps its backlog, so the next round reads that server's turns.
        if (!(await laneTurnPut(db, next))) continue;
        plan.row = next;
        wakeOthers([plan.lane.id]);
      }
      await this.#leaseOwn(plan, wakeUps[index] ?? -1, leasing);
    }
  }

  /** @param wakeUps the lane's count of wake-ups before the survey */
  async #leaseOwn(plan: LanePlan, wakeUps: number, leasing: Leasing): Promise<void> {
    const { workers, serverId } = this.#options;
    const { lane, open } = plan;
    const own = open.filter((turn) => turn.serverId === serverId());
    const others = open.filter((turn) => !own.includes(turn));
    if (others.length > 0)
      this.#watch(lane, TURN_MS - Math.max(...others.map((turn) => plan.ageMs(turn))), leasing);
    // Every ready job has a turn at another server, so there is nothing to lease here until the next wake-up.
    if (own.length === 0) lane.markEmpty(wakeUps);
    const reserved: WorkerSession[] = [];
    for (const { workerId, jobCount } of own) {
      const session = workers.byId(workerId);
      if (session === undefined) continue;
      for (let count = 0; count < jobCount && this.#accepts(session, lane); count += 1) {
        session.reserve(lane.slots);
        reserved.push(session);
      }
    }
    if (reserved.length > 0) {
      // The survey has searched from the head. A lease that began further on could miss the job, and the worker would lose its turn.
      lane.leaseStart.lookFromHead();
      lane.readyRanges.lookFromHead();
      await leasing.lease(lane, reserved);
    }
    await this.#endOwn(plan);
  }

  /** Deletes this server's turns, whether it has used them or not. That includes missed ones, so that its workers get turns again. */
  async #endOwn({ lane, row }: LanePlan): Promise<void> {
    const { db, serverId, wakeOthers } = this.#options;
    const keys = Object.keys(row.turns).filter((key) => row.turns[key]?.serverId === serverId());
    if (keys.length === 0) return;
    await laneTurnEnd(db, lane.id, keys);
    // The other servers may have counted a ready job as covered by these turns, and this server may have no room left for it.
    wakeOthers([lane.id]);
  }

  #watch(lane: Lane, waitMs: number, { wake }: Leasing): void {
    if (this.#watched.has(lane)) return;
    this.#watched.add(lane);
    setTimeout(() => {
      this.#watched.delete(lane);
      wake(lane);
    }, Math.ceil(waitMs)).unref();
  }

  /** The workers of all servers. For its own workers, this server knows more than the table. */
  async #contenders(
    { namespaceId }: WorkerGroup,
    plans: readonly LanePlan[],
  ): Promise<readonly Contender[]> {
    const { db, workers, serverId } = this.#options;
    const tasks = plans.map(({ lane }) => lane.task);
    const rows = await workerLoads(db, namespaceId, tasks);
    const missedBy = new Set(plans.flatMap((plan) => plan.missedBy));
    return rows.map((row): Contender => {
      const isOwn = row.serverId === serverId();
      const session = isOwn ? workers.byId(row.id) : undefined;
      const loadCount = session?.loadCount ?? row.loadCount;
      return {
        ...row,
        namespaceId,
        tasks: new Set(row.tasks),
        queues: new Set(row.queues),
        loadCount,
        freeCount: row.slots - loadCount,
        accepts: (lane) =>
          isOwn
            ? session !== undefined && this.#accepts(session, lane)
            : row.isServerHeard && !missedBy.has(row.serverId),
      };
    });
  }

  /** Whether a worker of this server can take a job of the lane at present. */
  #accepts(session: WorkerSession, lane: Lane): boolean {
    const group = this.#options.workers.groupsOf(lane).find((one) => one === session.group);
    return group !== undefined && takesAnyJob(group, lane) && group.hasFree(session, lane.slots);
  }
}
