/**
 * Validates the jobs of a call, and finds their tasks, lanes and permits. No job is inserted here. A call is accepted whole or refused
 * whole.
 *
 * There are two paths. The fast one uses only this server's caches, and never refuses: it gives up at anything unusual. The slow one
 * reads what is missing, creates new lanes, and collects the errors of all bad jobs, so that the caller can fix them at once.
 */
import { AppError, refuseBadJobs, type BadJob } from "../../../base/errors.ts";
import { newJobId, type RequestId } from "../../../base/job-id.ts";
import { BULK_JOBS_MAX } from "../../../base/limits.ts";
import type { SpecProblem } from "../../../base/names.ts";
import { checkSpec, maxAttemptsOf } from "../../jobs/domain/check-spec.ts";
import type { PermitsOfJob } from "../../limits/domain/job-limit.ts";
import type { Retries, JobSpec, SubmitResult } from "../../jobs/domain/job-spec.ts";
import {
  DEFAULT_QUEUE,
  hasKey,
  newJobExtra,
  numberedSpecs,
  queueOf,
} from "../../jobs/domain/new-job.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
import { selectorText } from "../../jobs/domain/worker-selector.ts";
import type { NewJob } from "../store/job-insert.ts";
import type { LaneName } from "../../queues/store/lane.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import { InputCheck } from "./input-check.ts";
import { runningVersionsIn } from "./running-versions.ts";
import type { Db } from "../../../db/db.ts";
import { drawJob } from "../../queues/domain/version-routing.ts";

export interface SubmitCheckOptions {
  readonly db: Db;
  readonly lanes: Lanes;
  readonly payloadBytesMax: number;
  /** From the server's configuration, for jobs whose spec and task set none. */
  readonly usualRetries?: Retries | undefined;
  readonly onError: (error: unknown) => void;
}

/** A checked job, which can be inserted as it is. */
export interface CheckedJob extends NewJob {
  readonly lane: Lane;
  /** The job's spec, if it has an idempotency, unique or debounce key. */
  readonly keyed: JobSpec | undefined;
}

/** Who waits for the answer. */
export interface Caller {
  /**
   * The caller has had its answer, such as `unavailable` after a timeout. It may send the jobs again, so a call that still waits for its
   * batch must not be written.
   */
  readonly hasLeft: boolean;
}

/** The jobs of one call on their way into the table, and who waits for what becomes of them. */
export interface SubmitCall {
  readonly jobs: readonly CheckedJob[];
  readonly caller?: Caller;
  /** The tasks that the caller is restricted to. Absent: all. */
  readonly callerTasks?: ReadonlySet<string> | undefined;
  readonly requestId?: RequestId | undefined;
  readonly resolve: (results: readonly SubmitResult[]) => void;
  readonly reject: (error: unknown) => void;
}

/** A job from an outbox (`waitedMs`) is committed, and its sender is gone. A refusal for a missing key would only keep it from running. */
function limitProblem(
  { problem, missingKey }: PermitsOfJob,
  { waitedMs, mayLackLimitKey = waitedMs !== undefined }: JobSpec,
): PermitsOfJob["problem"] {
  return problem ?? (mayLackLimitKey ? undefined : missingKey);
}

export class SubmitCheck {
  readonly #options: SubmitCheckOptions;
  readonly #inputs: InputCheck;
  /**
   * The share that each job has drawn. The first job of a share leaves the fast path, because its lane is new. If it drew again on the slow
   * path, it would mostly lose, and a small share would get no lane and no work for a long time.
   */
  readonly #drawn = new WeakMap<JobSpec, string | undefined>();

  constructor(options: SubmitCheckOptions) {
    this.#options = options;
    this.#inputs = new InputCheck(options);
  }

  /**
   * Checks 1 to BULK_JOBS_MAX specs, all or none.
   *
   * @param unread jobs of the same call that its endpoint could not read
   * @throws AppError of the one job, or bulk_rejected with every bad one; unavailable
   */
  async admit(
    namespaceId: number,
    specs: readonly JobSpec[],
    unread: readonly BadJob[],
  ): Promise<readonly CheckedJob[]> {
    const count = specs.length + unread.length;
    if (count === 0 || count > BULK_JOBS_MAX) {
      throw new AppError(
        "invalid_argument",
        `One call takes 1 to ${BULK_JOBS_MAX} jobs, got ${count}.`,
      );
    }
    const known = unread.length === 0 ? this.admitNow(namespaceId, specs) : undefined;
    return known ?? this.#checkSlowly(namespaceId, specs, unread);
  }

