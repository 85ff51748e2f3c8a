/**
 * Adds wait reasons to jobs, and warns a submitter whose jobs have no worker. It reads the facts, caches those of lanes briefly, and lets
 * domain/wait-reasons.ts decide.
 *
 * An explanation is an extra. If a fact cannot be read, the error is logged and the explanation is left out, so that reading or
 * submitting a job does not fail because of it.
 */
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import {
  waitReasonsOf,
  limitWithin,
  type LaneFacts,
  type LimitFacts,
} from "../domain/wait-reasons.ts";
import type { JobSpec, SubmitResult } from "../../jobs/domain/job-spec.ts";
import { queueOf } from "../../jobs/domain/new-job.ts";
import { POISON_CRASHES } from "../../lease/domain/poison-jobs.ts";
import type { JobView } from "../../jobs/domain/job-view.ts";
import { selectorText } from "../../jobs/domain/worker-selector.ts";
import { limitFacts } from "../store/wait-facts.ts";
import { factsKey, readLaneFacts } from "../transactions/read-lane-facts.ts";
import { poisonJobCrashes } from "../../lease/store/poison-job.ts";
import { jobNeeds } from "../../lease/store/time-fit.ts";
import type { LaneName } from "../../queues/store/lane.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import type { WaitReason } from "../../jobs/domain/wait-reason-view.ts";

export interface WaitReasonReaderOptions {
  /** For reads: with a bound on how long a statement takes. */
  readonly db: Database;
  readonly lanes: Lanes;
  readonly workers: Workers;
  readonly now: () => number;
  readonly onError: (error: unknown) => void;
}

/** A list with more jobs gets no wait reasons. It also bounds the lanes that one submit is warned of. */
const EXPLAINED_MAX = 100;
/** Thousands may ask about jobs of one lane at once: they share an answer that is this old at most. */
const FACTS_MS_MAX = 1_000;
/** A producer that submits to a lane without workers is warned by facts that are this old at most. */
const WARNING_FACTS_MS_MAX = 10_000;
/** Lanes whose facts are kept. */
const LANES_KEPT_MAX = 1_000;

interface KnownFacts {
  readonly readAtMs: number;
  readonly facts: LaneFacts;
}

export class WaitReasonReader {
  readonly #options: WaitReasonReaderOptions;
  readonly #known = new Map<string, KnownFacts>();
  #isWarningRead = false;

  constructor(options: WaitReasonReaderOptions) {
    this.#options = options;
  }

  /** The jobs with every reason why they do not run. An explanation that cannot be read is left out. */
  async explain(scope: Scope, jobs: readonly JobView[]): Promise<readonly JobView[]> {
    if (!jobs.some(isWaiting) || jobs.length > EXPLAINED_MAX) return jobs;
    const facts = await this.factsOfJobs(scope, jobs);
    return jobs.map((job) => {
      const own = facts.get(job.id);
      return own === undefined ? job : { ...job, holds: waitReasonsOf(job, own, scope.namespace) };
    });
  }

  /** All facts about those of these jobs that wait, by their ids. What cannot be read is left out. */
  async factsOfJobs(
    scope: Scope,
    jobs: readonly JobView[],
  ): Promise<ReadonlyMap<string, LaneFacts>> {
    const waiting = jobs.filter(isWaiting);
    const [facts, limits, crashes] = await Promise.all([
      this.factsOfWorkers(scope.namespaceId, waiting),
      this.limits(scope, waiting),
      this.#crashes(waiting),
    ]);
    return new Map(
      Array.from(facts, ([id, lane]) => [
        id,
        { ...lane, limits: limits.get(id), crashCount: crashes.get(id) },
      ]),
    );
  }

