/**
 * The contract between Baton and the interpreter of another system's workflows, such as Conductor's. The `Interpreter` decides from that
 * system's own definition, which is the program's `origin`. It reads and acts only through a `RunHost`, and keeps its list of work in a
 * journal. The program's steps are only an outline, by which Baton shows the run.
 */
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { JobError, JobState } from "../../../engine/jobs/domain/job.ts";
import type { TaskDefinition } from "../../../engine/queues/domain/task-view.ts";
import type { Verdict } from "../../../engine/jobs/domain/verdict.ts";
import type { Ended, RunEvent, RunEnd, StartedChild } from "../../runs/domain/decision.ts";
import type { Journal, ReadPayloads } from "./journal.ts";
import type { Program } from "../../definitions/domain/program.ts";
import type { RunState, StepState } from "../../runs/domain/run-state.ts";

export interface Interpreter {
  /** The size limit for the inputs and outputs of its runs. @default the server's */
  readonly payloadBytesMax?: number | undefined;
  canRun(program: Program): boolean;
  /** @returns the end of the run, if it has one @throws RefusedChange, UnchangedRun */
  decide(host: RunHost, events: readonly RunEvent[]): Promise<RunEnd | undefined>;
}

/** The step address of a job or child run. Its end comes back with this address, by which the interpreter finds the entry. */
export interface WorkAddress {
  /** The number of the entry. */
  readonly entry: number;
  /** The name of the outline's step. */
  readonly step: string;
  readonly branch: number | undefined;
}

export interface InterpretedRun {
  readonly id: string;
  readonly workflow: string;
  readonly version: number | undefined;
  readonly parentId: string | undefined;
  readonly correlationId: string | undefined;
  readonly startedMs: number;
  readonly isPaused: boolean;
}

export interface JobProgress {
  readonly state: JobState;
  /** The worker and start time of each attempt, in order. Attempts that were given back before a worker saw them are left out. */
  readonly leases: readonly { readonly worker: string | null; readonly atMs: number }[];
  /** The latest error of an attempt, while the job is live. */
  readonly error: JobError | undefined;
  /** What the worker sent with its latest snooze, unless an attempt has failed since. It stays after the end of the job. */
  readonly snoozed?: JobError | undefined;
}

export interface StoredSchema {
  readonly version: number;
  readonly value: unknown;
}

export type ChildStart = Omit<StartedChild, "step" | "branch" | "earlier">;

/** One locked run, during one decision. */
export interface RunHost {
  readonly run: InterpretedRun;
  readonly program: Program;
  readonly state: RunState;
  readonly journal: Journal;
  /** What the interpreter keeps in the run's state. Absent before its first decision. */
  memo: object | undefined;
  readonly nowMs: number;
  /** The epoch of the database's lineage, which a restore changes. Absent if the database was never restored. */
  readonly epoch?: number | undefined;
  readonly payloadBytesMax: number;
  readonly readPayloads: ReadPayloads;
  /** Counts changes against the budget of the decision. @returns whether the decision should leave the rest to the next one */
  spend(changes: number): boolean;

  /** JSON text. */
  input(): Promise<string>;
  taskDefinition(name: string): Promise<TaskDefinition | undefined>;
  /** Undefined for a workflow that does not exist. */
  latestVersion(workflow: string): Promise<number | undefined>;
  /** What clients of the compatibility API have stored as environment variables. */
  environment(): Promise<ReadonlyMap<string, unknown>>;
  /** A schema that such a client has stored. @param version undefined: the latest */
  schema(name: string, version: number | undefined): Promise<StoredSchema | undefined>;
  /** Checks JSON text against a JSON Schema, within a time limit. @throws AppError resource_exhausted */
  check(schema: object, value: string): Promise<Verdict>;
  /** Whether a connected worker takes this task from this queue. */
  isServed(task: string, queue: string): Promise<boolean>;
  jobs(ids: readonly string[]): Promise<ReadonlyMap<string, JobProgress>>;
  /** The end of a job, if it has one. It is fatal if its handler wanted no further attempt. */
  jobEnd(id: string): Promise<(Ended & { readonly isFatal: boolean }) | undefined>;
  /** The `memo` of the parent run, if there is one. */
  parentMemo(): Promise<object | undefined>;
  /** Whether the parent runs on steps that schema 0075 has translated, without an interpreter. */
  hasTranslatedParent(): Promise<boolean>;

  /** Replaces the run's input or correlation id. An undefined member keeps its value. @param start `input` is JSON text */
  replaceStart(
    start: Readonly<Record<"input" | "correlationId", string | undefined>>,
  ): Promise<void>;
  /**
   * @param address if undefined, the job has no owner, and the run gets no event for its end
   * @returns the id of the job
   */
  startJob(address: WorkAddress | undefined, job: JobTarget, delayMs?: number): string;
  cancelJob(id: string): void;
  startRun(
    address: WorkAddress,
    run: ChildStart,
  ): Promise<{ readonly id: string; readonly version: number | undefined } | JobError>;
  /** Waits for an earlier child again, and retries it if it has failed. @returns its end if it has succeeded or is gone */
  continueRun(address: WorkAddress, id: string): Promise<Ended | undefined>;
  cancelRun(id: string): void;
  /** Decides again at this time, or earlier. */
  wakeAt(dueMs: number): void;
  /** Shows the state of a step of the outline. */
  mark(address: WorkAddress, state: StepState, error?: JobError): void;
}
