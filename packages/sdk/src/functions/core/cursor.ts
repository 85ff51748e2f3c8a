/**
 * The replay cursor tracks how far one replay has come: which name each new step has in the history, which markers the replay has set, and
 * which recorded steps the code has not reached.
 *
 * A step's name selects its record and is part of its idempotency key. So a step that got another name in a later replay would run again
 * under a new key. For that reason, a run that began before a rename keeps the old names.
 *
 * In this file, `given` is the name that the code passes to `ctx`, and `name` is the name in the history, such as `poll~2`.
 */
import { HELD, isMarker, SHORT_KEYS } from "./fold-record.ts";
import { hasBegun, type History, type RecordedStep } from "./history.ts";

/** What a function declares about its earlier versions. A name that ends with `*` is a prefix. */
export interface Changes {
  /** New names by old names. */
  readonly renamed: Readonly<Record<string, string>>;
  readonly removed: readonly string[];
}

export type Marker = readonly [name: string, value: unknown];

export const PATCH = "(patch) ";
const NO_MARKERS: readonly Marker[] = [];

export class Cursor {
  readonly removed: readonly string[];
  readonly #history: History;
  readonly #renamed: readonly (readonly [string, string])[];
  /** How often the code has used each given name. */
  readonly #counts = new Map<string, number>();
  readonly #reached = new Set<string>();
  /** The recorded steps that the code has not reached, in the order of their first records. They are the candidates for `missed`. */
  readonly #ahead = new Set<string>();
  /** Recorded patches for which the code has not asked. */
  readonly #unasked = new Set<string>();
  /** The markers that this replay has set, whether or not they are committed. */
  readonly #markers = new Map<string, boolean>();
  readonly #unsent: Marker[] = [];

  constructor(history: History, { renamed, removed }: Changes) {
    this.#history = history;
    this.#renamed = Object.entries(renamed);
    this.removed = removed;
  }

  /** Recorded steps that the function has not created. */
  get unused(): readonly RecordedStep[] {
    return [...this.#history.steps.values()].filter(
      ({ name, compensates }) => !this.#reached.has(name) && !isMarker(name) && compensates === "",
    );
  }

