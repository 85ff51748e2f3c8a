/**
 * Checks each leased job on its way from a worker's session to the worker, so that no handler gets an input that was meant for another
 * version.
 *
 * - If another version's template has made the input, the input is made again with this worker's template. If that is impossible, the job
 *   is snoozed.
 * - If only another version's schema accepts the input, the job is snoozed, and waits for a worker of that version.
 *
 * A polling worker is no version of the application's code, so all its jobs pass unchanged.
 *
 * The checks can wait for the database. Jobs still leave in the order in which they came, because the session assumes that the worker
 * starts them in that order. The next sink is connections/dispatch/worker-secrets.ts.
 */
import { unreadableDelayMs } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { withPatientRetry, withRetry } from "../../../db/retry.ts";
import { keyOf } from "../../batches/domain/form-batches.ts";
import { templateContext } from "../../limits/domain/job-limit.ts";
import type { JobError } from "../../jobs/domain/job.ts";
import { MISMATCH_CODE, RISKS } from "../../risks/domain/risks.ts";
import { VALIDATOR_MISMATCH, SCHEMA_MISMATCH } from "../../workers/domain/input-schemas.ts";
import { runningInput, type StoredInput } from "../../queues/store/job-move.ts";
import { incidentNote } from "../../risks/store/risk.ts";
import type { AttemptOutcome, Outcomes } from "../../outcomes/dispatch/outcomes.ts";
import { mapAgain, orderedKeysOf, type MapDependencies } from "./map-again.ts";
import type {
  JobDelivery,
  WorkerSession,
  WorkerSink,
} from "../../workers/dispatch/worker-session.ts";
import type { WorkerSchemas } from "./worker-schemas.ts";
import type { WorkerTemplates } from "./worker-templates.ts";
import { requireLabels } from "../../workers/dispatch/require-labels.ts";
import { TEMPLATES_LABEL } from "../../jobs/domain/worker-selector.ts";

/** How many versions a job remembers as having no template for it. It is not leased to their workers. */
const AVOIDED_MAX = 4;

const OTHER_SCHEMA: JobError = {
  code: SCHEMA_MISMATCH,
  message:
    "This worker's input schema refuses the input. The job waits for a worker of a version that accepts it.",
};

interface Dependencies extends MapDependencies {
  readonly outcomes: Outcomes;
  readonly onError: (error: unknown) => void;
}

export class WorkerInputs implements WorkerSink {
  readonly #dependencies: Dependencies;
  readonly #sink: WorkerSink;
  readonly #templates: WorkerTemplates;
  readonly #schemas: WorkerSchemas;
  readonly #session: () => WorkerSession;
  /** The jobs that are leased to the worker, but have not been sent to it yet. */
  readonly #waiting = new Set<JobDelivery>();
  /** The end of the queued work: see `#enqueue`. */
  #last: Promise<void> = Promise.resolve();

  constructor(
    dependencies: Dependencies,
    sink: WorkerSink,
    {
      templates,
      schemas,
    }: { readonly templates: WorkerTemplates; readonly schemas: WorkerSchemas },
    session: () => WorkerSession,
  ) {
    this.#dependencies = dependencies;
    this.#sink = sink;
    this.#templates = templates;
    this.#schemas = schemas;
    this.#session = session;
  }

  get isFull(): boolean {
    return this.#sink.isFull;
  }

  get isOver(): boolean {
    return this.#sink.isOver;
  }

