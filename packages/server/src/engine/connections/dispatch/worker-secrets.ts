/**
 * Stands between a worker's session and its stream: fills secrets and approval links into inputs on their way down, and takes
 * their values out of what the worker says. So they are never stored, in whatever a handler returns, throws or logs.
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
  /** Fills in those that a job of this run may have. */
  readonly fillLinks: (runId: string, input: string) => Promise<FilledLinks | undefined>;
  /** False for a job that it has ended instead. */
  readonly admits?: (job: JobDelivery) => boolean;
  /** An attempt cannot start. */
  readonly onFailed: (ref: AttemptRef, error: JobError) => void;
}

interface Given {
  readonly attempt: number;
  readonly secrets: readonly GivenSecret[];
  readonly redactor: Redactor;
}

export class WorkerSecrets implements WorkerSink {
  readonly #options: WorkerSecretsOptions;
  /** What running attempts were given, by job. */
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
    const { sink, admits } = this.#options;
    const jobs = admits ? leased.filter(admits) : leased;
    if (jobs.length === 0) return;
    if (!jobs.some(needsFilling)) return sink.jobs(jobs);
    // A batch stays in one message.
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
      // A worker forgets an order for a job that it does not have yet.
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

  /** The worker came with these attempts, which another connection gave it. */
  async resume(held: readonly (AttemptRef & { readonly input: string })[]): Promise<void> {
    const names = new Set(held.flatMap(({ input }) => secretNames(input)));
    const values = await this.#options.read([...names]).catch((error: unknown) => {
      // Without its key a secret is lost; the worker's jobs must not be lost with it.
      if (error instanceof AppError && error.code === "secret_key_missing") return NO_VALUES;
      throw error;
    });
    for (const { jobId, attempt, input } of held) {
      const secrets = secretNames(input).flatMap((name) => {
        const value = values.get(name)?.value;
        return value === undefined ? [] : [{ name, value }];
      });
      this.#given.set(jobId, this.#givenFor(attempt, input, secrets));
    }
  }

  /** One handler sees all items of a batch, so what it says of one can contain the secrets of any. */
  share(items: readonly AttemptRef[]): void {
    const all = items.flatMap(({ jobId }) => this.#given.get(jobId)?.secrets ?? []);
    if (all.length === 0) return;
    const secrets = [...new Map(all.map((secret) => [secret.value, secret])).values()];
    const redactor = new Redactor(secrets);
    for (const { jobId, attempt } of items) this.#given.set(jobId, { attempt, secrets, redactor });
  }

  /** A redactor for attempts that another server gave out. It is not kept: this server may never hear of their end. */
  async of(held: readonly (AttemptRef & { readonly input: string })[]): Promise<WorkerSecrets> {
    const secrets = new WorkerSecrets(this.#options);
    if (held.length > 0) await secrets.resume(held);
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
    return given?.attempt === attempt ? given.redactor : undefined;
  }

  #givenFor(attempt: number, input: string, named: readonly GivenSecret[]): Given {
    const secrets = [...named, ...this.#options.linksIn(input)];
    return { attempt, secrets, redactor: new Redactor(secrets) };
  }

  async #fill(jobs: readonly JobDelivery[]): Promise<void> {
    const { sink, read, fillLinks, onFailed } = this.#options;
    const names = new Set(jobs.flatMap(({ input }) => secretNames(input)));
    let values: ReadonlyMap<string, SecretValue>;
    const linked = new Map<string, FilledLinks | undefined>();
    try {
      values = await read([...names]);
      for (const { id, owner, input } of jobs.filter(needsFilling)) {
        if (owner?.kind === "run") linked.set(id, await fillLinks(owner.id, input));
      }
    } catch (error) {
      const known = error instanceof AppError;
      const code = known ? error.code : "internal";
      const message = known ? error.message : "The secrets could not be read.";
      for (const { id, attempt } of jobs.filter(needsFilling))
        onFailed({ jobId: id, attempt }, { code, message });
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
      const { input, secrets } = linked.get(jobId) ?? { input: job.input, secrets: [] };
      const filled = fillSecrets(input, values, job.lane.task);
      switch (filled.kind) {
        case "filled":
          this.#given.set(jobId, this.#givenFor(attempt, job.input, filled.given));
          ready.push({ ...job, input: filled.input, secrets: [...filled.given, ...secrets] });
          break;
        case "refused":
          onFailed({ jobId, attempt }, filled.error);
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

const NO_VALUES: ReadonlyMap<string, SecretValue> = new Map();
