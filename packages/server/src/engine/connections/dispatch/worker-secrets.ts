/**
 * The last step between a worker's session and its stream. It fills secrets and approval links into the inputs that go to the worker, and
 * redacts their values from what the worker reports. So a value is not stored when a handler returns, throws or logs it.
 *
 * Every job of every worker passes here, with or without secrets, and is first checked by `admits` (opaque-jobs.ts).
 */
import { redactJson, Redactor } from "@baton/sdk/contract";

import { AppError } from "../../../base/errors.ts";
import {
  fillSecrets,
  LINK_PLACEHOLDER_BEGIN,
  mayNameSecrets,
  secretNames,
  type GivenSecret,
  type SecretValue,
} from "../../../base/secret-text.ts";
import { isOutage } from "../../../db/errors.ts";
import type { AttemptRef, JobError, NewLogLine } from "../../jobs/domain/job.ts";
import type { FilledLinks, OwnerLinks } from "../../jobs/transactions/job-owner.ts";
import type { AttemptOutcome } from "../../outcomes/dispatch/outcomes.ts";
import type { JobDelivery, StopReason, WorkerSink } from "../../workers/dispatch/worker-session.ts";

export interface WorkerSecretsOptions {
  readonly sink: WorkerSink;
  /** Values by name. @throws AppError */
  readonly read: (names: readonly string[]) => Promise<ReadonlyMap<string, SecretValue>>;
  /** The approval links that an input names. */
  readonly linksIn: OwnerLinks["valuesIn"];
  /** Fills in the approval links that a job of this run may have. */
  readonly fillLinks: (runId: string, input: string) => Promise<FilledLinks | undefined>;
  /** Whether a job may be sent. If not, the callback ends the job's attempt itself. */
  readonly admits?: (job: JobDelivery) => boolean;
  /** Called for an attempt that cannot start, because its secrets are missing, forbidden or unreadable. */
  readonly onUnstarted: (ref: AttemptRef, end: UnstartedEnd) => void;
}

type UnstartedEnd = Pick<AttemptOutcome, "kind" | "error">;

interface Given {
  readonly attempt: number;
  readonly secrets: readonly GivenSecret[];
  readonly redactor: Redactor;
}

export class WorkerSecrets implements WorkerSink {
  readonly #options: WorkerSecretsOptions;
  /** The secrets that each running attempt was given, by job id. */
  readonly #given = new Map<string, Given>();
  /** Jobs whose secrets are being read. */
  readonly #filling = new Map<string, Promise<void>>();

  constructor(options: WorkerSecretsOptions) {
    this.#options = options;
  }

  get isFull(): boolean {
    return this.#options.sink.isFull;
  }

  get isOver(): boolean {
    return this.#options.sink.isOver;
  }

