/** A function's history as its worker knows it: always a prefix of what the server has. */
import type { StepRecord } from "../../gen/baton/v1/function.ts";
import { isInDoubt } from "../../portable/step-effects.ts";
import { ACCEPTED, FAILURE, fitsHeader, foldDoubt, foldRecord, isMarker } from "./fold-record.ts";

/** A step as its records leave it: what it is comes from the first, and the rest from the last. */
export interface RecordedStep extends StepRecord {
  readonly firstNumber: number;
  /** Attempts that have failed. */
  readonly failures: number;
  /** Attempts of a limited step after which it had to ask for permits again, without an outcome. */
  readonly losses: number;
  /** A record since the step's latest reset has stated the doubt. `isInDoubt` also carries the doubt of that reset. */
  readonly hasOwnDoubt: boolean;
}

const RECORD_BYTES = 512;

export class History {
  /** In the order of their first records. */
  readonly steps = new Map<string, RecordedStep>();
  /** The latest reset of each step that a repair has discarded. */
  readonly resets = new Map<string, StepRecord>();
  /** Those steps as they last ran, without their outputs. */
  readonly discarded = new Map<string, RecordedStep>();
  /** By step whose key or result a repair has kept, an earlier one that has since returned another list. */
  readonly behindOtherList = new Map<string, string>();
  /** Of the code that has made the records. Workers of earlier releases report none. */
  readonly codeVersions = new Set<string>();
  /** Of the code that has last recorded a step. It has fitted all records before. */
  codeVersion: string | undefined;
  /** Steps under whose current key an attempt has timed out. Its code may still run. */
  readonly timedOut = new Set<string>();
  /** For the steps whose names fit no header, and whose keys may have been used: whether a call has recorded a short key. */
  readonly hasShortKey = new Map<string, boolean>();
  /** The number of the latest record. */
  lastNumber = 0;
  /** The latest that a worker has recorded. */
  rules: string | undefined;
  revision = 0;
  /** About what it takes in memory. */
  bytes = 0;
  /** Steps for which the server waits. */
  waitingCount = 0;
  /** The function has reacted to all records before this one. */
  reactedTo = -1;
  /** From the earliest record that a repair has discarded to the latest reset. */
  readonly #repaired = { from: Infinity, to: 0 };
  /** The number of the last record during which each version was `codeVersion`. */
  readonly #fittedTo = new Map<string, number>();
  /** By discarded step, the versions that have fitted it. */
  readonly #knownTo = new Map<string, readonly string[]>();
  /** By discarded step, the number of its last record before its first reset. */
  readonly #firstEnds = new Map<string, number>();
  /** The discarded results that may contain a list. */
  readonly #lists = new Map<string, Buffer>();
  /** By the numbers of the records since the first repair. See `passedAt`. */
  readonly #passed = new Map<number, number>();
  readonly #merge = (record: StepRecord, before: RecordedStep | undefined): RecordedStep =>
    merged(record, before, this.resets.get(record.name));

