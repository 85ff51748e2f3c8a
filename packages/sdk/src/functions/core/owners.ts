/**
 * A record and its key belong to one step. Steps of one name are matched by their count, which a deployment shifts when it removes or
 * renames only some of them. The steps that have followed a record show whose it is. Where they do not, the run pauses.
 */
import { baseOf, matchesAny, type Cursor } from "./cursor.ts";
import { isFinal, isMarker } from "./fold-record.ts";
import type { History, RecordedStep } from "./history.ts";
import { isAction, isPost, type Step } from "./step.ts";

/** A marker, before the name of a step that has begun under code which declares that name as gone. Its output is that code's `removed`. */
const REUSED = "(reused) ";

interface Links {
  readonly size: number;
  readonly byNumber: Map<number, RecordedStep>;
  readonly byAfter: Map<number, RecordedStep[]>;
}

export class Owners {
  /** Names, without their numbers, under which a step has taken a record that began earlier. The older form allows that. */
  readonly moved = new Set<string>();
  readonly #history: History;
  readonly #cursor: Cursor;
  /** Removed steps whose followers the code has reached without them. */
  readonly #passed = new Set<string>();
  /** By follower, the record that a step has taken on its evidence. */
  readonly #vouched = new Map<string, RecordedStep>();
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
    // It may only be late because of an added step, and must not repeat an effect then.
    if (isAction(recorded.kind) || holdsSignal(recorded) || this.#isMarked(name)) return false;
    return this.#isLate(recorded, after);
  }

  /** Call it before the cursor reaches the step. @returns why its name may be that of another step */
  claim(step: Step): string | undefined {
    const { name, after, spec } = step;
    const cursor = this.#cursor;
    if (cursor.hasReached(name) || cursor.hasBothNames(spec.name))
      return `The code has two steps for the record ${name}. Remove its entry from renamed.`;
    const vouched = this.#vouched.get(name);
    if (vouched !== undefined && after < vouched.number) return explainOwner(vouched.name);
    const recorded = this.#history.steps.get(name);
    if (recorded === undefined && step.cancellation !== undefined) return undefined;
    if (recorded !== undefined && cursor.removed.length > 0) this.#passCausesOf(recorded);
    if (matchesAny(name, cursor.removed))
      return this.#isMarked(name) || this.#takes(step, recorded) ? undefined : explainOwner(name);
    if (cursor.isOldName(spec.name)) return void (recorded ?? this.#unmarked.add(step));
    if (recorded !== undefined && !isPost(spec.kind) && this.#isLate(recorded, after)) {
      this.moved.add(baseOf(name));
      if (this.#wasDropped(recorded)) return explainOwner(name);
    }
    return this.#mayBeRolledBack(step, recorded)
      ? `The run has used the name ${baseOf(name)} under code that declares it as removed or renamed, so ${name} may be another step here. Deploy code with that declaration.`
      : undefined;
  }

  /** The step is about to start, or to be cancelled. @returns whether a marker must precede that */
  begin(step: Step): boolean {
    const cursor = this.#cursor;
    return this.#unmarked.delete(step) && cursor.mark(REUSED + step.name, true, cursor.removed);
  }

  /** For a step whose name is declared as removed. */
  #takes(step: Step, recorded: RecordedStep | undefined): boolean {
    const { name, spec } = step;
    if (recorded === undefined) {
      this.#unmarked.add(step);
      const earlier = this.#cursor.nameOf(spec.name, -1);
      // It may be the removed step itself, moved to a later place, and would repeat its effect.
      if (isAction(spec.kind) && this.#passed.has(earlier)) return false;
      return !this.#history.resets.has(name);
    }
    // The function does not wait for these, so they have no followers.
    if (spec.kind === "race") return true;
    if (isPost(spec.kind) && "request" in spec.work)
      return String(spec.work.request) === String(recorded.output);
    const witness = this.#witnessOf(recorded, this.#cursor.removed);
    if (witness !== undefined) return (this.#vouched.set(witness.name, recorded), true);
    // A signal that nothing has read is due to the next wait anyway. A deadline is not.
    this.#unmarked.add(step);
    const isUnread = holdsSignal(recorded) && !this.#links.byAfter.has(recorded.number);
    return isUnread && (isFinal(recorded) || (recorded.dueMs ?? spec.forMs) === undefined);
  }

  /** Code without the declaration has either outlived it, or is the older code, in which another step has this number. */
  #mayBeRolledBack({ name, after, spec }: Step, recorded: RecordedStep | undefined): boolean {
    const { steps } = this.#history;
    if (this.#isMarked(name)) {
      if (recorded === undefined || (spec.kind === "step" && !isFinal(recorded))) return true;
      const cause = after < recorded.after && this.#links.byNumber.get(recorded.after);
      return cause ? !this.#cursor.isRemoved(cause.name) : false;
    }
    if (recorded !== undefined || name === spec.name || isPost(spec.kind)) return false;
    const previous = steps.get(this.#cursor.nameOf(spec.name, -1));
    const marker = previous && steps.get(REUSED + previous.name);
    if (previous === undefined || marker === undefined || spec.kind === "race") return false;
    const removed: unknown = JSON.parse(String(marker.output));
    return !this.#witnessOf(previous, Array.isArray(removed) ? removed.map(String) : []);
  }

  /** Whether the older form has inferred its removal, and no step has followed it since. */
  #wasDropped({ name, number }: RecordedStep): boolean {
    const { rules, steps } = this.#history;
    if (rules === "durable" || !this.#cursor.isRemoved(name)) return false;
    const droppedAt = steps.get(`(removed) ${name}`)?.number ?? Infinity;
    return !this.#links.byAfter.get(number)?.some(({ firstNumber }) => firstNumber > droppedAt);
  }

  /** A remaining step that has followed this one, with no other of its name before or beside it. */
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

  #passCausesOf({ after }: RecordedStep): void {
    const { byNumber } = this.#links;
    for (let cause = byNumber.get(after); cause; cause = byNumber.get(cause.after)) {
      if (this.#cursor.hasReached(cause.name) || this.#passed.has(cause.name)) return;
      this.#passed.add(cause.name);
    }
  }

  #isLate(recorded: RecordedStep, after: number): boolean {
    return after > recorded.after && recorded.isAdded !== true && this.#history.isCertain(recorded);
  }

  #isMarked(name: string): boolean {
    return this.#history.steps.has(REUSED + name);
  }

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

function holdsSignal({ kind, state }: RecordedStep): boolean {
  return kind === "signal" && (state === "waiting" || state === "succeeded");
}

export function explainOwner(name: string): string {
  return (
    `A record of ${baseOf(name)} may be that of a removed step, and the code still has a step of that name. ` +
    'Roll back, or let older runs keep their path, in place of removed: if (!ctx.patched("change")) { the dropped step }'
  );
}
