/** Starts and cancels the open steps of a function: it decides which records to commit, and which code to run. It has no I/O or clock. */
import { StepRecord, type CheckpointAck, type NewStepRecord } from "../../gen/baton/v1/function.ts";
import { wireError } from "../../worker/job-error.ts";
import { isFinal, isMarker, SHORT_KEYS } from "./fold-record.ts";
import type { Replay } from "./replay.ts";
import { isShortKey } from "./step-keys.ts";
import { permitRelease, permitRequest } from "./step-permits.ts";
import { isOutgoing, isPost, type Step, type StepCode } from "./step.ts";

/** The server's limits. Further waits queue here. */
const WAITS_MAX = 1_000;
const CHECKPOINT_RECORDS_MAX = 1_000;
const CHECKPOINT_BYTES_MAX = 1024 * 1024;
/** A step in doubt may be what kills its workers, and must not hold up the other compensations. */
const RECOVERIES_MAX = 2;
const WORKER_LOST = wireError(
  "worker_lost",
  "its worker was lost while it ran, and it is not declared idempotent",
);
const NO_LONGER_IDEMPOTENT = wireError(
  "history_mismatch",
  "an earlier attempt is in doubt, and it is no longer declared idempotent",
);

/** What the function wants of a step. `hold`: nothing yet. `finish`: it ends if it has begun, and is cancelled otherwise. */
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
  readonly rules: string;
  readonly codeVersion: string | undefined;
  readonly supports: (feature: string) => boolean;
  readonly intentOf: (step: Step) => Intent;
  readonly keyOf: (step: Step) => string;
  /** See `StepKeys.begin`. */
  readonly beginKey?: (step: Step) => boolean;
}

interface Entry {
  readonly record: NewStepRecord;
  /** The step that waits for the answer. */
  readonly step?: Step;
  /** Runs if the server records the step as running. */
  readonly start?: Extract<StepCommand, { readonly kind: "run" }>;
}

export class Scheduler {
  /** Also steps that an operator has skipped, whose code has not ended. */
  readonly running = new Set<Step>();
  readonly #replay: Replay;
  readonly #rules: Scheduling;
  /** Records that make the server wait, until it has room for them. */
  readonly #queued = new Map<Step, NewStepRecord>();
  readonly #outbox: Entry[] = [];
  #sent: readonly Entry[] = [];

  constructor(replay: Replay, rules: Scheduling) {
    [this.#replay, this.#rules] = [replay, rules];
  }

  get hasRecords(): boolean {
    return this.#outbox.length > 0;
  }

  /** Whether no code runs or is about to, and no request waits for room. */
  get isIdle(): boolean {
    return this.running.size + this.#queued.size === 0 && !this.#sent.some(({ start }) => start);
  }

  /** Call it when no record is left to deliver, so that a replay starts nothing. */
  schedule(): readonly StepCommand[] {
    const { changed, history, owners } = this.#replay;
    if (this.#noteMarkers() || changed.size + this.#queued.size === 0) return [];
    const commands: StepCommand[] = [];
    for (const step of changed) {
      // The result of a step that is recording may be on its way.
      const intent = step.state === "recording" ? "hold" : this.#rules.intentOf(step);
      if (intent === "hold") continue;
      if (owners.begin(step)) this.#noteMarkers();
      if (this.#rules.beginKey?.(step) === true) this.#noteMarkers();
      const command = intent === "start" ? this.#start(step) : this.#stop(step, intent);
      if (command !== undefined) commands.push(command);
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
    // First the requests: the code may tell others of them, as by sending the link of an approval.
    return this.#begin(this.hasRecords ? left.filter(({ kind }) => kind === "abort") : left);
  }

  /** An attempt has ended. @param record absent: it was aborted, and counts for nothing */
  attempted(step: Step, record: NewStepRecord | undefined): void {
    this.running.delete(step);
    if (step.state !== "running") return;
    if (record === undefined || step.cancellation !== undefined) this.#replay.changed.add(step);
    if (record === undefined) step.move("abandon");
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
    const { rules, codeVersion: version } = this.#rules;
    const count = batchSize(this.#outbox);
    const notes = rules === "durable" ? this.#overtaken(this.#outbox.slice(0, count)) : [];
    const own = notes.length + count > CHECKPOINT_RECORDS_MAX ? [] : this.#outbox.splice(0, count);
    this.#sent = [...notes.slice(0, CHECKPOINT_RECORDS_MAX), ...own];
    return this.#sent.map(({ record: sent, step }) => {
      const { record } = sent;
      step?.move("send");
      if (record && version && history.codeVersion !== version) record.codeVersion = version;
      // Markers can precede the input, which a run that has rules no longer validates.
      if (record && history.rules !== rules && (step ?? !isMarker(record.name)))
        record.rules = rules;
      return sent;
    });
  }

  /** Takes one page of the answer. @param mayStart the worker still has its lease */
  acknowledged(ack: CheckpointAck, mayStart: boolean): readonly StepCommand[] {
    const { history } = this.#replay;
    this.#replay.add(ack.records);
    history.revision = ack.revision;
    if (ack.hasMore) return [];
    const commands: StepCommand[] = [];
    for (const step of this.running)
      if (history.steps.get(step.name)?.state === "skipped")
        commands.push({ kind: "abort", step, reason: "The step was skipped." });
    // Even if a stop has come meanwhile: a step that is recorded as running and does not run would be in doubt.
    for (const { start } of mayStart ? this.#sent : []) {
      const { state, attempts = 0 } = history.steps.get(start?.step.name ?? "") ?? {};
      if (start?.step.state === "ready" && state === "running") commands.push(start);
      else if (start?.hasPermits === true && state === "skipped")
        this.note(permitRelease(start.step, attempts));
    }
    this.#sent = [];
    return this.#begin(commands);
  }

  /** @returns whether there were any */
  #noteMarkers(): boolean {
    const { cursor, after } = this.#replay;
    const markers = cursor.takeMarkers();
    for (const [name, value] of markers) {
      const output = Buffer.from(JSON.stringify(value));
      const record = StepRecord.fromPartial({
        name,
        // The marker of short keys applies to the whole run. It follows no record, so that a repair which discards earlier records keeps it.
        after: name === SHORT_KEYS ? 0 : after,
        kind: "step",
        state: "succeeded",
        output,
      });
      this.#outbox.push({ record: { record, fillsSecrets: false, returned: [] } });
    }
    return markers.length > 0;
  }

  /** Steps without a record that a later one would pass. Recording them first lets a replay tell them from steps that new code has added. */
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

  #begin(commands: readonly StepCommand[]): readonly StepCommand[] {
    for (const { kind, step } of commands) {
      if (kind === "abort") continue;
      step.move("run");
      this.running.add(step);
      if (step.cancellation === undefined) this.#replay.changed.delete(step);
    }
    return commands;
  }

  #stop(step: Step, intent: "finish" | "cancel"): StepCommand | undefined {
    if (step.state === "running") return intent === "cancel" ? { kind: "abort", step } : undefined;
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
    // If a deployment has removed its limits, it still gives up its place in their lines.
    const limits = work.limits ?? (waitsFor === undefined ? undefined : "[]");
    const wasInDoubt = history.isInDoubt(step.name);
    if (limits === undefined)
      return { kind: "run", step, code: work, wasInDoubt, hasPermits: false };
    const record = permitRequest(step, limits, history, {
      isSupported: this.#rules.supports("step-limits"),
      lossesMax: isRecovery === true ? RECOVERIES_MAX : undefined,
    });
    // A step that is due has just left room among the waits, and must not lose that to a later one.
    const isDue = state === "due" && (attempts > 0 || waitsFor !== undefined);
    return isDue ? this.#record(step, record) : this.#queue(step, record);
  }

