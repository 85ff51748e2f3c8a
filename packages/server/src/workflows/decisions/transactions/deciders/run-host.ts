/**
 * The `RunHost` through which an interpreter reads and acts during one decision about a locked run. Reads go to the decision's transaction.
 * Most actions are only collected: the interpreter's decider hands the jobs, children and timers to `writeRuns` afterwards.
 */
import { newJobId } from "../../../../base/job-id.ts";
import { RUN_GATHERED_BYTES_MAX } from "../../../../base/limits.ts";
import type { Transaction } from "../../../../db/transaction.ts";
import type { JobTarget } from "../../../../engine/jobs/domain/job-target.ts";
import type { JobError } from "../../../../engine/jobs/domain/job.ts";
import type { TaskDefinition } from "../../../../engine/queues/domain/task-view.ts";
import { taskList } from "../../../../engine/queues/store/lane.ts";
import type { OwnedJob } from "../../../../engine/jobs/transactions/job-owner.ts";
import type { Ended, StepChange } from "../../../runs/domain/decision.ts";
import type {
  ChildStart,
  InterpretedRun,
  JobProgress,
  RunHost,
  WorkAddress,
} from "../../../interpreters/domain/interpreter.ts";
import type { Journal, ReadPayloads } from "../../../interpreters/domain/journal.ts";
import { packStep, type Program } from "../../../definitions/domain/program.ts";
import { StepStates, type RunState, type StepState } from "../../../runs/domain/run-state.ts";
import { StepProblem } from "../../../definitions/domain/step-problem.ts";
import {
  entryPayloads,
  isTaskServed,
  jobEndRead,
  jobProgress,
} from "../../../interpreters/store/run-entry.ts";
import { runFull } from "../../../runs/store/run-read.ts";
import { runInput, runStartSet, type RunRow } from "../../../runs/store/run.ts";
import { resumeTimer, timerDeleteCancels } from "../../../runs/store/timer.ts";
import { workflowProgram } from "../../../definitions/store/workflow.ts";
import { startChildren } from "../child-runs.ts";
import type { Children, RunDependencies } from "../../../runs/transactions/run-dependencies.ts";
import { hasTranslatedParent } from "./translated-parent.ts";

/**
 * Bounds the large payloads that one decision may read, and so the server's memory. Earlier reads count by their characters, so text
 * outside ASCII can exceed it in bytes.
 */
const READ_BYTES_MAX = 4 * RUN_GATHERED_BYTES_MAX;

const stepNumbers = new WeakMap<Program, ReadonlyMap<string, number>>();
/** Task definitions that a transaction has read from the database, because this server's cache did not have them. */
const lookups = new WeakMap<Transaction, Map<string, TaskDefinition | undefined>>();

export interface HostedRun {
  readonly row: RunRow;
  readonly program: Program;
  readonly state: RunState;
  readonly journal: Journal;
  readonly spend: RunHost["spend"];
}

export class LockedRunHost implements RunHost {
  run: InterpretedRun;
  memo: object | undefined;
  readonly program: Program;
  readonly state: RunState;
  readonly journal: Journal;
  readonly nowMs: number;
  readonly payloadBytesMax: number;
  readonly spend: RunHost["spend"];

  readonly jobsToInsert = new Map<string, OwnedJob>();
  readonly jobsToCancel: string[] = [];
  readonly children: Children = { started: [], adopted: [], timers: [] };
  readonly changes: StepChange[] = [];
  readonly steps: StepStates;
  /** The earliest time that the interpreter has passed to `wakeAt` in this decision. */
  wakeMs = Number.POSITIVE_INFINITY;

  readonly #tx: Transaction;
  readonly #dependencies: RunDependencies;
  readonly #schemas = new Map<string, ReturnType<RunHost["schema"]>>();
  #row: RunRow;
  #readBytes = 0;
  #input: Promise<string> | undefined;
  #environment: Promise<ReadonlyMap<string, unknown>> | undefined;

