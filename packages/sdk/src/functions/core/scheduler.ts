/**
 * Starts and cancels the open steps of a function: it decides which records to commit, and which code to run. It has no I/O or clock.
 *
 * execution.ts drives it in a loop. `schedule` puts records into an outbox or returns commands, `send` takes the records of the next
 * checkpoint, `acknowledged` applies the server's answer, and `attempted` reports that the code of a step has ended.
 *
 * An ordinary step runs first and is recorded afterwards. A step that must not be forgotten or repeated after a crash is announced: its
 * code runs only once the server has committed a `running` record.
 */
import { StepRecord, type CheckpointAck, type NewStepRecord } from "../../gen/baton/v1/function.ts";
import { wireError } from "../../worker/job-error.ts";
import { INPUT, isFinal, isMarker, SHORT_KEYS } from "./fold-record.ts";
import type { Replay } from "./replay.ts";
import { isShortKey } from "./step-keys.ts";
import { permitRelease, permitRequest } from "./step-permits.ts";
import { isOutgoing, isPost, type Step, type StepCode } from "./step.ts";

/** These three keep a worker within the server's limits. Further waits and records queue in the worker. */
const WAITS_MAX = 1_000;
const CHECKPOINT_RECORDS_MAX = 1_000;
const CHECKPOINT_BYTES_MAX = 1024 * 1024;
/** How often a recovery may start. The step in doubt may be what kills its workers, and must not block the other compensations. */
const RECOVERIES_MAX = 2;
const WORKER_LOST = wireError(
  "worker_lost",
  "its worker was lost while it ran, and it is not declared idempotent",
);
const NO_LONGER_IDEMPOTENT = wireError(
  "history_mismatch",
  "an earlier attempt is in doubt, and it is no longer declared idempotent",
);

/**
 * What the function wants of an open step. `hold` means that nothing happens yet. `finish` lets a step that has begun run to its end, and
 * cancels one that has not.
 */
export type Intent = "start" | "hold" | "finish" | "cancel";

export type StepCommand =
  | { readonly kind: "abort"; readonly step: Step; readonly reason?: string }
  | {
      readonly kind: "run";
      readonly step: Step;
      readonly code: StepCode;
      /** An earlier attempt may have had the effect. */
      readonly wasInDoubt: boolean;
      readonly hasPermits: boolean;
    };

export interface Scheduling {
  readonly codeVersion: string | undefined;
  readonly intentOf: (step: Step) => Intent;
  readonly keyOf: (step: Step) => string;
  /** See `StepKeys.begin`. */
  readonly beginKey?: (step: Step) => boolean;
}

/** A record in the outbox. */
interface Entry {
  readonly record: NewStepRecord;
  /** The step that waits for the answer. */
  readonly step?: Step;
  /** The command that runs the step's code, if the server's answer shows the step as running. */
  readonly start?: Extract<StepCommand, { readonly kind: "run" }>;
}

export class Scheduler {
  /** The steps whose code runs. That includes steps that an operator has skipped, until their code has ended. */
  readonly running = new Set<Step>();
  readonly #replay: Replay;
  readonly #rules: Scheduling;
  /** The records that would add a wait to the run. They stay here while the run has `WAITS_MAX` waits. */
  readonly #queued = new Map<Step, NewStepRecord>();
  readonly #outbox: Entry[] = [];
  /** The entries of the checkpoint that awaits its answer. */
  #sent: readonly Entry[] = [];

