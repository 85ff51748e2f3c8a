/**
 * The open steps of a function, and the order in which their records are delivered.
 *
 * A step settles only through a committed record, live and in replay alike. Records are delivered one at a time, always the earliest one
 * that an open step has, and the function runs until it waits again before the next one. So concurrent branches interleave in every replay
 * as they did the first time. Otherwise a replay could pick another winner of a race, and run the steps of both outcomes.
 * The exception is a refused step, which never starts, and settles without a record.
 *
 * Besides workers, `testFunction` replays with this class, and so does `baton workflows check`, which
 * tries new code on the histories of live runs without starting a step.
 */
import type { StepRecord } from "../../gen/baton/v1/function.ts";
import { Cursor, type Changes } from "./cursor.ts";
import { isFinal, STOP, UNWIND } from "./fold-record.ts";
import type { History, RecordedStep } from "./history.ts";
import { Owners } from "./owners.ts";
import type { Step, StepSpec } from "./step.ts";

/** The markers that are delivered like results, and cancel the open steps. */
const STOPS: ReadonlySet<string> = new Set([STOP, UNWIND]);

export class Replay<Own extends Step = Step> {
  readonly history: History;
  readonly cursor: Cursor;
  readonly owners: Owners;
  /** Steps that the function has created, and whose results are not delivered. */
  readonly open = new Map<string, Own>();
  /** Open steps that may have to be started or cancelled. */
  readonly changed = new Set<Own>();
  /** Open steps that have no record, the oldest first. */
  readonly unrecorded = new Set<Own>();
  /** Recorded steps to which the code adds a compensation, or from which it drops one. */
  readonly changedUndos = new Set<string>();
  /** The number of the latest delivered record. Each new step copies it. */
  after = 0;
  /** The replay tick: how many records were delivered. */
  turn = 0;
  /** Why the code does not fit the history. */
  mismatch: string | undefined;
  /** The mismatch comes from an error that the code throws, so it is no sign of non-determinism. Only test doubles use this. */
  isMismatchSteady = false;
  /** For each pause reason that {@link offer} has made, its text and its step. The server builds the operator's command from them. */
  readonly offers = new Map<string, { readonly text: string; readonly step: string }>();
  /** The records that wait for delivery: stops, and the final records of open steps. The earliest is last. */
  readonly #ready: RecordedStep[] = [];

  constructor(history: History, changes: Changes) {
    this.history = history;
    this.cursor = new Cursor(history, changes);
    this.owners = new Owners(history, this.cursor);
    this.#notice(history.steps.keys());
  }

  /** Whether an earlier execution has already gone on from the latest delivered record. */
  get isReplaying(): boolean {
    return this.after <= this.history.reactedTo;
  }

  /** The next record to deliver. A stop waits until a step is open: the code learns of it only through a step that rejects. */
  get upcoming(): RecordedStep | undefined {
    const ready = this.#ready;
    // A safeguard for a queued stop that a reset has since discarded: delivering it would cancel a run that an operator has retried. A
    // worker does not meet that case, because it reads the whole history before it replays, and begins a new replay after a retry.
    while (ready.length > 0 && this.history.steps.get(ready.at(-1)?.name ?? "") !== ready.at(-1))
      ready.pop();
    return this.open.size === 0 ? undefined : ready.at(-1);
  }

  /** Appends committed records to the history, and updates the open steps that they belong to. */
  add(records: readonly StepRecord[]): void {
    const names = new Set<string>();
    for (const record of records) {
      if (record.state === "reset") names.delete(record.name);
      // A record for a step that has already ended changes nothing. If its result still waits for delivery, ending the step a second time
      // would make `Step.move` throw.
      else if (!isFinal(this.history.steps.get(record.name))) names.add(record.name);
      this.history.add(record);
    }
    this.#notice(names);
  }

  /** The name in the history of the next step with this name in the code. It skips numbers that belong to removed steps. */
  nameOf(given: string): string {
    for (; ; this.cursor.skip(given)) {
      const name = this.cursor.nameOf(given);
      if (!this.owners.isLeftBehind(name, this.after)) return name;
    }
  }

