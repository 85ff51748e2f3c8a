/**
 * Stands between a worker's session and its secrets, so that no handler gets an input that the template of another version has made.
 * Such a job is mapped again, or snoozed. So is a job whose input only the schema of another version accepts.
 * Jobs keep their order, because the session counts on the worker starting them in it.
 */
import { unreadableDelayMs } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { withPatientRetry, withRetry } from "../../../db/retry.ts";
import { keyOf } from "../../batches/domain/form-batches.ts";
import { templateContext } from "../../limits/domain/job-limit.ts";
import type { JobError } from "../../jobs/domain/job.ts";
import { MISMATCH_CODE, RISKS } from "../../risks/domain/risks.ts";
import { VALIDATOR_MISMATCH } from "../../workers/domain/input-schemas.ts";
import { runningInput, type JobInput } from "../../queues/store/job-move.ts";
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

/** Versions that one job stays away from. */
const AVOIDED_MAX = 4;

const OTHER_SCHEMA: JobError = {
  code: "schema_mismatch",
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
  /** Held by the session, and not yet passed on. */
  readonly #waiting = new Set<JobDelivery>();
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
    if (this.#waiting.size === 0 && jobs.every(this.#fits)) return this.#sink.jobs(jobs);
    for (const job of jobs) this.#waiting.add(job);
    // Not while the session is giving out jobs.
    if (this.#session().isDraining) queueMicrotask(() => this.giveBack());
    else this.#inTurn(() => this.#pass(jobs));
  }

  stop(...order: Parameters<WorkerSink["stop"]>): void {
    if (this.#waiting.size === 0) return this.#sink.stop(...order);
    // A worker forgets an order for a job that it does not have yet.
    this.#inTurn(() => this.#sink.stop(...order));
  }

  drain(): void {
    this.#sink.drain?.();
  }

  goodbye(reason: string): void {
    this.#sink.goodbye(reason);
  }

  /** A worker that drains does not wait for jobs that it has not seen, and they would count as lost. */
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
    const read = (): Promise<JobInput | undefined> =>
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

  #inTurn(work: () => Promise<void> | void): void {
    this.#last = this.#last.then(work).catch(this.#dependencies.onError);
  }

  async #pass(jobs: readonly JobDelivery[]): Promise<void> {
    const { lanes, onError } = this.#dependencies;
    const session = this.#session();
    const ready = new Map<JobDelivery, JobDelivery>();
    /** A batch can have several jobs of an ordered key, and none may overtake one that waits. */
    const blocked = new Set<string>();
    let firstKey: string | undefined;
    for (const job of jobs) {
      if (session.isClosed || !this.#waiting.has(job)) continue;
      const keys = job.batch
        ? [...(orderedKeysOf(lanes, job) ?? Object.keys(job.permits ?? {}))]
        : [];
      const result = keys.some((key) => blocked.has(key))
        ? undefined
        : await this.#prepare(job).catch(onError);
      if (result && "lane" in result) {
        // The batch was formed by the former inputs. An item with another key returns for a batch of its own.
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
          result === OTHER_SCHEMA ? 0 : unreadableDelayMs(job.attempt),
          result ?? undefined,
        );
      for (const key of keys) blocked.add(key);
    }
    // The next connection of a worker delivers what the table says that it holds.
    const held = jobs.filter(
      (job) => this.#waiting.delete(job) && !session.isClosed && session.find(job.id, job.attempt),
    );
    this.#sink.jobs(held.flatMap((job) => ready.get(job) ?? []));
    if (this.isFull) session.group?.recount();
  }

  #batchKeyOf(job: JobDelivery): string {
    const { task, queue } = job.lane;
    const key = job.batch && this.#session().batches.get(task)?.key;
    if (key === undefined) return "";
    return keyOf(key, templateContext({ ...job, task }, queue, true)) ?? job.id;
  }

  /** @returns the job as the worker gets it, why it cannot, or undefined if it must come again */
  async #prepare(job: JobDelivery): Promise<JobDelivery | JobError | undefined> {
    const { db } = this.#dependencies;
    const { task } = job.lane;
    const mapping = job.options?.mapping;
    if (mapping === undefined) return this.#checkSchema(job);
    const fit =
      this.#templates.known(task, mapping) ??
      (await withRetry(db, () => this.#templates.read(db, this.#session(), task, mapping)));
    if (fit === "fits") return this.#checkSchema(job);
    if (fit === "unknown") return undefined;
    let reason = "This worker has no template for it.";
    try {
      if (fit !== "lacking")
        return await withRetry(db, () => mapAgain(this.#dependencies, job, mapping, fit));
    } catch (error) {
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

  #snooze(job: JobDelivery, delayMs: number, error?: JobError): void {
    const session = this.#session();
    const held = session.find(job.id, job.attempt);
    if (this.#waiting.delete(job) && held && !session.isClosed)
      this.#dependencies.outcomes.end(session, held, {
        kind: "snoozed",
        delayMs,
        error,
        isUnstarted: true,
      });
  }
}