  add(record: StepRecord): void {
    const { name, state } = record;
    const before = this.steps.get(name);
    this.bytes += RECORD_BYTES + (record.output?.length ?? 0) + (record.error?.stack.length ?? 0);
    this.#noteVersion(record, before);
    this.#noteKey(record);
    this.lastNumber = record.number;
    this.rules = record.rules ?? this.rules;
    if (!foldRecord(this, record, this.#merge)) return;
    if (before?.state === "waiting") this.waitingCount -= 1;
    if (state === "waiting") this.waitingCount += 1;
    if (record.error?.code === "timed_out") this.timedOut.add(keyOwner(before ?? record));
    if (state === "reset") {
      if (record.isInDoubt !== true) {
        this.timedOut.delete(name);
        this.behindOtherList.delete(name);
      }
      this.#repaired.from = Math.min(this.#repaired.from, before?.number ?? Infinity);
      this.#repaired.to = record.number;
      if (before !== undefined && (hasBegun(before) || !this.discarded.has(name)))
        this.discarded.set(name, { ...before, output: undefined });
      if (before?.output?.includes("[") === true) this.#lists.set(name, before.output);
      if (before !== undefined && !this.#firstEnds.has(name))
        this.#firstEnds.set(name, before.number);
      return;
    }
    const { after } = before ?? record;
    if (this.lastReset > 0) {
      const own = this.#firstEnds.get(name) ?? 0;
      this.#passed.set(record.number, Math.max(own, this.passedAt(after)));
      if (state === "succeeded" && !isMarker(name)) this.#noteList(record, own);
    }
    if (name === FAILURE || !isMarker(name)) this.reactedTo = Math.max(this.reactedTo, after);
  }

  /** Whether a worker has recorded a step. */
  get hasBegun(): boolean {
    return this.rules !== undefined || this.reactedTo >= 0;
  }

  /**
   * Whether other code has made some of the records; undefined if they have no version.
   *
   * @param isOriginal this process has begun the run @param discarded asks whether only other code has known this step
   */
  hasOtherCode(
    version: string | undefined,
    isOriginal: boolean,
    discarded = "",
  ): boolean | undefined {
    if (version === undefined) return !isOriginal;
    const versions = this.#knownTo.get(discarded) ?? [];
    if (versions.length > 0) return !versions.includes(version);
    if (this.codeVersions.size === 0) return isOriginal ? false : undefined;
    return this.codeVersions.size > 1 || !this.codeVersions.has(version);
  }

  /** How often a repair has told the step to repeat its effect. */
  roundOf(name: string): number {
    return this.resets.get(name)?.round ?? 0;
  }

  /** Whether a step may have had its effect, although it has not succeeded. */
  isInDoubt(name: string): boolean {
    const step = this.steps.get(name) ?? this.resets.get(name);
    return step !== undefined && isInDoubt(step);
  }

  /** The number of the latest record of a repair, or 0. */
  get lastReset(): number {
    return this.#repaired.to;
  }

  /** How far a branch that has got this record has come, in numbers from before the repairs. */
  passedAt(number: number): number {
    return this.#passed.get(number) ?? number;
  }

  /** Whether the code that has recorded a step reaches it in every replay. After a repair, the way to it can be another one. */
  isCertain({ after, firstNumber, state }: RecordedStep): boolean {
    const { from, to } = this.#repaired;
    return after < from || (firstNumber > to && state !== "skipped");
  }

  /** Whether a repair has kept its result behind a step that runs again. */
  isKeptAhead(step: RecordedStep): boolean {
    return (
      step.state === "succeeded" && !this.isCertain(step) && !this.steps.has(ACCEPTED + step.name)
    );
  }

  #noteKey({ name, kind, state, hasShortKey = false }: StepRecord): void {
    if (fitsHeader(name) || isMarker(name)) return;
    const isCall = kind === "task" && state === "waiting";
    const hasOwnKey = kind === "step" || kind === "send" || kind === "ask";
    if (isCall || (hasOwnKey && !this.hasShortKey.has(name)))
      this.hasShortKey.set(name, hasShortKey);
  }

  #noteList({ name, output }: StepRecord, firstEnd: number): void {
    const earlier = this.#lists.get(name);
    if (earlier === undefined || output?.equals(earlier) === true) return;
    const open = [...this.discarded.values()].filter(
      (one) => this.resets.get(one.name)?.isInDoubt === true && !this.steps.has(one.name),
    );
    const kept = [...this.steps.values()].filter((one) => this.isKeptAhead(one));
    for (const one of [...open, ...kept])
      if (one.after >= firstEnd && !isMarker(one.name)) this.behindOtherList.set(one.name, name);
  }

  #noteVersion(record: StepRecord, before: RecordedStep | undefined): void {
    const { name, number, state, compensates, codeVersion } = record;
    if (codeVersion !== undefined) {
      this.codeVersions.add(codeVersion);
      // Code that does not fit can still set markers and undo a step.
      if (!isMarker(name) && compensates === "") this.codeVersion = codeVersion;
    }
    if (this.codeVersion !== undefined) this.#fittedTo.set(this.codeVersion, number);
    if (state !== "reset" || before === undefined) return;
    const fitting = [...this.#fittedTo].filter(([, last]) => last >= before.firstNumber);
    this.#knownTo.set(
      name,
      fitting.map(([version]) => version),
    );
  }
}

/** Whether its code or its job may have run. */
export function hasBegun(step: RecordedStep | undefined): boolean {
  if (step === undefined) return false;
  return !["due", "cancelled"].includes(step.state) || step.attempts > 0 || step.hasOwnDoubt;
}

/** A recovery is another attempt of the step that it recovers. */
function keyOwner({ name, compensates }: StepRecord): string {
  return name === `${compensates}.recover` ? compensates : name;
}

function merged(
  record: StepRecord,
  before: RecordedStep | undefined,
  reset: StepRecord | undefined,
): RecordedStep {
  const failures = (before?.failures ?? 0) + (record.error === undefined ? 0 : 1);
  const doubt = foldDoubt(record, before, reset);
  const hasOwnDoubt = record.isInDoubt ?? before?.hasOwnDoubt ?? false;
  // Most steps have one record, and V8 copies an object fastest if nothing follows the spread.
  if (before === undefined)
    return Object.assign(
      { ...record },
      { firstNumber: record.number, losses: 0, failures, isInDoubt: doubt, hasOwnDoubt },
    );
  const { target, after, isUndoable, compensates, isAdded, isKeyless, firstNumber } = before;
  const isAnswer = record.state === "running" || record.waitsFor !== undefined;
  return {
    ...record,
    ...{ target, after, isUndoable, compensates, isAdded, isKeyless, firstNumber },
    ...{ failures, isInDoubt: doubt, hasOwnDoubt },
    isUndoneByKey: record.isUndoneByKey ?? before.isUndoneByKey,
    isIdempotent: record.isIdempotent ?? before.isIdempotent,
    dueMs: before.dueMs ?? record.dueMs,
    waitsFor: record.waitsFor ?? before.waitsFor,
    losses: before.losses + Number(isAnswer && before.state === "running"),
    attempts: Math.max(record.attempts, before.attempts),
  };
}
