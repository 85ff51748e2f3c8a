/**
 * Makes sure that a record and its idempotency key stay with the step that made them.
 *
 * Steps of one name are matched by their count: `pay`, `pay~2`. Suppose that a deployment removes the first of two `pay` steps, and
 * declares `removed: ["pay"]`. The remaining step is now counted first. With the first record, it would return another payment's result and
 * never pay. After a rollback, the reverse shift can make it pay twice.
 *
 * The evidence is in the followers of a record: the steps that the code created when that record was delivered (their `after` is its
 * number). Where the followers do not show which step owns a record, the run pauses.
 *
 * This matters where code declares `removed` or `renamed`, and where earlier code of the run has done so.
 */
import { baseOf, matchesAny, type Cursor } from "./cursor.ts";
import { isFinal, isMarker } from "./fold-record.ts";
import type { History, RecordedStep } from "./history.ts";
import { isAction, isPost, type Step } from "./step.ts";

/**
 * The prefix of a marker for a step that has begun under code which declares its name as removed, or as an old name. The marker shows that
 * the record belongs to the remaining step. Its output is that code's `removed`.
 */
const REUSED = "(reused) ";

/** The recorded steps by the number of their last record, and by the record that they follow. */
interface Links {
  readonly size: number;
  readonly byNumber: Map<number, RecordedStep>;
  readonly byAfter: Map<number, RecordedStep[]>;
}

export class Owners {
  readonly #history: History;
  readonly #cursor: Cursor;
  /** The recorded steps that the code has bypassed: it has reached their followers without creating them. */
  readonly #passed = new Set<string>();
  /** For each witness (see `#witnessOf`), the record that a step was given because this witness follows it. */
  readonly #vouched = new Map<string, RecordedStep>();
  /** The steps that need the marker `(reused)` before they start. */
  readonly #unmarked = new Set<Step>();
  #cached: Links | undefined;

