/**
 * The worker's copy of a run's history, folded from records into steps. It is always a prefix of the history on the server.
 *
 * A repair discards steps, but their effects stay in the world. So this file also remembers what the discarded steps were, which code
 * versions knew them, and which lists they returned. kept-effects.ts uses that to pause a run before it repeats such an effect.
 */
import type { StepRecord } from "../../gen/baton/v1/function.ts";
import { isInDoubt } from "../../portable/step-effects.ts";
import {
  ACCEPTED,
  FAILURE,
  fitsHeader,
  foldDoubt,
  foldRecord,
  INPUT,
  isMarker,
} from "./fold-record.ts";

/** All records of one step, folded into one. Its target, `after` and compensation come from the first record, its state from the last. */
export interface RecordedStep extends StepRecord {
  readonly firstNumber: number;
  /** How many attempts have ended with an error. */
  readonly failures: number;
  /** How many attempts of a limited step got their permits and never recorded an outcome, as when their worker was lost. */
  readonly losses: number;
  /**
   * A record since the step's latest reset says that the step is in doubt. In contrast, `isInDoubt` is also true if only that reset says
   * so, and then the step need not have begun again.
   */
  readonly hasOwnDoubt: boolean;
}

/** An estimate of the memory that a record takes, apart from its output and stack. */
const RECORD_BYTES = 512;

export class History {
  /** The steps and markers that no repair has discarded, by name, in the order of their first records. */
  readonly steps = new Map<string, RecordedStep>();
  /** The latest reset of each step that a repair has discarded. */
  readonly resets = new Map<string, StepRecord>();
  /** The steps that repairs have discarded, as they last ran, without their outputs. */
  readonly discarded = new Map<string, RecordedStep>();
  /**
   * Maps a step whose key or result a repair has kept to an earlier step that ran again and returned a different list.
   *
   * Suppose that `list` returned [Ann, Bob], and that a loop paid them in the steps `pay` and `pay~2`. After a repair, `list` returns
   * [Bob]. Bob would now get the step `pay`, with Ann's key or result. `shiftedLoop` reads this map, and pauses the run instead.
   */
  readonly behindOtherList = new Map<string, string>();
  /** All code versions that have added records. Workers of earlier releases report none. */
  readonly codeVersions = new Set<string>();
  /** The code version that has last recorded a step. To get that far, it has replayed all earlier records without a mismatch. */
  codeVersion: string | undefined;
  /**
   * The steps with an attempt that has timed out under their current key. The code of that attempt may still run, so a fatal error of a
   * later attempt does not prove that the step had no effect.
   */
  readonly timedOut = new Set<string>();
  /** For the steps whose names fit no header, and whose keys may have been used: whether a call has recorded a short key. */
  readonly hasShortKey = new Map<string, boolean>();
  /** The number of the latest record. */
  lastNumber = 0;
  /** The rules that the run follows: `durable`, or those of the older form (see adoption.ts). The latest record with rules counts. */
  rules: string | undefined;
  /**
   * A step's failure in a branch that nothing awaits fails the run, also if it came before the function returned. Runs that releases up to
   * 0.5 have begun lack this rule. They may have gone on from such a failure for days, and must not compensate all that work.
   */
  failsUnhandled = false;
  /** The older form has made some of the records, whether or not the run is adopted by now. */
  hasOlderPast = false;
  /** The revision of the run up to which this copy is complete. The next checkpoint names it. */
  revision = 0;
  /** An estimate of the memory that this history takes. */
  bytes = 0;
  /** How many steps are in the state `waiting`, in which the server adds their next record. */
  waitingCount = 0;
  /** The highest `after` of a recorded step: an earlier execution has received that record, and has gone on. -1 without steps. */
  reactedTo = -1;
  /** The range of record numbers that repairs have touched: from the earliest end of a discarded step to the latest reset. */
  readonly #repaired = { from: Infinity, to: 0 };
  /** For each code version, the number of the last record at which it was `codeVersion`. It fitted the history up to there. */
  readonly #fittedTo = new Map<string, number>();
  /** For each discarded step, the code versions that have run or replayed it, and so know it under this name. */
  readonly #knownTo = new Map<string, readonly string[]>();
  /** For each discarded step, the number of its last record before its first reset. */
  readonly #firstEnds = new Map<string, number>();
  /** The discarded results that may contain a list, by step. They are compared with the step's next result. */
  readonly #lists = new Map<string, Buffer>();
  /** The answers of `passedAt` for the records since the first repair. */
  readonly #passed = new Map<number, number>();
  readonly #merge = (record: StepRecord, before: RecordedStep | undefined): RecordedStep =>
    merged(record, before, this.resets.get(record.name));