  constructor(replay: Replay, rules: Scheduling) {
    [this.#replay, this.#rules] = [replay, rules];
  }

  get hasRecords(): boolean {
    return this.#outbox.length > 0;
  }

  /** Whether no code runs or is about to, and no request is queued behind `WAITS_MAX`. */
  get isIdle(): boolean {
    return this.running.size + this.#queued.size === 0 && !this.#sent.some(({ start }) => start);
  }

  /** Starts or cancels the steps that have changed. Call it only when no record is left to deliver, so that a replay starts nothing. */
  schedule(): readonly StepCommand[] {
    const { changed, history, owners } = this.#replay;
    // Markers are committed before any further step. Otherwise a step could run on a path, or under a name, that a replay does not take.
    if (this.#noteMarkers() || changed.size + this.#queued.size === 0) return [];
    const commands: StepCommand[] = [];
    for (const step of changed) {
      // A step that is recording has a record in the outbox, and `Step.move` throws at a second one. So the step stays in `changed`, and a
      // cancellation takes effect once that record is sent.
      const intent = step.state === "recording" ? "hold" : this.#rules.intentOf(step);
      if (intent === "hold") continue;
      if (owners.begin(step)) this.#noteMarkers();
      if (this.#rules.beginKey?.(step) === true) this.#noteMarkers();
      const command = intent === "start" ? this.#start(step) : this.#stop(step, intent);
      if (command !== undefined) commands.push(command);
      // A run command can still be deferred below. Its step stays in `changed` until `#begin`, so that the next call finds it again.
      if (command?.kind !== "run") changed.delete(step);
    }
    if (this.#replay.mismatch !== undefined) return [];
    let room = WAITS_MAX - history.waitingCount;
    room -= this.#outbox.filter(({ record }) => record.request !== undefined).length;
    for (const [step, record] of this.#queued) {
      if (step.state !== "queued") this.#queued.delete(step);
      else if ((room -= 1) >= 0) this.#record(step, record);
      else break;
    }
    const left = commands.filter((one) => one.kind === "abort" || !this.#announce(one));
    // While records wait, no code starts. The code may tell others about a request, as by sending the link of an approval, so the request
    // must be committed first.
    return this.#begin(this.hasRecords ? left.filter(({ kind }) => kind === "abort") : left);
  }

  /** An attempt has ended. @param record undefined if the attempt was aborted, and does not count */
  attempted(step: Step, record: NewStepRecord | undefined): void {
    this.running.delete(step);
    // The step has ended in another way meanwhile, for example by an operator's skip, so this outcome is not recorded.
    if (step.state !== "running") return;
    if (record === undefined || step.cancellation !== undefined) this.#replay.changed.add(step);
    if (record === undefined) step.move("abandon");
    // A record with a request asks the server to wait before the next attempt, so it counts against the run's waits.
    else if (record.request === undefined) this.#record(step, record);
    else this.#queue(step, record);
  }

  /** Adds a record that changes no step. */
  note(record: NewStepRecord): void {
    this.#outbox.push({ record });
  }

  /** The records of the next checkpoint. */
  send(): NewStepRecord[] {
    const { history } = this.#replay;
    const { codeVersion: version } = this.#rules;
    const count = batchSize(this.#outbox);
    const notes = this.#overtaken(this.#outbox.slice(0, count));
    // If both do not fit into one checkpoint, the `due` records go first, alone. In the other order, a crash between the two checkpoints
    // would leave an unrecorded step in the past, and pause a run whose code has not changed.
    const own = notes.length + count > CHECKPOINT_RECORDS_MAX ? [] : this.#outbox.splice(0, count);
    this.#sent = [...notes.slice(0, CHECKPOINT_RECORDS_MAX), ...own];
    return this.#sent.map(({ record: sent, step }) => {
      const { record } = sent;
      step?.move("send");
      if (record && version && history.codeVersion !== version) record.codeVersion = version;
      // A run with recorded rules counts as begun, and its input is not validated again. A marker can be committed before the input is, so
      // only the records of steps carry the rules. Otherwise a crash after that marker would let the function run with an invalid input.
      if (record && history.rules !== "durable" && (step ?? !isMarker(record.name))) {
        record.rules = "durable";
        if (!history.isOlder) record.failsUnhandled = true;
      }
      return sent;
    });
  }

  /**
   * Applies one page of the answer to a checkpoint. Code starts only after the last page, because a later record may end its step.
   *
   * @param mayStart the worker still has its lease. Without it, another worker may already run the same steps.
   */
  acknowledged(ack: CheckpointAck, mayStart: boolean): readonly StepCommand[] {
    const { history } = this.#replay;
    this.#replay.add(ack.records);
    history.revision = ack.revision;
    if (ack.hasMore) return [];
    const commands: StepCommand[] = [];
    for (const step of this.running)
      if (history.steps.get(step.name)?.state === "skipped")
        commands.push({ kind: "abort", step, reason: "The step was skipped." });
    // An announced step starts even if a stop has come meanwhile. If it were recorded as running and never ran, it would be in doubt.
    for (const { start } of mayStart ? this.#sent : []) {
      const { state, attempts = 0 } = history.steps.get(start?.step.name ?? "") ?? {};
      if (start?.step.state === "ready" && state === "running") commands.push(start);
      // The step got its permits and was skipped before it could start. No attempt will give the permits back, so this record does.
      else if (start?.hasPermits === true && state === "skipped")
        this.note(permitRelease(start.step, attempts));
    }
    this.#sent = [];
    return this.#begin(commands);
  }

  /** Moves the cursor's new markers to the outbox. @returns whether there were any */
  #noteMarkers(): boolean {
    const { cursor, after } = this.#replay;
    const markers = cursor.takeMarkers();
    for (const [name, value] of markers) {
      const output = Buffer.from(JSON.stringify(value));
      const record = StepRecord.fromPartial({
        name,
        // These markers apply to the whole run. They follow no record, so that a repair which discards earlier records keeps them.
        after: name === SHORT_KEYS || name === INPUT ? 0 : after,
        kind: "step",
        state: "succeeded",
        output,
      });
      this.#outbox.push({ record: { record, fillsSecrets: false, returned: [] } });
    }
    return markers.length > 0;
  }

  /**
   * Makes `due` records for the unrecorded steps that were created in an earlier replay tick than a step of this batch.
   *
   * Suppose that step A still runs, a step B of a later tick is recorded, and the worker dies. Without a record of A, the replay would take
   * A for a step that a deployment has added to the past, and would pause the run. See closed-past.ts.
   */
  #overtaken(batch: readonly Entry[]): readonly Entry[] {
    const latest = batch.reduce((most, { step }) => Math.max(most, step?.turn ?? 0), 0);
    const notes: Entry[] = [];
    for (const step of this.#replay.unrecorded) {
      if (step.turn >= latest) break;
      if (!batch.some((one) => one.step === step && isFinal(one.record.record)))
        notes.push({ record: step.record({ state: "due" }, { returned: [] }) });
    }
    return notes;
  }

  /** Marks the steps of the run commands as running. A cancelled one stays in `changed`, so that the next `schedule` stops it. */
  #begin(commands: readonly StepCommand[]): readonly StepCommand[] {
    for (const { kind, step } of commands) {
      if (kind === "abort") continue;
      step.move("run");
      this.running.add(step);
      if (step.cancellation === undefined) this.#replay.changed.delete(step);
    }
    return commands;
  }

  /** Cancels a step. Running code is aborted or left to finish, and its end is recorded later. Any other step gets a `cancelled` record. */
  #stop(step: Step, intent: "finish" | "cancel"): StepCommand | undefined {
    if (step.state === "running") return intent === "cancel" ? { kind: "abort", step } : undefined;
    // Only the server knows whether the job of a call has begun, so the record asks it to spare such a job.
    const sparesBegun = (intent === "finish" && step.spec.kind === "task") || undefined;
    if (step.state !== "ended")
      this.#record(step, step.record({ state: "cancelled" }, { sparesBegun }));
    return undefined;
  }