  /**
   * The missed steps, the earliest first: recorded steps that the code has not created, although unchanged code would. Compensations, steps
   * that are declared as `removed`, and steps that a repair has made uncertain do not count.
   */
  *missed(): Generator<RecordedStep, undefined> {
    for (const name of this.#ahead) {
      const step = this.#history.steps.get(name);
      if (step?.compensates === "" && !this.isRemoved(name) && this.#history.isCertain(step))
        yield step;
      else this.#ahead.delete(name);
    }
  }

  get firstMissed(): RecordedStep | undefined {
    return this.#ahead.size > 0 ? this.missed().next().value : undefined;
  }

  /**
   * A recorded patch that the code has not asked for, although the run has taken the other path than this code. Code without the
   * `ctx.patched` call takes the old path, or the new path if it lists the patch in `removed`.
   *
   * If a step of the run's path is recorded, such code misses it, and pauses anyway. Only this check covers the time before that record: a
   * lost worker may have run the step, and the other path would repeat its effect under another key.
   */
  get ignoredPatch(): string | undefined {
    if (this.#unasked.size === 0) return undefined;
    for (const name of this.#unasked) {
      const patch = this.#history.steps.get(name);
      if (patch && this.#history.isCertain(patch) && this.marker(name) !== this.isRemoved(name))
        return name;
    }
    return undefined;
  }

  /** Whether the code declares that the run goes on without this step. */
  isRemoved(name: string): boolean {
    return matchesAny(name, this.removed);
  }

  /** Whether the code before a rename knows this step under another name, and so under another key. */
  hasNewName(name: string): boolean {
    return this.#renamed.some(([, now]) => restOf(baseOf(name), now) !== undefined);
  }

  /** Whether the code before a rename has given this name to another step. */
  isOldName(given: string): boolean {
    return (
      this.#renamed.some(([old]) => restOf(given, old) !== undefined) && !this.hasNewName(given)
    );
  }

  /**
   * Whether the history has one step under this new name, and another under its old name. Either record could then belong to the code's
   * step, and the wrong choice would give it the key or result of another step.
   */
  hasBothNames(given: string): boolean {
    const { steps, resets } = this.#history;
    const old = this.#oldName(given);
    if (old === undefined || old === given || this.hasReached(old) || this.isRemoved(old))
      return false;
    return this.#isKnown(given) && (steps.has(old) || resets.get(old)?.isInDoubt === true);
  }

  hasReached(name: string): boolean {
    return this.#reached.has(name);
  }

  /** Notes a recorded step or patch, which the code is expected to reach. */
  expect(name: string): void {
    if (!this.#reached.has(name) && !isMarker(name)) this.#ahead.add(name);
    // `SHORT_KEYS` and `HELD` only have the form of patches. No code asks for them.
    else if (name === SHORT_KEYS || name.startsWith(HELD)) return;
    else if (name.startsWith(PATCH) && !this.#markers.has(name)) this.#unasked.add(name);
  }

  /**
   * The name in the history of the next step with this given name. A renamed step gets its old name, unless the history has the new one, or
   * the run has the marker `(renamed)`.
   *
   * @param offset -1 asks for the previous step with this given name
   */
  nameOf(given: string, offset = 0): string {
    const count = (this.#counts.get(given) ?? 0) + 1 + offset;
    const name = this.#isKnown(given) ? given : (this.#oldName(given) ?? given);
    return count === 1 ? name : `${name}~${count}`;
  }

  /** Notes that the code has created a step. @param name from `nameOf` */
  reach(given: string, name: string): void {
    this.skip(given);
    this.#reached.add(name);
    this.#ahead.delete(name);
  }

  /** Uses up the next number of a name. */
  skip(given: string): void {
    this.#counts.set(given, (this.#counts.get(given) ?? 0) + 1);
  }

  /**
   * Lets the run use the new names of `renamed`. Call it only for a run that no other code has begun. In any other run, a lost worker may
   * have run a step under its old name without leaving a record, and the new name would repeat that effect under a new key.
   */
  useNewNames(): void {
    for (const [, name] of this.#renamed) this.mark(`(renamed) ${name}`);
  }

  /**
   * The answer of `ctx.patched`. The first answer is stored as a marker, so every replay takes the same path. It is false if older code may
   * have passed this point: a recorded step lies ahead, or a repair has left an effect that the code has not reached.
   * With true, such a run would take the new path and miss the steps of the old one. It would pause, and the marker would keep it there.
   *
   * @param after the number of the latest delivered record
   */
  isPatched(name: string, after: number): boolean {
    const wasHere = (): boolean =>
      this.firstMissed !== undefined ||
      this.unused.some((step) => step.after >= after || this.#history.isKeptAhead(step)) ||
      [...this.#history.resets.values()].some((one) => one.isInDoubt && !this.hasReached(one.name));
    this.#unasked.delete(PATCH + name);
    return this.marker(PATCH + name) ?? this.mark(PATCH + name, !wasHere());
  }

  /** The value of a marker, committed or not. Undefined if it is not set. */
  marker(name: string): boolean | undefined {
    const recorded = this.#history.steps.get(name);
    return recorded === undefined ? this.#markers.get(name) : String(recorded.output) !== "false";
  }

  /** Sets a marker, and queues its record unless it was set before. @param output the output of that record */
  mark(name: string, value = true, output: unknown = value): boolean {
    if (this.marker(name) === undefined) this.#unsent.push([name, output]);
    this.#markers.set(name, value);
    return value;
  }

  /** Markers that must be committed before any further step starts. */
  takeMarkers(): readonly Marker[] {
    return this.#unsent.length === 0 ? NO_MARKERS : this.#unsent.splice(0);
  }

  /**
   * Whether the run has used this name, so that the step must keep it in spite of `renamed`.
   *
   * There is one exception. Suppose that a deployment renames a step without declaring it, the run pauses, and an operator cancels it. The
   * cancel records the step under its new name, although it never began. After a retry, that reset must not count as a use: `renamed` could
   * then no longer lead the step back to its old record and key.
   */
  #isKnown(name: string): boolean {
    const { steps, resets, discarded } = this.#history;
    const reset = resets.get(name);
    if (steps.has(name) || reset === undefined) return steps.has(name);
    const isUnused = reset.kind === "step" && reset.round === 0 && reset.isInDoubt !== true;
    return !isUnused || hasBegun(discarded.get(name));
  }

  /** The name that this step had before a rename. Undefined if it has none, or if the run uses the new names. */
  #oldName(given: string): string | undefined {
    for (const [old, name] of this.#renamed) {
      const rest = restOf(given, name);
      if (rest === undefined || this.marker(`(renamed) ${name}`) === true) continue;
      return old.replace(/\*$/, () => rest);
    }
    return undefined;
  }
}

/** A name without the number of its repetition. */
export function baseOf(name: string): string {
  return name.replace(/~\d+$/, "");
}

export function matchesAny(name: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) => restOf(baseOf(name), pattern) !== undefined);
}

/** What follows the pattern in a name that matches it. */
function restOf(name: string, pattern: string): string | undefined {
  if (!pattern.endsWith("*")) return name === pattern ? "" : undefined;
  return name.startsWith(pattern.slice(0, -1)) ? name.slice(pattern.length - 1) : undefined;
}