  /** Applies the next record. Records must come in the order of their numbers. */
  add(record: StepRecord): void {
    const { name, state } = record;
    const before = this.steps.get(name);
    this.bytes += RECORD_BYTES + (record.output?.length ?? 0) + (record.error?.stack.length ?? 0);
    this.#noteVersion(record, before);
    this.#noteKey(record);
    this.lastNumber = record.number;
    this.rules = record.rules ?? this.rules;
    this.failsUnhandled ||= record.failsUnhandled === true;
    if (!foldRecord(this, record, this.#merge)) return;
    if (before?.state === "waiting") this.waitingCount -= 1;
    if (state === "waiting") this.waitingCount += 1;
    if (record.error?.code === "timed_out") this.timedOut.add(keyOwner(before ?? record));
    if (state === "reset") {
      // A reset without doubt leaves no effect open under the step's key, so what was noted about that key is obsolete.
      if (record.isInDoubt !== true) {
        this.timedOut.delete(name);
        this.behindOtherList.delete(name);
      }
      this.#repaired.from = Math.min(this.#repaired.from, before?.number ?? Infinity);
      // With another input, the code may rightly leave out even its first step.
      if (name === INPUT) this.#repaired.from = 0;
      this.#repaired.to = record.number;
      // A step can run, be discarded, be cancelled before it begins again, and be discarded again. The entry of the time when it ran must
      // stay, or kept-effects.ts would forget that the step had begun, and how it had ended. If its reset has no doubt, as after a fatal
      // error or with a new key, the step would then count as added by a deployment, and could pause a run of unchanged code.
      if (before !== undefined && (hasBegun(before) || !this.discarded.has(name)))
        this.discarded.set(name, { ...before, output: undefined });
      // A loop can also run over a list inside an object, so any `[` in the JSON counts. A false match can only pause a run.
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
    // Other markers do not show that the code has gone on, but `(failure)` follows the end of the code.
    if (name === FAILURE || !isMarker(name)) this.reactedTo = Math.max(this.reactedTo, after);
    this.hasOlderPast ||= this.isOlder;
  }

  /** Whether the older form has recorded steps, and `durable` has recorded none since. */
  get isOlder(): boolean {
    return this.rules !== "durable" && (this.rules !== undefined || this.reactedTo >= 0);
  }

  /**
   * Whether code other than `version` has made some of the records. Undefined if that is unknown, because the records have no version.
   *
   * @param version the code version of this worker. Without one, only a run that this process has begun counts as unchanged.
   * @param isOriginal this process has begun the run
   * @param discarded the name of a discarded step. The question is then whether this version has never run or replayed that step.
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

  /** How often repairs have ordered the step to repeat its effect. The round is part of the key, so each such repair gives a new key. */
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

  /**
   * Translates the number of a record into the numbers from before the repairs. A step that runs again gets a record at the end of the
   * history, although its branch is only as far as when the step first ended. The result can be compared with the `after` of older steps.
   */
  passedAt(number: number): number {
    return this.#passed.get(number) ?? number;
  }

  /**
   * Whether unchanged code reaches this step in every replay, so that missing it is a mismatch. That holds for steps created before the
   * earliest discarded result, and for steps that workers have recorded since the latest repair. Any other step may follow a result that is
   * different this time, and the code may then rightly take another path.
   */
  isCertain({ after, firstNumber, state }: RecordedStep): boolean {
    const { from, to } = this.#repaired;
    return after < from || (firstNumber > to && state !== "skipped");
  }

  /** Whether the step is kept ahead: a repair has kept its result, the code may not come back to it, and no operator has accepted that. */
  isKeptAhead(step: RecordedStep): boolean {
    return (
      step.state === "succeeded" && !this.isCertain(step) && !this.steps.has(ACCEPTED + step.name)
    );
  }

  /**
   * Remembers the form of a step's key, also across resets. A step that changed the form could take effect twice. A call keeps the form of
   * its latest request, and other steps keep that of their first record.
   */
  #noteKey({ name, kind, state, hasShortKey = false }: StepRecord): void {
    if (fitsHeader(name) || isMarker(name)) return;
    const isCall = kind === "task" && state === "waiting";
    const hasOwnKey = kind === "step" || kind === "send" || kind === "ask";
    if (isCall || (hasOwnKey && !this.hasShortKey.has(name)))
      this.hasShortKey.set(name, hasShortKey);
  }

  /**
   * Fills `behindOtherList` when a discarded step returns another result than before. Only the steps that were created after its first
   * result can belong to a loop over that result.
   */
  #noteList({ name, output }: StepRecord, firstEnd: number): void {
    const earlier = this.#lists.get(name);
    if (earlier === undefined || output?.equals(earlier) === true) return;
    // These steps will run again under their old keys.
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
      // Code that does not fit the history can still set markers and undo a step, so those records do not prove that it knows the steps.
      // If they counted, code that has renamed and moved a discarded step could pass as unchanged, and repeat the effect under a new key.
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

/** Whether the step's code or job may have run. A `due` or `cancelled` record alone can belong to a step that never started. */
export function hasBegun(step: RecordedStep | undefined): boolean {
  if (step === undefined) return false;
  return !["due", "cancelled"].includes(step.state) || step.attempts > 0 || step.hasOwnDoubt;
}

/** The name of the step whose key a record uses. A recovery is another attempt of the step that it recovers, under the same key. */
function keyOwner({ name, compensates }: StepRecord): string {
  return name === `${compensates}.recover` ? compensates : name;
}

/** Folds a record into its step. @param reset the step's latest reset, if a repair has discarded it before */
function merged(
  record: StepRecord,
  before: RecordedStep | undefined,
  reset: StepRecord | undefined,
): RecordedStep {
  const isExcused = record.state === "waiting" && before?.excusedWaitMs !== undefined;
  const failures = (before?.failures ?? 0) + (record.error === undefined || isExcused ? 0 : 1);
  const doubt = foldDoubt(record, before, reset);
  const hasOwnDoubt = record.isInDoubt ?? before?.hasOwnDoubt ?? false;
  // Most steps have one record, and V8 copies an object fastest if nothing follows the spread.
  if (before === undefined)
    return Object.assign(
      { ...record },
      { firstNumber: record.number, losses: 0, failures, isInDoubt: doubt, hasOwnDoubt },
    );
  const { target, after, isUndoable, compensates, isAdded, isKeyless, firstNumber } = before;
  // The server answers a request for permits with `running` or `waitsFor`. If the step was still running then, that attempt was lost.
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