  #start(step: Step): StepCommand | undefined {
    if (step.state !== "ready") return undefined;
    const { history } = this.#replay;
    const { work, isRecovery } = step.spec;
    if (!("run" in work)) return this.#request(step, work);
    const { state, attempts = 0, waitsFor } = history.steps.get(step.name) ?? {};
    const error = this.#whyNotAgain(step);
    if (error !== undefined)
      return this.#record(step, step.record({ state: "failed", attempts, error, isInDoubt: true }));
    // A step that has queued for permits asks again even if a deployment has removed its limits. The empty request takes it out of the
    // queues of those limits.
    const limits = work.limits ?? (waitsFor === undefined ? undefined : "[]");
    const wasInDoubt = history.isInDoubt(step.name);
    if (limits === undefined)
      return { kind: "run", step, code: work, wasInDoubt, hasPermits: false };
    const lossesMax = isRecovery === true ? RECOVERIES_MAX : undefined;
    const record = permitRequest(step, limits, history, lossesMax);
    // A step that is due has just ended a wait, so it can reuse its share of `WAITS_MAX`. In `#queued`, a later step could take that share.
    const isDue = state === "due" && (attempts > 0 || waitsFor !== undefined);
    return isDue ? this.#record(step, record) : this.#queue(step, record);
  }

  /**
   * The error of a step that must fail instead of running again, because an earlier attempt may have had its effect. A key prevents a
   * second effect only if the code of both attempts passes it on. So `idempotent: false` counts whether it is in the record or the code.
   */
  #whyNotAgain({ name, spec: { isIdempotent } }: Step): StepRecord["error"] {
    const { history } = this.#replay;
    const { state, isIdempotent: was } = history.steps.get(name) ?? {};
    if (state === "running" && (was === false || isIdempotent === false)) return WORKER_LOST;
    const isTakenBack = was === true && isIdempotent === false;
    return isTakenBack && history.isInDoubt(name) ? NO_LONGER_IDEMPOTENT : undefined;
  }

  /** Records a step that has no code: a value as succeeded at once, and anything else as a request that the server carries out. */
  #request(step: Step, work: Partial<NewStepRecord>): undefined {
    const { kind } = step.spec;
    if (isPost(kind) || kind === "race" || kind === "step" || kind === "failure")
      return this.#record(step, step.record({ state: "succeeded", output: work.request }));
    const idempotencyKey =
      kind === "task" || isOutgoing(kind) ? this.#rules.keyOf(step) : undefined;
    const fields = { state: "waiting", ...(isShortKey(idempotencyKey) && { hasShortKey: true }) };
    return this.#queue(step, step.record(fields, { ...work, idempotencyKey }));
  }

  /**
   * Announces a step: records its start, and defers its code until that is committed. If this worker then dies, the history still shows
   * that the step may have had its effect, so it is undone or listed as unresolved, and not silently repeated.
   *
   * @returns whether the step was announced or failed, so that its code must not run now
   */
  #announce(start: NonNullable<Entry["start"]>): boolean {
    const { step } = start;
    const { undo, compensates, isRecovery = false, isIdempotent } = step.spec;
    const { attempts = 0, isInDoubt } = this.#replay.history.steps.get(step.name) ?? {};
    // A renamed step is announced too. After a crash and a rollback, older code would otherwise see no record, and would run the step again
    // under its old name and key. With the record, it pauses.
    const isRenamed = this.#replay.cursor.hasNewName(step.name);
    // A later attempt needs no announcement while the records already leave the step in doubt. It needs one if they say that the earlier
    // attempts had no effect, or a crash would leave a charge that no compensation undoes. A recovery and a step that is not idempotent
    // announce every attempt, because the next worker decides from that record whether they may run again.
    const isFirst =
      (isRenamed || (undo ?? compensates) !== undefined) && (attempts === 0 || isInDoubt === false);
    if (!isFirst && !isRecovery && isIdempotent !== false) return false;
    if (isRecovery && attempts >= RECOVERIES_MAX) {
      const error = wireError("lost_too_often", `its worker was lost ${attempts} times`);
      this.#record(step, step.record({ state: "failed", attempts, error }));
    } else this.#record(step, step.record({ state: "running", attempts: attempts + 1 }), start);
    return true;
  }

  #queue(step: Step, record: NewStepRecord): undefined {
    step.move("queue");
    this.#queued.set(step, record);
  }

  #record(step: Step, record: NewStepRecord, start = this.#permitted(step, record)): undefined {
    const { state, isIdempotent } = this.#replay.history.steps.get(step.name) ?? {};
    // A deployment may have declared the step idempotent after an attempt that was not. The server must plan by the declaration under which
    // that attempt ran, or it would order a recovery that repeats the effect.
    if (record.record && state === "running" && isIdempotent === false)
      record.record.isIdempotent = false;
    step.move("record");
    this.#queued.delete(step);
    this.#outbox.push(start === undefined ? { record, step } : { record, step, start });
  }

  /** The command that runs the step if the server grants the permits for which this record asks. */
  #permitted(step: Step, { limits }: NewStepRecord): Entry["start"] {
    const { work: code } = step.spec;
    if (limits === undefined || !("run" in code)) return undefined;
    const wasInDoubt = this.#replay.history.isInDoubt(step.name);
    return { kind: "run", step, code, wasInDoubt, hasPermits: true };
  }
}

/** How many records fit into one checkpoint. The first always does, however large it is. */
function batchSize(outbox: readonly Entry[]): number {
  let bytes = 0;
  const end = outbox.findIndex(({ record: { record, request } }, index) => {
    bytes += (request ?? record?.output)?.length ?? record?.error?.stack.length ?? 0;
    return index === CHECKPOINT_RECORDS_MAX || (index > 0 && bytes > CHECKPOINT_BYTES_MAX);
  });
  return end < 0 ? outbox.length : end;
}