  /** A key protects only if the code of both attempts passes it on. */
  #whyNotAgain({ name, spec: { isIdempotent } }: Step): StepRecord["error"] {
    const { history } = this.#replay;
    const { state, isIdempotent: was } = history.steps.get(name) ?? {};
    if (state === "running" && (was === false || isIdempotent === false)) return WORKER_LOST;
    const isTakenBack = was === true && isIdempotent === false;
    return isTakenBack && history.isInDoubt(name) ? NO_LONGER_IDEMPOTENT : undefined;
  }

  #request(step: Step, work: Partial<NewStepRecord>): undefined {
    const { kind } = step.spec;
    if ((isPost(kind) || isOutgoing(kind)) && !this.#rules.supports("messages"))
      return this.#replay.reject(
        "The function uses messages, which its server does not support. Upgrade the server.",
      );
    if (isPost(kind) || kind === "race" || kind === "step" || kind === "failure")
      return this.#record(step, step.record({ state: "succeeded", output: work.request }));
    const idempotencyKey =
      kind === "task" || isOutgoing(kind) ? this.#rules.keyOf(step) : undefined;
    const fields = { state: "waiting", ...(isShortKey(idempotencyKey) && { hasShortKey: true }) };
    return this.#queue(step, step.record(fields, { ...work, idempotencyKey }));
  }

  /** Records the start of a step whose effect must be accounted for, whatever happens to this worker. @returns whether it does */
  #announce(start: NonNullable<Entry["start"]>): boolean {
    const { step } = start;
    const { undo, compensates, isRecovery = false, isIdempotent } = step.spec;
    const { attempts = 0, isInDoubt } = this.#replay.history.steps.get(step.name) ?? {};
    // Without its record, older code would repeat it in place of pausing.
    const isRenamed = this.#replay.cursor.hasNewName(step.name);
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
    // The server must plan by the declaration under which the attempt ran.
    if (record.record && state === "running" && isIdempotent === false)
      record.record.isIdempotent = false;
    step.move("record");
    this.#queued.delete(step);
    this.#outbox.push(start === undefined ? { record, step } : { record, step, start });
  }

  /** What follows if the server grants the permits for which a record asks. */
  #permitted(step: Step, { limits }: NewStepRecord): Entry["start"] {
    const { work: code } = step.spec;
    if (limits === undefined || !("run" in code)) return undefined;
    const wasInDoubt = this.#replay.history.isInDoubt(step.name);
    return { kind: "run", step, code, wasInDoubt, hasPermits: true };
  }
}

function batchSize(outbox: readonly Entry[]): number {
  let bytes = 0;
  const end = outbox.findIndex(({ record: { record, request } }, index) => {
    bytes += (request ?? record?.output)?.length ?? record?.error?.stack.length ?? 0;
    return index === CHECKPOINT_RECORDS_MAX || (index > 0 && bytes > CHECKPOINT_BYTES_MAX);
  });
  return end < 0 ? outbox.length : end;
}
