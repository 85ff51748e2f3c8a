/** Calls the handler of a started attempt, and turns what the handler did into the attempt's ending. */
import { RESULT_BYTES_MAX_DEFAULT } from "../../base/limits.ts";
import { Redactor } from "../../base/redactor.ts";
import { startHandlerSpan } from "../../base/tracing.ts";
import type { HeldBatch } from "../../batches/held-batch.ts";
import { FUNCTION_TASK_PREFIX } from "../../functions/task-prefix.ts";
import type { LeasedJob } from "../../gen/baton/v1/worker.ts";
import { aroundRun } from "../../middleware/around-run.ts";
import { holdingSecrets } from "../../jobs/given-secrets.ts";
import { withOutageWaits } from "../../transport/outage-wait.ts";
import { Unreadable, type AttemptValues } from "../../values/attempt-values.ts";
import { AttemptContext, type ReportSink } from "../attempt-context.ts";
import { LEASE_EXPIRED_MESSAGE, type Attempt, type Ending } from "../attempt.ts";
import { classifyOutcome } from "../classify-outcome.ts";
import { afterChunks, execute, type Settlement } from "../execute.ts";
import { runIsolated } from "../isolate/run-isolated.ts";
import { wireError } from "../job-error.ts";
import type { WorkerSettings } from "../options.ts";

export interface HandlerRunnerOptions {
  readonly settings: WorkerSettings;
  readonly sink: ReportSink;
  readonly values: AttemptValues;
}

export interface HandlerEvents {
  /** The handler has returned or thrown, also if its attempt was given up before. */
  readonly onReturned: (attempt: Attempt) => void;
  /** Called only for an attempt that still runs, after its chunks and its result are stored. */
  readonly onEnding: (attempt: Attempt, ending: Ending, thrown?: Thrown) => void;
}

export interface Thrown {
  readonly error: unknown;
}

export class HandlerRunner {
  /** The server's limit for a result that is sent inside its outcome. */
  inlineResultBytesMax = RESULT_BYTES_MAX_DEFAULT;
  readonly #options: HandlerRunnerOptions;
  readonly #events: HandlerEvents;
  readonly #knownTasks: readonly string[];

  constructor(options: HandlerRunnerOptions, events: HandlerEvents) {
    this.#options = options;
    this.#events = events;
    this.#knownTasks = [...options.settings.tasks.keys()];
  }

  get resultBytesMax(): number {
    return Math.max(this.inlineResultBytesMax, this.#options.values.limits?.valueBytesMax ?? 0);
  }

  run(attempt: Attempt, batch?: HeldBatch): void {
    const { settings, sink, values } = this.#options;
    attempt.largeIntegers = settings.tasks.get(attempt.job.task)?.largeIntegers;
    const file = settings.isolatedFiles.get(attempt.job.task);
    const resultBytesMax = values.resultBytesMax(attempt.job, this.inlineResultBytesMax);
    const join = batch?.join.bind(batch, attempt);
    const handle = (job: LeasedJob): Promise<Settlement> =>
      file === undefined
        ? execute(settings.tasks, job, new AttemptContext(attempt, sink, job), join)
        : runIsolated(attempt, file, { job, settings, sink, resultBytesMax });
    const throughMiddleware = (given: LeasedJob): Promise<Settlement> =>
      settings.runLayers.length === 0
        ? handle(given)
        : aroundRun(settings.runLayers, given, {
            signal: attempt.signal,
            contextOf: (job) => new AttemptContext(attempt, sink, job),
            run: handle,
          });
    const run = (given: LeasedJob = attempt.job): Promise<Settlement> =>
      holdingSecrets(attempt, () =>
        withOutageWaits(attempt, () => throughMiddleware(given), given.jobId),
      );
    if (attempt.hasStreams && !attempt.job.task.startsWith(FUNCTION_TASK_PREFIX))
      sink.chunks(attempt).announce();
    const span = startHandlerSpan(attempt.job);
    if (batch !== undefined) {
      const beginBatch = (): Promise<void> =>
        holdingSecrets(attempt, () =>
          withOutageWaits(batch, () => batch.begin(), `batch:${attempt.job.jobId}`),
        ).finally(() => batch.followUps.end());
      void (span === undefined ? beginBatch() : span.run(beginBatch));
    }
    const begin = values.needsOpening(attempt.job) ? () => values.opened(attempt, run) : run;
    void (span === undefined ? begin() : span.run(begin)).then((settlement) => {
      const thrown = thrownBy(settlement);
      span?.end(thrown?.error);
      attempt.followUps?.end();
      this.#events.onReturned(attempt);
      if (attempt.chunks === undefined) return this.#settle(attempt, settlement, thrown);
      void afterChunks(attempt.chunks, settlement).then((last) =>
        this.#settle(attempt, last, thrownBy(last)),
      );
    });
  }

  #settle(attempt: Attempt, settlement: Settlement, thrown: Thrown | undefined): void {
    // An attempt that was given up is over, whatever its handler does.
    if (attempt.phase !== "running") return;
    const { onEnding } = this.#events;
    if (attempt.isVoid) {
      const error = attempt.blocked ?? wireError("lease_lost", LEASE_EXPIRED_MESSAGE);
      return onEnding(attempt, { kind: "lost", error });
    }
    if (thrown?.error instanceof Unreadable) return onEnding(attempt, thrown.error.ending);
    const { values, settings } = this.#options;
    const { secrets } = attempt.job;
    const isFunction = attempt.job.task.startsWith(FUNCTION_TASK_PREFIX);
    const told = classifyOutcome(settlement, {
      task: attempt.job.task,
      knownTasks: this.#knownTasks,
      stopReason: attempt.stopReason,
      largeIntegers: attempt.largeIntegers,
      resultBytesMax: values.resultBytesMax(attempt.job, this.inlineResultBytesMax),
      outputBytesMax: isFunction ? this.resultBytesMax : undefined,
      fatal:
        thrown && !isFunction ? [settings.tasks.get(attempt.job.task)?.fatal, settings.fatal] : [],
    });
    const ending =
      secrets === undefined ? told : withoutSecrets(told, new Redactor(secrets.secrets));
    if (ending.kind !== "succeeded" || !values.needsSealing(ending.result))
      return onEnding(attempt, ending, thrown);
    attempt.isSealing = true;
    void values.sealResult(attempt, ending.result).then((sealed) => {
      if (attempt.phase === "running")
        onEnding(attempt, sealed.kind === "succeeded" ? { ...ending, ...sealed } : sealed);
    });
  }
}

/** What the handler threw. Of an isolated one, a copy of an error that is no control error. */
function thrownBy(settlement: Settlement): Thrown | undefined {
  if (settlement.kind === "threw") return settlement;
  if (settlement.kind !== "ended") return undefined;
  const { ending } = settlement;
  if (ending.kind !== "retry" || ending.delayMs !== undefined) return undefined;
  const { code, message, stack } = ending.error;
  return { error: Object.assign(new Error(message), { name: code, stack }) };
}

/** Redacts the error, which the worker logs itself. The server redacts results. */
function withoutSecrets(ending: Ending, redactor: Redactor): Ending {
  return "error" in ending ? { ...ending, error: redactor.error(ending.error) } : ending;
}