  /** Gives a step the name that it has from `nameOf`. @returns false if the run must pause instead */
  claim(step: Own): boolean {
    const objection = this.owners.claim(step);
    if (objection === undefined) this.cursor.reach(step.spec.name, step.name);
    else this.reject(objection);
    return objection === undefined;
  }

  /** Opens a step. If the history has its result, that is queued for delivery. */
  enter(step: Own): void {
    this.open.set(step.name, step);
    this.#match(step, this.history.steps.get(step.name));
  }

  /** Takes the upcoming record. @returns its step; undefined for a stop */
  take(): Own | undefined {
    const step = this.open.get(this.#ready.pop()?.name ?? "");
    if (step !== undefined) this.forget(step, "deliver");
    return step;
  }

  /** Settles an open step. @param event `drop` if it settles without a record */
  forget(step: Own, event: "deliver" | "drop"): void {
    step.move(event);
    this.open.delete(step.name);
    this.changed.delete(step);
    this.unrecorded.delete(step);
  }

  /** Abandons the open steps. */
  close(): void {
    for (const steps of [this.open, this.changed, this.unrecorded]) steps.clear();
    this.#ready.length = 0;
  }

  /** The reason of a pause that ends when an operator decides that this step has happened. */
  offer(text: string, step: string): string {
    const reason = `${text} baton runs retry RUN --happened ${JSON.stringify(step)}`;
    this.offers.set(reason, { text, step });
    return reason;
  }

  reject(mismatch: string, { isSteady = false } = {}): undefined {
    if (this.mismatch === undefined) this.isMismatchSteady = isSteady;
    this.mismatch ??= mismatch;
  }

  /**
   * Moves an open step to the state that its records show. A record of another kind or target is a mismatch: the code would otherwise get
   * the result of different work that has the same name.
   */
  #match(step: Own, recorded: RecordedStep | undefined): void {
    if (recorded === undefined) return void [this.unrecorded.add(step), this.changed.add(step)];
    this.unrecorded.delete(step);
    const was = natureOf(recorded);
    const is = natureOf(step.spec);
    if (was !== is)
      return this.reject(
        `Step ${step.name} is recorded as "${was}", but the code makes it "${is}".`,
      );
    if (recorded.isUndoable !== (step.spec.undo !== undefined)) this.changedUndos.add(step.name);
    // The attached signals and warnings went out with the step's record, so later records do not repeat them. But a `due` record carries no
    // signals. If they were dropped after it, a signal that the loser of a race has received would never go back to the buffer.
    if (recorded.state !== "due") step.attached = undefined;
    step.move(isFinal(recorded) ? "end" : recorded.state === "waiting" ? "wait" : "resume");
    if (isFinal(recorded)) this.#makeReady(recorded);
    else this.changed.add(step);
  }

  /** Queues a record for delivery, in the order of the numbers. */
  #makeReady(recorded: RecordedStep): void {
    let [low, high] = [0, this.#ready.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ready[middle] ?? recorded).number > recorded.number) low = middle + 1;
      else high = middle;
    }
    this.#ready.splice(low, 0, recorded);
  }

  /** Hands the steps that have new records to their open step, to the queue of deliveries, or to the cursor. */
  #notice(names: Iterable<string>): void {
    for (const name of names) {
      const recorded = this.history.steps.get(name);
      const step = this.open.get(name);
      if (step !== undefined) this.#match(step, recorded);
      else if (STOPS.has(name) && recorded !== undefined) this.#makeReady(recorded);
      else this.cursor.expect(name);
    }
  }
}

/** What must be equal in a step and its record. The target of `(failure)` only names a cause, so it may differ. */
function natureOf({ kind, target = "" }: Pick<StepSpec, "kind" | "target">): string {
  return kind === "failure" || target === "" ? kind : `${kind} ${target}`;
}