  jobs(leased: readonly JobDelivery[]): void {
    const { sink, admits: accepts } = this.#options;
    const jobs = accepts ? leased.filter(accepts) : leased;
    if (jobs.length === 0) return;
    if (!jobs.some(needsFilling)) return sink.jobs(jobs);
    // A worker forms a batch only from the items of one message, so items without secrets wait for those with secrets. Otherwise one batch
    // would become two calls of the handler, although the server has counted slots for one.
    const waits = (job: JobDelivery): boolean => needsFilling(job) || job.batch !== undefined;
    const plain = jobs.filter((job) => !waits(job));
    if (plain.length > 0) sink.jobs(plain);
    const others = jobs.filter(waits);
    const filled = this.#fill(others).finally(() => {
      for (const { id } of others) this.#filling.delete(id);
    });
    for (const { id } of others) this.#filling.set(id, filled);
  }

  stop(refs: readonly AttemptRef[], reason: StopReason, graceMs: number, message: string): void {
    const { sink } = this.#options;
    if (this.#filling.size === 0) return sink.stop(refs, reason, graceMs, message);
    for (const ref of refs) {
      // A worker ignores a stop for a job that it has not received. If the stop overtook the job, the handler of a cancelled job would
      // start and run unaware, until the server ends the attempt after `cancelGraceMs` and sends a second stop
      // (outcomes/dispatch/stops.ts).
      const filled = this.#filling.get(ref.jobId) ?? Promise.resolve();
      void filled.then(() => sink.stop([ref], reason, graceMs, message));
    }
  }

  drain(): void {
    this.#options.sink.drain?.();
  }

  goodbye(reason: string): void {
    this.#options.sink.goodbye(reason);
  }

  /**
   * Rebuilds the redactors of attempts that an earlier connection has delivered, from the secrets that their inputs name.
   *
   * @param held the values that the worker says it was given. A secret may have been replaced or deleted since the delivery, and its
   *   present value would then not redact what the handler reports
   */
  async resume(
    leased: readonly (AttemptRef & { readonly input: string })[],
    held: readonly GivenSecret[] = [],
  ): Promise<void> {
    const heldByName = Map.groupBy(held, ({ name }) => name);
    // A secret that this server cannot decrypt is not redacted. Refusing the worker would cost it all its running jobs.
    const values = await this.#read(leased, new Map());
    for (const { jobId, attempt, input } of leased) {
      const secrets = secretNames(input).flatMap((name) => {
        const value = values.get(name)?.value;
        return heldByName.get(name) ?? (value === undefined ? [] : [{ name, value }]);
      });
      this.#given.set(jobId, this.#givenFor(attempt, input, secrets));
    }
  }

  /**
   * Gives each item of a batch the secrets of all items to redact. One handler sees them all, so its report on one item can contain any of
   * them.
   */
  share(items: readonly AttemptRef[]): void {
    const all = items.flatMap(({ jobId }) => this.#given.get(jobId)?.secrets ?? []);
    if (all.length === 0) return;
    const secrets = [...new Map(all.map((secret) => [secret.value, secret])).values()];
    const redactor = new Redactor(secrets);
    for (const { jobId, attempt } of items) this.#given.set(jobId, { attempt, secrets, redactor });
  }

  /**
   * Returns a redactor for attempts that another server has delivered. It is not kept, because this server may never learn of their end.
   */
  async of(leased: readonly (AttemptRef & { readonly input: string })[]): Promise<WorkerSecrets> {
    const secrets = new WorkerSecrets(this.#options);
    if (leased.length > 0) await secrets.resume(leased);
    return secrets;
  }

  outcomes(outcomes: readonly AttemptOutcome[]): readonly AttemptOutcome[] {
    if (this.#given.size === 0) return outcomes;
    return outcomes.map((outcome) => {
      const redactor = this.#redactorOf(outcome);
      if (redactor === undefined) return outcome;
      this.#given.delete(outcome.jobId);
      const { result, error } = outcome;
      return {
        ...outcome,
        result: result && redactJson(result, redactor.data),
        error: error && redactor.error(error),
      };
    });
  }

  progress<Report extends AttemptRef & { readonly value: string | undefined }>(
    reports: readonly Report[],
  ): readonly Report[] {
    if (this.#given.size === 0) return reports;
    return reports.map((report) => {
      const redact = this.#redactorOf(report)?.data;
      return redact && report.value
        ? { ...report, value: redactJson(report.value, redact) }
        : report;
    });
  }

  chunk(ref: AttemptRef, json: string): string {
    const redact = this.#redactorOf(ref)?.data;
    return redact ? redactJson(json, redact) : json;
  }

  logs(lines: readonly NewLogLine[]): readonly NewLogLine[] {
    if (this.#given.size === 0) return lines;
    return lines.map((line) => {
      const redact = this.#redactorOf(line)?.message;
      if (redact === undefined) return line;
      return {
        ...line,
        message: redact(line.message),
        fields: line.fields && redactJson(line.fields, redact),
      };
    });
  }

  #redactorOf({ jobId, attempt }: AttemptRef): Redactor | undefined {
    const given = this.#given.get(jobId);
    // The attempts are compared because `outcomes` drops the redactor that it finds. Otherwise the late outcome of an earlier attempt would
    // drop the redactor of the running one, and this server would store that attempt's logs and result without redacting them.
    return given?.attempt === attempt ? given.redactor : undefined;
  }

  #givenFor(attempt: number, input: string, named: readonly GivenSecret[]): Given {
    const secrets = [...named, ...this.#options.linksIn(input)];
    return { attempt, secrets, redactor: new Redactor(secrets) };
  }

  /** @param unreadable gets the errors of the secrets that this server cannot decrypt, by name. They do not keep the others from being read. */
  async #read(
    jobs: readonly { readonly input: string }[],
    unreadable: Map<string, JobError>,
  ): Promise<ReadonlyMap<string, SecretValue>> {
    const names = new Set(jobs.flatMap(({ input }) => secretNames(input)));
    for (;;) {
      try {
        return await this.#options.read([...names]);
      } catch (error) {
        if (!(error instanceof AppError) || error.code !== "secret_key_missing") throw error;
        const { name } = error.details;
        // Without a name, the server has no usable key at all.
        for (const one of typeof name === "string" && names.has(name) ? [name] : [...names]) {
          names.delete(one);
          unreadable.set(one, { code: error.code, message: error.message });
        }
        if (names.size === 0) return new Map();
      }
    }
  }

  /** Reads the secrets of these jobs, and sends the filled jobs in one message. A job whose secrets cannot be filled in is not sent. */
  async #fill(jobs: readonly JobDelivery[]): Promise<void> {
    const { sink, fillLinks, onUnstarted } = this.#options;
    const unreadable = new Map<string, JobError>();
    let values: ReadonlyMap<string, SecretValue>;
    const linked = new Map<string, FilledLinks | undefined>();
    try {
      values = await this.#read(jobs, unreadable);
      for (const { id, owner, input } of jobs.filter(needsFilling)) {
        if (owner?.kind === "run") linked.set(id, await fillLinks(owner.id, input));
      }
    } catch (error) {
      const known = error instanceof AppError;
      const code = known ? error.code : "internal";
      const message = known ? error.message : "The secrets could not be read.";
      // An outage says nothing about the job. As a failure, it would leave a job with one attempt dead, although it never ran.
      const kind = isOutage(error) ? "snoozed" : "retry";
      for (const { id, attempt } of jobs.filter(needsFilling))
        onUnstarted({ jobId: id, attempt }, { kind, error: { code, message } });
      const plain = jobs.filter((job) => !needsFilling(job));
      if (plain.length > 0) sink.jobs(plain);
      return;
    }
    const ready: JobDelivery[] = [];
    for (const job of jobs) {
      if (!needsFilling(job)) {
        ready.push(job);
        continue;
      }
      const { id: jobId, attempt } = job;
      const [error] = secretNames(job.input).flatMap((name) => unreadable.get(name) ?? []);
      if (error !== undefined) {
        onUnstarted({ jobId, attempt }, { kind: "retry", error });
        continue;
      }
      const { input, secrets } = linked.get(jobId) ?? { input: job.input, secrets: [] };
      const filled = fillSecrets(input, values, { task: job.lane.task });
      switch (filled.kind) {
        case "filled":
          this.#given.set(jobId, this.#givenFor(attempt, job.input, filled.given));
          ready.push({ ...job, input: filled.input, secrets: [...filled.given, ...secrets] });
          break;
        case "refused":
          onUnstarted({ jobId, attempt }, { kind: "retry", error: filled.error });
          break;
      }
    }
    this.share(
      ready.filter(({ batch }) => batch).map(({ id, attempt }) => ({ jobId: id, attempt })),
    );
    if (ready.length > 0) sink.jobs(ready);
  }
}

function needsFilling({ input, owner }: JobDelivery): boolean {
  return mayNameSecrets(input) || (owner?.kind === "run" && input.includes(LINK_PLACEHOLDER_BEGIN));
}