  constructor(history: History, cursor: Cursor) {
    [this.#history, this.#cursor] = [history, cursor];
  }

  /** Whether this record is that of a removed step, so that a step which is created now takes the next number. */
  isLeftBehind(name: string, after: number): boolean {
    const recorded = matchesAny(name, this.#cursor.removed) && this.#history.steps.get(name);
    if (!recorded) return false;
    if (this.#passed.has(name)) return true;
    // A step that is created later than its record was is usually another step. But it may be the same one, behind an added step. With the
    // next number, it would repeat its effect or lose its signal, so these records are not skipped. Nor is one with `(reused)`.
    if (isAction(recorded.kind) || hasOrAwaitsSignal(recorded) || this.#isMarked(name))
      return false;
    return this.#isLate(recorded, after);
  }

  /**
   * Checks that a new step may have its name. Call it before the cursor reaches the step.
   *
   * @returns why the run must pause, if the name may be that of another step
   */
  claim(step: Step): string | undefined {
    const { name, after, spec } = step;
    const cursor = this.#cursor;
    if (cursor.hasReached(name) || cursor.hasBothNames(spec.name))
      return `The code has two steps for the record ${name}. Remove its entry from renamed.`;
    const vouched = this.#vouched.get(name);
    // An earlier step was given a record because this step followed that record. But the code creates this step before the record is
    // delivered, so the evidence was wrong. No step is missed in that case, so without this pause the remaining `pay` could return the
    // result of the removed one, and never pay.
    if (vouched !== undefined && after < vouched.number) return explainOwner(vouched.name);
    const recorded = this.#history.steps.get(name);
    // This step is refused, so it uses no record and no key.
    if (recorded === undefined && step.cancellation !== undefined) return undefined;
    if (recorded !== undefined && cursor.removed.length > 0) this.#passCausesOf(recorded);
    if (matchesAny(name, cursor.removed))
      return this.#isMarked(name) || this.#takes(step, recorded) ? undefined : explainOwner(name);
    // The code has renamed one step of this name and kept another. The marker lets the code of a rollback see that the count has shifted.
    if (cursor.isOldName(spec.name)) return void (recorded ?? this.#unmarked.add(step));
    return this.#mayBeRolledBack(step, recorded)
      ? `The run has used the name ${baseOf(name)} under code that declares it as removed or renamed, so ${name} may be another step here. Deploy code with that declaration.`
      : undefined;
  }

  /** The step is about to start, or to be cancelled. @returns whether a marker must precede that */
  begin(step: Step): boolean {
    const cursor = this.#cursor;
    return this.#unmarked.delete(step) && cursor.mark(REUSED + step.name, true, cursor.removed);
  }

  /** Whether a step may have this name, although the code declares the name as removed. */
  #takes(step: Step, recorded: RecordedStep | undefined): boolean {
    const { name, spec } = step;
    if (recorded === undefined) {
      this.#unmarked.add(step);
      const earlier = this.#cursor.nameOf(spec.name, -1);
      // The code has bypassed the previous record of this name. This may be that same step, moved down, and it would repeat its effect.
      if (isAction(spec.kind) && this.#passed.has(earlier)) return false;
      // A discarded step of this name may be the removed one, and this step would inherit its key.
      return !this.#history.resets.has(name);
    }
    // The function does not wait for the records of races, replies and published values, so they have no followers that could be evidence.
    if (spec.kind === "race") return true;
    if (isPost(spec.kind) && "request" in spec.work)
      return String(spec.work.request) === String(recorded.output);
    const witness = this.#witnessOf(recorded, this.#cursor.removed);
    if (witness !== undefined) return (this.#vouched.set(witness.name, recorded), true);
    // Without a witness, only a wait for a signal may take the record: a signal that no step has followed would go to the next wait anyway.
    // That does not hold for an open wait with a timeout, because the deadline may be that of the removed step.
    this.#unmarked.add(step);
    const isUnread = hasOrAwaitsSignal(recorded) && !this.#links.byAfter.has(recorded.number);
    return isUnread && (isFinal(recorded) || (recorded.dueMs ?? spec.forMs) === undefined);
  }

  /**
   * Whether a step of code without the declaration may collide with a step that has the marker `(reused)`.
   *
   * Such code is either newer, and has dropped a declaration that it no longer needs, or it is the older code after a rollback. In the
   * older code, the marked number belongs to the removed step, and the remaining step would run again under the next number.
   */
  #mayBeRolledBack({ name, after, spec }: Step, recorded: RecordedStep | undefined): boolean {
    const { steps } = this.#history;
    if (this.#isMarked(name)) {
      // This step would run its code under the key of the marked step, so a provider could answer it with the result of the other payment.
      if (recorded === undefined || (spec.kind === "step" && !isFinal(recorded))) return true;
      // The marked step followed the step `cause`, but the code creates this one before `cause` has ended, so it may be the removed step.
      // If the code awaits it before it creates `cause`, then `cause` is missed, and the run pauses anyway. Only this check catches older
      // code that starts the removed `pay` beside `cause`. That `pay` would get the result of the other payment, and the code could send a
      // receipt for a payment that was never made. The check below comes too late for that, because it acts only at `pay~2`.
      // Newer code that declares `cause` as removed rightly creates the marked step earlier, and does not pause.
      const cause = after < recorded.after && this.#links.byNumber.get(recorded.after);
      return cause ? !this.#cursor.isRemoved(cause.name) : false;
    }
    // What is left to check is a new, numbered step directly after a marked one. Suppose that the older code has two `pay` steps in a row.
    // The first has taken the marked record, and `pay~2` would make that same payment again under a new key. So the run pauses, unless a
    // witness shows that the run has gone on from the marked record to other steps.
    if (recorded !== undefined || name === spec.name || isPost(spec.kind)) return false;
    const previous = steps.get(this.#cursor.nameOf(spec.name, -1));
    const marker = previous && steps.get(REUSED + previous.name);
    if (previous === undefined || marker === undefined || spec.kind === "race") return false;
    const removed: unknown = JSON.parse(String(marker.output));
    return !this.#witnessOf(previous, Array.isArray(removed) ? removed.map(String) : []);
  }

  /**
   * A witness that a record belongs to the remaining step of its name: a follower that the code still has, directly or behind removed
   * steps. If another unmarked step of the same name is among those followers, the record may be that of either, and there is no witness.
   */
  #witnessOf(recorded: RecordedStep, removed: readonly string[]): RecordedStep | undefined {
    const causes = new Set([recorded]);
    let witness: RecordedStep | undefined;
    for (const { number } of causes)
      for (const next of this.#links.byAfter.get(number) ?? []) {
        if (this.#isMarked(next.name)) witness ??= next;
        else if (baseOf(next.name) === baseOf(recorded.name)) return undefined;
        else if (matchesAny(next.name, removed)) causes.add(next);
        else witness ??= next;
      }
    return witness;
  }

  /** The code has reached this record. Notes the steps that once led to it, and that the code has not created, as bypassed. */
  #passCausesOf({ after }: RecordedStep): void {
    const { byNumber } = this.#links;
    for (let cause = byNumber.get(after); cause; cause = byNumber.get(cause.after)) {
      if (this.#cursor.hasReached(cause.name) || this.#passed.has(cause.name)) return;
      this.#passed.add(cause.name);
    }
  }

  /** Whether the code creates a step after a later delivery than the one that created this record. */
  #isLate(recorded: RecordedStep, after: number): boolean {
    return after > recorded.after && this.#history.isCertain(recorded);
  }

  #isMarked(name: string): boolean {
    return this.#history.steps.has(REUSED + name);
  }

  /** An index of the history. It is built again when the number of steps has changed. */
  get #links(): Links {
    const { steps } = this.#history;
    if (this.#cached?.size === steps.size) return this.#cached;
    const links: Links = { size: steps.size, byNumber: new Map(), byAfter: new Map() };
    for (const step of steps.values()) {
      if (isMarker(step.name) || step.compensates !== "") continue;
      links.byNumber.set(step.number, step);
      const beside = links.byAfter.get(step.after);
      if (beside === undefined) links.byAfter.set(step.after, [step]);
      else beside.push(step);
    }
    return (this.#cached = links);
  }
}

function hasOrAwaitsSignal({ kind, state }: RecordedStep): boolean {
  return kind === "signal" && (state === "waiting" || state === "succeeded");
}

function explainOwner(name: string): string {
  return (
    `A record of ${baseOf(name)} may be that of a removed step, and the code still has a step of that name. ` +
    'Go back to the code that ran it, or let older runs keep their path, in place of removed: if (!ctx.patched("change")) { the dropped step }'
  );
}
