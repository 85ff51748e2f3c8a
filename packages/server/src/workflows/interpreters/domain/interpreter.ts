/**
 * Runs of another system's workflows are decided by an interpreter of that system's definition, which is the program's `origin`.
 * It keeps its own list of work in a journal. The program's steps are only an outline, by which Baton shows the run.
 */
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { JobError, JobState } from "../../../engine/jobs/domain/job.ts";
import type { TaskDefinition } from "../../../engine/queues/domain/task-view.ts";
import type { Ended, RunEvent, RunEnd, StartedChild } from "../../runs/domain/decision.ts";
import type { Journal, ReadPayloads } from "./journal.ts";
import type { Program } from "../../definitions/domain/program.ts";
import type { RunState, StepState } from "../../runs/domain/run-state.ts";

export interface Interpreter {
  /** Of the inputs and outputs of its runs. @default the server's */
  readonly payloadBytesMax?: number | undefined;
  canRun(program: Program): boolean;
  /** @returns the end of the run, if it has one @throws RefusedChange, UnchangedRun */
  decide(host: RunHost, happenings: readonly RunEvent[]): Promise<RunEnd | undefined>;
}

/** What jobs and child runs belong to. */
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
  /** Of its attempts, in order, without those that were given back unseen. */
  readonly leases: readonly { readonly worker: string | null; readonly atMs: number }[];
  /** Of a live job: how the last one of those has ended. */
  readonly error: JobError | undefined;
  /** What came with the last of those that was snoozed, unless one has failed since. Also of a job that has ended. */
  readonly snoozed?: JobError | undefined;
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
  /** Of the database's lineage; absent if it was never restored. */
  readonly epoch?: number | undefined;
  readonly payloadBytesMax: number;
  readonly readPayloads: ReadPayloads;
  /** Counts a change. @returns whether the decision should leave the rest to the next one */
  spend(changes: number): boolean;

  /** JSON text. */
  input(): Promise<string>;
  taskDefinition(name: string): Promise<TaskDefinition | undefined>;
  /** Undefined for a workflow that does not exist. */
  latestVersion(workflow: string): Promise<number | undefined>;
  /** What clients of the compatibility API have stored as environment variables. */
  environment(): Promise<ReadonlyMap<string, unknown>>;
  isServed(task: string, queue: string): Promise<boolean>;
  jobs(ids: readonly string[]): Promise<ReadonlyMap<string, JobProgress>>;
  /** The end of a job, if it has one. It is fatal if its handler wanted no further attempt. */
  jobEnd(id: string): Promise<(Ended & { readonly isFatal: boolean }) | undefined>;
  /** What the parent's interpreter has noted, or undefined. */
  parentMemo(): Promise<object | undefined>;
  /** Whether the decider runs its parent, from a translation of schema 0075. */
  hasTranslatedParent(): Promise<boolean>;

  /** Keeps what is absent. @param start `input` is JSON text */
  replaceStart(
    start: Readonly<Record<"input" | "correlationId", string | undefined>>,
  ): Promise<void>;
  /** @param place undefined: the run does not hear of its end @returns its id */
  startJob(place: WorkAddress | undefined, job: JobTarget, delayMs?: number): string;
  cancelJob(id: string): void;
  startRun(
    place: WorkAddress,
    run: ChildStart,
  ): Promise<{ readonly id: string; readonly version: number | undefined } | JobError>;
  /** Waits for an earlier child again, and retries it if it has failed. @returns its end if it has succeeded or is gone */
  continueRun(place: WorkAddress, id: string): Promise<Ended | undefined>;
  cancelRun(id: string): void;
  /** Decides again at this time, or earlier. */
  wakeAt(dueMs: number): void;
  /** Shows the state of a step of the outline. */
  mark(place: WorkAddress, state: StepState, error?: JobError): void;
}
