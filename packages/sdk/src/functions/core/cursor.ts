/** The replay cursor, which tells how far a replay has come in its history: the names that it has given, the markers that it has set, and what it has not reached. */
import { isMarker, SHORT_KEYS } from "./fold-record.ts";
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
  readonly #counts = new Map<string, number>();
  readonly #reached = new Set<string>();
  /** Candidates for `missed`, in the order of their first records. */
  readonly #ahead = new Set<string>();
  /** Recorded patches for which the code has not asked. */
  readonly #unasked = new Set<string>();
  readonly #markers: Map<string, boolean>;
  readonly #unsent: Marker[] = [];

  /** @param original of a replay that is repeated */
  constructor(history: History, { renamed, removed }: Changes, original?: Cursor) {
    this.#history = history;
    this.#renamed = Object.entries(renamed);
    this.removed = removed;
    this.#markers = new Map(original === undefined ? [] : original.#markers);
  }

  /** Recorded steps that the function has not created. */
  get unused(): readonly RecordedStep[] {
    return [...this.#history.steps.values()].filter(
      ({ name, compensates }) => !this.#reached.has(name) && !isMarker(name) && compensates === "",
    );
  }

  /** Those of them that unchanged code would reach, the earliest first. */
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

  /** A patch whose recorded answer is not the path that code without it takes: the old one, or the new one if it is `removed`. */
  get ignoredPatch(): string | undefined {
    if (this.#unasked.size === 0) return undefined;
    for (const name of this.#unasked) {
      const patch = this.#history.steps.get(name);
      if (patch && this.#history.isCertain(patch) && this.marker(name) !== this.isRemoved(name))
        return name;
    }
    return undefined;
  }

  isRemoved(name: string): boolean {
    return this.marker(`(removed) ${name}`) ?? matchesAny(name, this.removed);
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

  /** Whether the history has one step under this new name, and another under its old one. */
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

  /** Tells of a step in the history. */
  expect(name: string): void {
    if (!this.#reached.has(name) && !isMarker(name)) this.#ahead.add(name);
    else if (name.startsWith(PATCH) && name !== SHORT_KEYS && !this.#markers.has(name))
      this.#unasked.add(name);
  }

  /** The recorded name of the next step that the code calls so; with -1, of the one before. */
  nameOf(given: string, offset = 0): string {
    const count = (this.#counts.get(given) ?? 0) + 1 + offset;
    const name = this.#isKnown(given) ? given : (this.#oldName(given) ?? given);
    return count === 1 ? name : `${name}~${count}`;
  }

  /** @param name from `nameOf` */
  reach(given: string, name: string): void {
    this.skip(given);
    this.#reached.add(name);
    this.#ahead.delete(name);
  }

  /** Leaves out the numbers of a name whose steps had ended before this record, as when a deployment has removed one of its uses. */
  skipBefore(given: string, after: number): void {
    while ((this.#history.steps.get(this.nameOf(given))?.number ?? Infinity) < after)
      this.skip(given);
  }

  /** Uses up the next number of a name. */
  skip(given: string): void {
    this.#counts.set(given, (this.#counts.get(given) ?? 0) + 1);
  }

  /** For a run that no other code has begun. Any other may have used an old name in a key, even without a record. */
  useNewNames(): void {
    for (const [, name] of this.#renamed) this.mark(`(renamed) ${name}`);
  }

  /** @param after the latest delivered record @param isPast the run is known to have gone on from here */
  isPatched(name: string, after: number, isPast = false): boolean {
    const wasHere = (): boolean =>
      isPast ||
      this.unused.some((step) => step.after >= after || this.#history.isKeptAhead(step)) ||
      [...this.#history.resets.values()].some((one) => one.isInDoubt && !this.hasReached(one.name));
    this.#unasked.delete(PATCH + name);
    return this.marker(PATCH + name) ?? this.mark(PATCH + name, !wasHere());
  }

  marker(name: string): boolean | undefined {
    const recorded = this.#history.steps.get(name);
    return recorded === undefined ? this.#markers.get(name) : String(recorded.output) !== "false";
  }

  /** @param output of its record */
  mark(name: string, value = true, output: unknown = value): boolean {
    if (this.marker(name) === undefined) this.#unsent.push([name, output]);
    this.#markers.set(name, value);
    return value;
  }

  /** Markers that must be committed before any further step starts. */
  takeMarkers(): readonly Marker[] {
    return this.#unsent.length === 0 ? NO_MARKERS : this.#unsent.splice(0);
  }

  /** A cancel records the step at which a run has paused. That must not keep `renamed` from mending the run after a retry. */
  #isKnown(name: string): boolean {
    const { steps, resets, discarded } = this.#history;
    const reset = resets.get(name);
    if (steps.has(name) || reset === undefined) return steps.has(name);
    const isUnused = reset.kind === "step" && reset.round === 0 && reset.isInDoubt !== true;
    return !isUnused || hasBegun(discarded.get(name));
  }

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