  /** The facts of these jobs' lanes, with the time that a job needs if its workers have deadlines. By the ids of the jobs. */
  async factsOfWorkers(
    namespaceId: number,
    jobs: readonly (LaneName & { readonly id: string })[],
  ): Promise<ReadonlyMap<string, LaneFacts>> {
    const { db, workers } = this.#options;
    const facts = await this.#factsOfLanes(namespaceId, jobs, FACTS_MS_MAX);
    const known = jobs.flatMap((job) => {
      const lane = facts.get(factsKey({ ...job, namespaceId }));
      return lane === undefined ? [] : [{ id: job.id, lane }];
    });
    const timedIds = known.filter(({ lane }) => lane.times).map(({ id }) => id);
    const needs = await this.#orNone(
      jobNeeds(db, timedIds, (lane) => workers.usualTimeoutMs(lane)),
    );
    return new Map(known.map(({ id, lane }) => [id, { ...lane, need: needs.get(id) }]));
  }

  /** Like {@link explain}, for one job. */
  async explainOne(scope: Scope, job: JobView): Promise<JobView> {
    const [explained] = await this.explain(scope, [job]);
    return explained ?? job;
  }

  /**
   * Adds a warning to the first result of each lane that no worker serves. It sends no statement if a worker of this server serves the
   * lane. Only one call at a time reads facts, and concurrent calls get no warning, so that a flood of submits does not become a flood of
   * reads.
   */
  warn(
    scope: Scope,
    specs: readonly JobSpec[],
    results: readonly SubmitResult[],
  ): readonly SubmitResult[] | Promise<readonly SubmitResult[]> {
    const unserved = this.#unservedHere(scope.namespaceId, specs, results);
    if (unserved.size === 0 || this.#isWarningRead) return results;
    return this.#warnOf(scope, unserved, results);
  }

  /** Lanes of queued jobs that no worker of this server can run, by the index of their first job. */
  #unservedHere(
    namespaceId: number,
    specs: readonly JobSpec[],
    results: readonly SubmitResult[],
  ): ReadonlyMap<number, LaneName> {
    const { lanes, workers } = this.#options;
    const unserved = new Map<number, LaneName>();
    const seen = new Set<Lane>();
    let before: JobSpec | undefined;
    for (const [index, spec] of specs.entries()) {
      // Consecutive jobs of a bulk mostly have the same task and queue, so only the first of them is looked at. That saves time, but a
      // later one with another worker selector, or behind a first one that is not queued, gets no warning.
      if (spec.task === before?.task && spec.queue === before.queue) continue;
      before = spec;
      if (results[index]?.state !== "queued") continue;
      const task = lanes.task(namespaceId, spec.task);
      const [queue, selector] = [queueOf(spec, task), selectorText(spec, task)];
      const lane = lanes.find(namespaceId, queue, spec.task, false, selector);
      if (lane === undefined || seen.has(lane) || workers.groupsOf(lane).length > 0) continue;
      if (seen.size === EXPLAINED_MAX) break;
      seen.add(lane);
      unserved.set(index, { queue, task: spec.task, wants: selector });
    }
    return unserved;
  }

  async #warnOf(
    { namespaceId, namespace }: Scope,
    unserved: ReadonlyMap<number, LaneName>,
    results: readonly SubmitResult[],
  ): Promise<readonly SubmitResult[]> {
    this.#isWarningRead = true;
    try {
      const names = [...unserved.values()];
      const facts = await this.#factsOfLanes(namespaceId, names, WARNING_FACTS_MS_MAX);
      const now = new Date();
      const warned = [...results];
      for (const [index, name] of unserved) {
        const lane = facts.get(factsKey({ ...name, namespaceId }));
        const result = results[index];
        if (lane === undefined || result === undefined) continue;
        const job = { ...name, state: "queued", attempt: 0, createdAt: now } as const;
        const reason = waitReasonsOf(job, lane, namespace).find(isWithoutWorker);
        if (reason !== undefined)
          warned[index] = { ...result, warning: result.warning ?? reason.message };
      }
      return warned;
    } finally {
      this.#isWarningRead = false;
    }
  }

  /** The limits that keep jobs waiting, by their ids, as the caller may see them. What cannot be read is left out. */
  async limits(
    { caller: { tasks } }: Scope,
    jobs: readonly Pick<JobView, "id" | "state">[],
  ): Promise<ReadonlyMap<string, readonly LimitFacts[]>> {
    const ids = jobs.filter(isWaiting).map(({ id }) => id);
    if (ids.length === 0) return new Map();
    const found = await this.#orNone(limitFacts(this.#options.db, ids));
    if (tasks === undefined) return found;
    return new Map(
      Array.from(found, ([id, all]) => [id, all.map((one) => limitWithin(tasks, one))]),
    );
  }

  /** The crash counts of those jobs that are poison jobs, by their ids. What cannot be read is left out. */
  async #crashes(jobs: readonly JobView[]): Promise<ReadonlyMap<string, number>> {
    // The test of `attempt` only saves the query: a job cannot have crashed more often than it has started.
    const lost = jobs.filter((job) => job.attempt >= POISON_CRASHES);
    if (lost.length === 0) return new Map();
    const ids = lost.map(({ id }) => id);
    return this.#orNone(poisonJobCrashes(this.#options.db, ids));
  }

  /** @returns the facts, by {@link factsKey} */
  async #factsOfLanes(
    namespaceId: number,
    names: readonly LaneName[],
    ageMsMax: number,
  ): Promise<ReadonlyMap<string, LaneFacts>> {
    const { db, lanes, now } = this.#options;
    const found = new Map<string, LaneFacts>();
    const addresses = names.map(({ queue, task, wants }) => ({ namespaceId, queue, task, wants }));
    for (const key of addresses.map(factsKey)) {
      const known = this.#known.get(key);
      if (known !== undefined && now() - known.readAtMs <= ageMsMax) found.set(key, known.facts);
    }
    const missing = addresses.filter((address) => !found.has(factsKey(address)));
    if (missing.length === 0) return found;
    // Only an optimisation: it saves the search for waiting jobs that take several slots, if this server knows no such lane.
    const hasLargeJobs = [...lanes.all()].some(
      (lane) => lane.namespaceId === namespaceId && lane.slots > 1,
    );
    const read = await this.#orNone(
      readLaneFacts(db, missing, hasLargeJobs, (id) => lanes.routings(id)),
    );
    if (this.#known.size + read.size > LANES_KEPT_MAX) this.#known.clear();
    for (const address of missing) {
      const key = factsKey(address);
      const stored = read.get(key);
      if (stored === undefined) continue;
      const facts = { ...stored, batch: lanes.task(namespaceId, address.task)?.batch };
      found.set(key, facts);
      this.#known.set(key, { readAtMs: now(), facts });
    }
    return found;
  }

  /** Logs a failed read and returns no facts, so that the caller still gets its jobs. */
  #orNone<Fact>(reading: Promise<ReadonlyMap<string, Fact>>): Promise<ReadonlyMap<string, Fact>> {
    return reading.catch((error: unknown) => {
      this.#options.onError(error);
      return new Map<string, Fact>();
    });
  }
}

/** The kinds of wait reasons as one text. A watcher gets an update when this text changes, and not for each change of a message. */
export function waitReasonsText(reasons: readonly WaitReason[] | undefined): string {
  return (reasons ?? []).map((reason) => reason.kind).join(" ");
}

export function isWaiting({ state }: Pick<JobView, "state">): boolean {
  return state === "queued" || state === "scheduled" || state === "waiting";
}

const WITHOUT_WORKER: ReadonlySet<WaitReason["kind"]> = new Set([
  "no_worker",
  "queue_not_served",
  "labels_missing",
  "code_version_missing",
  "slots_missing",
]);

/** Whether a reason says that no connected worker could run the job, even with free slots. */
export function isWithoutWorker({ kind }: WaitReason): boolean {
  return WITHOUT_WORKER.has(kind);
}