  /** The fast path, which sends no statement. @returns undefined if anything needs a lookup or is wrong */
  admitNow(namespaceId: number, specs: readonly JobSpec[]): CheckedJob[] | undefined {
    const { lanes, usualRetries } = this.#options;
    const jobs: CheckedJob[] = [];
    let hasSchema = false;
    for (const spec of specs) {
      const task = lanes.task(namespaceId, spec.task);
      const queue = queueOf(spec, task);
      const limits = this.#permitsOf(namespaceId, spec, queue);
      const { permits } = limits;
      const problem = limitProblem(limits, spec);
      const selector = this.#selectorOf(namespaceId, spec, task);
      const lane = lanes.find(namespaceId, queue, spec.task, permits !== undefined, selector);
      if (lane === undefined || task === undefined || (problem ?? this.#problem(spec))) {
        return undefined;
      }
      jobs.push(withTaskDefaults(spec, { lane, task, limits, usualRetries }));
      hasSchema ||= task.inputSchema !== undefined;
    }
    if (!hasSchema) return jobs;
    const taskOf = (name: string) => lanes.task(namespaceId, name);
    return this.#inputs.jobsFitNow(namespaceId, specs, taskOf) ? jobs : undefined;
  }

  async #checkSlowly(
    namespaceId: number,
    specs: readonly JobSpec[],
    unread: readonly BadJob[],
  ): Promise<CheckedJob[]> {
    const { lanes } = this.#options;
    const problems: BadJob[] = [...unread];
    const sound = numberedSpecs(specs, unread).filter(({ spec, index }) => {
      const error = this.#problem(spec);
      if (error !== undefined) problems.push({ index, error });
      return error === undefined;
    });

    const unknownTasks = await lanes.requireTasks(
      namespaceId,
      new Set(sound.map(({ spec }) => spec.task)),
    );
    const unfitInputs = await this.#unfitInputs(
      namespaceId,
      sound.map(({ spec }) => spec),
    );
    const runnable = sound.filter(({ spec, index }) => {
      const error = unknownTasks.get(spec.task) ?? unfitInputs.get(spec);
      if (error !== undefined) problems.push({ index, error });
      return error === undefined;
    });

    const permits = runnable.map(({ spec, index }) => {
      const task = lanes.task(namespaceId, spec.task);
      const queue = queueOf(spec, task);
      const found = this.#permitsOf(namespaceId, spec, queue);
      const problem = limitProblem(found, spec);
      if (problem !== undefined) problems.push({ index, error: refusalOf(problem) });
      return { queue, wants: this.#selectorOf(namespaceId, spec, task), ...found };
    });
    const names = runnable.map(({ spec }, position) => ({
      queue: permits[position]?.queue ?? DEFAULT_QUEUE,
      task: spec.task,
      isLimited: permits[position]?.permits !== undefined,
      wants: permits[position]?.wants,
    }));
    // If the call is already refused, only asks which lanes would exceed a limit. Creating them would leave queues that no job ever used.
    const roomless = await (problems.length === 0
      ? lanes.ensureAll(namespaceId, names)
      : lanes.refusals(namespaceId, names));
    runnable.forEach(({ index }, position) => {
      const error = roomless[position];
      if (error !== undefined) problems.push({ index, error });
    });
    refuseBadJobs(problems, specs.length + unread.length);
    return runnable.map(({ spec }, position) =>
      this.#checkedJobOf(namespaceId, spec, permits[position], names[position]),
    );
  }