  constructor(
    tx: Transaction,
    dependencies: RunDependencies,
    { row, program, state, journal, spend }: HostedRun,
  ) {
    this.#tx = tx;
    this.#dependencies = dependencies;
    this.#row = row;
    this.program = program;
    this.state = state;
    this.journal = journal;
    this.memo = state.journal?.memo;
    this.spend = spend;
    this.nowMs = row.now_ms;
    this.payloadBytesMax =
      dependencies.interpreter?.payloadBytesMax ?? dependencies.payloadBytesMax;
    this.steps = new StepStates(state.steps);
    this.run = {
      id: row.id,
      workflow: row.workflow,
      version: row.workflow_version ?? undefined,
      parentId: row.parent_id ?? undefined,
      correlationId: row.correlation_id ?? undefined,
      startedMs: row.started_ms,
      isPaused: row.is_paused,
    };
  }

  get epoch(): number | undefined {
    return this.#dependencies.epoch;
  }

  /** The run's row, with the input and correlation id that `replaceStart` has set. */
  get row(): RunRow {
    return this.#row;
  }

  /** @throws StepProblem */
  readonly readPayloads: ReadPayloads = async (numbers, side) => {
    const room = READ_BYTES_MAX - this.#readBytes;
    const texts = await entryPayloads(this.#tx, this.run.id, { numbers, side }, room);
    if (texts === undefined) {
      const message = `The tasks that are referred to have more than ${READ_BYTES_MAX} bytes together.`;
      throw new StepProblem("payload_too_large", message);
    }
    for (const text of texts.values()) this.#readBytes += text.length;
    return texts;
  };

  input(): Promise<string> {
    return (this.#input ??= runInput(this.#tx, this.#row));
  }

  async taskDefinition(name: string): Promise<TaskDefinition | undefined> {
    const { namespace_id: namespaceId } = this.#row;
    const known = this.#dependencies.knownTask(namespaceId, name);
    if (known !== undefined) return known;
    // The cache can lag behind a definition that was just registered on another server. The task would then run without its retries and
    // timeouts, so the database is asked too.
    const found = lookups.get(this.#tx) ?? new Map<string, TaskDefinition | undefined>();
    lookups.set(this.#tx, found);
    const key = `${namespaceId} ${name}`;
    if (!found.has(key)) found.set(key, (await taskList(this.#tx, namespaceId, 1, [name]))[0]);
    return found.get(key);
  }

  async latestVersion(workflow: string): Promise<number | undefined> {
    return (await workflowProgram(this.#tx, this.#row.namespace_id, workflow, undefined))?.version;
  }

  environment(): Promise<ReadonlyMap<string, unknown>> {
    return (this.#environment ??= this.#dependencies
      .readEnvironment(this.#tx, this.#row.namespace_id)
      .then((records) => new Map(records.map(({ name, value }) => [name, value]))));
  }

  async schema(name: string, version: number | undefined): ReturnType<RunHost["schema"]> {
    // PostgreSQL rejects text with NUL, so the lookup would fail the transaction.
    if (name.includes("\0")) return undefined;
    return this.#schemas.getOrInsertComputed(`${version} ${name}`, () =>
      this.#dependencies.readSchema(this.#tx, this.#row.namespace_id, { name, version }),
    );
  }

  check(schema: object, input: string): ReturnType<RunHost["check"]> {
    const given = { schema: JSON.stringify(schema), input };
    return this.#dependencies.checkValue(this.#row.namespace_id, given);
  }

  isServed(task: string, queue: string): Promise<boolean> {
    return isTaskServed(this.#tx, this.#row.namespace_id, task, queue);
  }

  jobs(ids: readonly string[]): Promise<ReadonlyMap<string, JobProgress>> {
    return jobProgress(this.#tx, ids);
  }

  async jobEnd(jobId: string): ReturnType<RunHost["jobEnd"]> {
    const end = await jobEndRead(this.#tx, jobId);
    if (end === undefined) return undefined;
    const [result, error] = [end.result ?? undefined, end.error ?? undefined];
    return {
      kind: "ended",
      step: 0,
      jobId,
      state: end.state,
      result,
      error,
      isFatal: end.is_fatal,
    };
  }

  async parentMemo(): Promise<object | undefined> {
    const { namespace_id: namespaceId, parent_id: id } = this.#row;
    return id === null
      ? undefined
      : (await runFull(this.#tx, namespaceId, id))?.state.journal?.memo;
  }

  hasTranslatedParent(): Promise<boolean> {
    return hasTranslatedParent(this.#tx, this.#dependencies, this.#row);
  }

  async replaceStart(start: Parameters<RunHost["replaceStart"]>[0]): Promise<void> {
    const { input = this.#row.input, correlationId = this.run.correlationId } = start;
    await runStartSet(this.#tx, this.run.id, start);
    this.#row = { ...this.#row, input, correlation_id: correlationId ?? null };
    this.#input = undefined;
    this.run = { ...this.run, correlationId };
  }

  startJob(address: WorkAddress | undefined, job: JobTarget, delayMs?: number): string {
    const id = newJobId(this.nowMs);
    this.jobsToInsert.set(id, {
      id,
      namespaceId: this.#row.namespace_id,
      owner: address && { kind: "run", id: this.run.id, ...this.#packed(address) },
      shares: this.state.shares,
      spec: { ...job, delayMs, traceParent: this.state.traceParent },
    });
    return id;
  }

  cancelJob(id: string): void {
    // A job of this same decision has no row yet, so it is simply not inserted.
    if (!this.jobsToInsert.delete(id)) this.jobsToCancel.push(id);
  }

  async startRun(address: WorkAddress, run: ChildStart): ReturnType<RunHost["startRun"]> {
    const { started } = this.children;
    const count = started.length;
    const [end] = await this.#startChild({ ...run, ...this.#packed(address) });
    const child = started[count];
    if (child !== undefined) return { id: child.id, version: child.workflowVersion };
    return end?.error ?? { code: "internal", message: "The workflow did not start." };
  }

  async continueRun(address: WorkAddress, childId: string): Promise<Ended | undefined> {
    const earlier = { childId, order: "continued", isRequired: true } as const;
    // With a required earlier child, no new run can start, so the workflow and the input are placeholders.
    const run = { ...this.#packed(address), workflow: { programHash: "" }, input: "{}", earlier };
    const [end] = await this.#startChild(run);
    // When the parent ended, it sent the child a cancel. If that timer has not fired yet, it would stop the child that is being continued.
    if (end === undefined) await timerDeleteCancels(this.#tx, childId);
    return end;
  }

  cancelRun(runId: string): void {
    this.children.timers.push({ runId, step: 0, what: "cancel" });
  }

  wakeAt(dueMs: number): void {
    this.wakeMs = Math.min(this.wakeMs, dueMs);
  }

  mark({ entry, step: name }: WorkAddress, state: StepState, error?: JobError): void {
    const step = this.#stepNumber(name);
    if (step === undefined) return;
    if (error === undefined) delete this.state.errors[step];
    else this.state.errors[step] = error;
    if (this.steps.get(step) === state) return;
    this.steps.set(step, state);
    this.changes.push({ step, state, execution: entry });
  }

  /**
   * Adds a timer for the time of `wakeAt`, unless an existing timer fires no later.
   *
   * @param setMs the time of the timer that an earlier decision has set; it has fired if it is not in the future
   * @returns when the run is woken next
   */
  setTimer(setMs = Number.POSITIVE_INFINITY): number | undefined {
    // A timer that has fired is gone. If it counted as the earlier one, no new timer would be set, and the next timeout of a task would
    // never fire.
    const pendingMs = setMs > this.nowMs ? setMs : Number.POSITIVE_INFINITY;
    if (this.wakeMs >= pendingMs) return Number.isFinite(pendingMs) ? pendingMs : undefined;
    this.children.timers.push(resumeTimer(this.run.id, "woken", this.wakeMs));
    this.state.hasTimers = true;
    return this.wakeMs;
  }

  #startChild(run: Parameters<typeof startChildren>[3][number]): Promise<readonly Ended[]> {
    return startChildren(this.#tx, this.#dependencies, this.#row, [run], this.children);
  }

  /** The step address as jobs and child runs store it. The number of the entry serves as the execution, so an end finds its entry. */
  #packed({ entry, step, branch }: WorkAddress): { step: number; branch: number | undefined } {
    return { step: packStep({ step: this.#stepNumber(step) ?? 0, execution: entry }), branch };
  }

  #stepNumber(name: string): number | undefined {
    const { program } = this;
    const numbers =
      stepNumbers.get(program) ?? new Map(program.steps.map((step, number) => [step.name, number]));
    stepNumbers.set(program, numbers);
    return numbers.get(name);
  }
}