  jobs(jobs: readonly JobDelivery[]): void {
    // The usual case. While earlier jobs are being checked, even jobs that fit must queue behind them.
    if (this.#waiting.size === 0 && jobs.every(this.#fits)) return this.#sink.jobs(jobs);
    for (const job of jobs) this.#waiting.add(job);
    // The snoozes are deferred, because the session is calling this method while it hands out jobs, and a snooze changes its attempts.
    if (this.#session().isDraining) queueMicrotask(() => this.giveBack());
    else this.#enqueue(() => this.#pass(jobs));
  }

  stop(...order: Parameters<WorkerSink["stop"]>): void {
    if (this.#waiting.size === 0) return this.#sink.stop(...order);
    // A worker ignores a stop for a job that it has not received. If the stop overtook the job, the handler of a cancelled job would start
    // and run unaware, until the server ends the attempt after `cancelGraceMs` and sends a second stop (outcomes/dispatch/stops.ts).
    this.#enqueue(() => this.#sink.stop(...order));
  }

  drain(): void {
    this.#sink.drain?.();
  }

  goodbye(reason: string): void {
    this.#sink.goodbye(reason);
  }

  /**
   * Snoozes the jobs that have not been sent. A draining worker does not wait for jobs that it has not seen, so they would count as lost.
   */
  giveBack(): void {
    for (const job of this.#waiting) this.#snooze(job, 0);
  }

  /**
   * The server cannot see every rule of a validator, such as zod's `refine`. If this worker has refused a job for such a rule while another
   * version runs, the job is snoozed for that version. Otherwise the refusal stands.
   */
  async passOn(refused: AttemptOutcome): Promise<AttemptOutcome> {
    const { db } = this.#dependencies;
    const { jobId, attempt, error } = refused;
    const lane = this.#session().find(jobId, attempt)?.lane;
    if (lane === undefined) return refused;
    const ref = { jobId, attempt };
    const read = (): Promise<StoredInput | undefined> =>
      withPatientRetry(db, () => runningInput(db, ref));
    const labels = await this.#schemas.nextVersionFor(lane, read);
    if (labels === undefined) return refused;
    // If the move fails, the job returns to its own lane, and the next refusal moves it.
    await requireLabels(this.#dependencies, ref, lane, labels);
    const message = `This worker's validator refuses the input, so the job waits for a worker of another version. ${error?.message ?? ""}`;
    return { ...ref, kind: "snoozed", delayMs: 0, error: { code: VALIDATOR_MISMATCH, message } };
  }

  readonly #fits = (job: JobDelivery): boolean => {
    const mapping = job.options?.mapping;
    const isOwn = mapping === undefined || this.#templates.known(job.lane.task, mapping) === "fits";
    return isOwn && this.#schemas.acceptsNow(job);
  };

  /** Runs `work` after all work that was queued before it. */
  #enqueue(work: () => Promise<void> | void): void {
    this.#last = this.#last.then(work).catch(this.#dependencies.onError);
  }

  /** Prepares the jobs of one delivery, sends those that the worker can run, and snoozes the others. */
  async #pass(jobs: readonly JobDelivery[]): Promise<void> {
    const { lanes, onError } = this.#dependencies;
    const session = this.#session();
    const ready = new Map<JobDelivery, JobDelivery>();
    /**
     * The ordered keys of snoozed items. A batch can have several jobs of one key, and a later one must not overtake a snoozed one, so it
     * is snoozed too.
     */
    const blocked = new Set<string>();
    let firstKey: string | undefined;
    for (const job of jobs) {
      if (session.isClosed || !this.#waiting.has(job)) continue;
      // `permits` has the keys of all limits that the job's lease counts against. They stand in if the input gives no ordered keys, as when
      // it lacks the field that the ordered limit names.
      const keys = job.batch
        ? [...(orderedKeysOf(lanes, job) ?? Object.keys(job.permits ?? {}))]
        : [];
      const result = keys.some((key) => blocked.has(key))
        ? undefined
        : await this.#prepare(job).catch(onError);
      if (result && "lane" in result) {
        // The batch was formed from the former inputs. An item whose new input has another batch key is snoozed, and joins another batch.
        // Otherwise a handler that expects one key, such as one customer, would get the items of several in one call.
        const batchKey = this.#batchKeyOf(result);
        firstKey ??= batchKey;
        if (batchKey === firstKey) {
          ready.set(job, result);
          continue;
        }
        this.#snooze(job, 0);
      } else
        this.#snooze(
          job,
          // A job for another schema has moved to another lane, so it needs no delay. Other jobs may come back to this worker, so they back
          // off.
          result === OTHER_SCHEMA ? 0 : unreadableDelayMs(job.attempt),
          result ?? undefined,
        );
      for (const key of keys) blocked.add(key);
    }
    // Attempts that have ended meanwhile are not sent. If the session has closed, nothing is sent or snoozed: the jobs stay leased, and the
    // worker's next connection delivers them.
    const leased = jobs.filter(
      (job) => this.#waiting.delete(job) && !session.isClosed && session.find(job.id, job.attempt),
    );
    this.#sink.jobs(leased.flatMap((job) => ready.get(job) ?? []));
    if (this.isFull) session.group?.recount();
  }

  #batchKeyOf(job: JobDelivery): string {
    const { task, queue } = job.lane;
    const key = job.batch && this.#session().batches.get(task)?.key;
    if (key === undefined) return "";
    return keyOf(key, templateContext({ ...job, task }, queue, true)) ?? job.id;
  }

  /** @returns the job as the worker gets it; an error that says why this worker cannot run it; or undefined if it must be leased again */
  async #prepare(job: JobDelivery): Promise<JobDelivery | JobError | undefined> {
    const { db } = this.#dependencies;
    const { task } = job.lane;
    const mapping = job.options?.mapping;
    if (mapping === undefined) return this.#checkSchema(job);
    const fit =
      this.#templates.known(task, mapping) ??
      (await withRetry(db, () =>
        this.#templates.read(db, this.#session().namespaceId, task, mapping),
      ));
    if (fit === "fits") return this.#checkSchema(job);
    let reason = "This worker has no template for it.";
    try {
      if (fit !== "lacking")
        return await withRetry(db, () => mapAgain(this.#dependencies, job, mapping, fit));
    } catch (error) {
      // An outage is not a mismatch of versions, so it must not keep the job away from this worker.
      if (!(error instanceof AppError) || error.code === "unavailable") throw error;
      reason = error.message.replace(/\.?$/, ".");
    }
    await this.#avoidWorker(job);
    return {
      code: MISMATCH_CODE,
      message: `Another version has made the input from ${show(mapping.name)}. ${reason} ${RISKS[MISMATCH_CODE].remedy}`,
    };
  }

  async #checkSchema(job: JobDelivery): Promise<JobDelivery | JobError | undefined> {
    const { id: jobId, attempt, lane } = job;
    const labels = await this.#schemas.otherVersionFor(job);
    if (labels === undefined) return job;
    return (await requireLabels(this.#dependencies, { jobId, attempt }, lane, labels))
      ? OTHER_SCHEMA
      : undefined;
  }

  /**
   * Moves the job to a lane that excludes the workers with this worker's templates, and records an incident for `baton doctor`. Otherwise
   * the same idle worker could lease the job each time, and a worker that fits would never get it.
   */
  async #avoidWorker({ id: jobId, attempt, lane }: JobDelivery): Promise<void> {
    const own = this.#session().labels[TEMPLATES_LABEL];
    const avoided = [lane.wants.requires?.[TEMPLATES_LABEL]?.split(" ") ?? [], own]
      .flat()
      .slice(-AVOIDED_MAX);
    if (own !== undefined)
      await requireLabels(this.#dependencies, { jobId, attempt }, lane, {
        [TEMPLATES_LABEL]: avoided.join(" "),
      });
    await incidentNote(this.#dependencies.db, {
      kind: MISMATCH_CODE,
      namespaceId: lane.namespaceId,
      subjects: [jobId],
    });
  }

  /** Ends an attempt that the worker has never seen, so that its job is leased again later. */
  #snooze(job: JobDelivery, delayMs: number, error?: JobError): void {
    const session = this.#session();
    const leased = session.find(job.id, job.attempt);
    if (this.#waiting.delete(job) && leased && !session.isClosed)
      this.#dependencies.outcomes.end(session, leased, {
        kind: "snoozed",
        delayMs,
        error,
        isUnstarted: true,
      });
  }
}