  /**
   * The jobs whose inputs do not fit their schemas. Before it refuses any, it reads their tasks again: a worker may have registered a
   * newer schema at another server. Then it also tries the schemas of other running versions, for callers that a rollout has not reached
   * yet.
   */
  async #unfitInputs(
    namespaceId: number,
    specs: readonly JobSpec[],
  ): Promise<ReadonlyMap<JobSpec, AppError>> {
    const { lanes } = this.#options;
    const taskOf = (name: string) => lanes.task(namespaceId, name);
    const used = new Map(specs.map(({ task }) => [task, taskOf(task)?.inputSchema]));
    const unfit = await this.#inputs.checkJobs(namespaceId, specs, taskOf);
    if (unfit.size === 0) return unfit;
    const names = [...new Set([...unfit.keys()].map(({ task }) => task))];
    // If the database is unavailable, the cached schemas decide.
    await lanes.refreshTasks(namespaceId, names).catch(() => undefined);
    const isSame = names.every((name) => taskOf(name)?.inputSchema === used.get(name));
    // Only an optimisation. Other versions are tried only for `invalid_input`, so with unchanged schemas, a check that timed out would just
    // use up its time again.
    if (isSame && unfit.values().every(({ code }) => code !== "invalid_input")) return unfit;
    const again = isSame ? [...unfit.keys()] : specs;
    return this.#inputs.checkJobs(
      namespaceId,
      again,
      taskOf,
      runningVersionsIn(this.#options.db, namespaceId),
    );
  }

  /**
   * Builds a checked job.
   *
   * @param name the lane that was created for it. It is not computed again, because the task's definition may have changed since
   */
  #checkedJobOf(
    namespaceId: number,
    spec: JobSpec,
    limits: PermitsOfJob | undefined,
    name: LaneName | undefined,
  ): CheckedJob {
    const { lanes, usualRetries } = this.#options;
    const task = lanes.task(namespaceId, spec.task);
    const isLimited = limits?.permits !== undefined;
    const lane = name && lanes.find(namespaceId, name.queue, name.task, isLimited, name.wants);
    if (lane === undefined || task === undefined) throw new Error(`${spec.task} was not looked up`);
    return withTaskDefaults(spec, { lane, task, limits, usualRetries });
  }

  #selectorOf(namespaceId: number, spec: JobSpec, task: TaskDefinition | undefined): string {
    const routings = this.#options.lanes.routings(namespaceId);
    if (routings.length === 0) return selectorText(spec, task);
    if (!this.#drawn.has(spec)) this.#drawn.set(spec, drawJob(routings, spec, Math.random));
    return selectorText(spec, task, this.#drawn.get(spec));
  }

  #permitsOf(namespaceId: number, spec: JobSpec, queue: string): PermitsOfJob {
    return this.#options.lanes.limits.of(namespaceId, queue, spec.task).permitsOf(spec, queue);
  }

  #problem(spec: JobSpec): AppError | undefined {
    const problem = checkSpec(spec);
    if (problem !== undefined) return refusalOf(problem);
    const bytes = spec.input.length;
    const { payloadBytesMax } = this.#options;
    // Only an optimisation: a character has at most 4 bytes, so a short input needs no exact count.
    if (bytes <= payloadBytesMax / 4) return undefined;
    const exact = Buffer.byteLength(spec.input);
    if (exact <= payloadBytesMax) return undefined;
    return new AppError(
      "payload_too_large",
      `input must be at most ${payloadBytesMax} bytes, got ${exact}`,
      { field: "input", bytes: exact, bytesMax: payloadBytesMax },
    );
  }
}

function refusalOf({ field, message }: SpecProblem): AppError {
  return new AppError("invalid_argument", message, { field });
}

/** Whether a job may have to be scheduled. */
export function isDelayed({ extra }: CheckedJob): boolean {
  return extra !== undefined && (extra.delayMs ?? extra.runAt) !== undefined;
}

interface JobPlace extends Pick<SubmitCheckOptions, "usualRetries"> {
  readonly lane: Lane;
  readonly task: TaskDefinition;
  readonly limits: PermitsOfJob | undefined;
}

/** A checked job, filled in with what its task's definition says, and then with what the server's configuration says. */
export function withTaskDefaults(
  spec: JobSpec,
  { lane, task, limits, usualRetries }: JobPlace,
  id = newJobId(Date.now()),
): CheckedJob {
  // The job of a durable function is not one of the user's tasks: its steps have their own retries.
  const filled =
    usualRetries === undefined || lane.isFunction
      ? spec
      : { ...spec, fallback: { ...spec.fallback, ...usualRetries } };
  return {
    id,
    lane,
    laneId: lane.id,
    workerId: undefined,
    createdMs: undefined,
    priority: spec.priority ?? 0,
    input: spec.input,
    maxAttempts: maxAttemptsOf(filled, task),
    extra: newJobExtra(filled, task, lane.namespaceId, limits),
    keyed: hasKey(spec) ? spec : undefined,
  };
}
