/**
 * How the records of a function's history become steps, and the names of the markers. The server imports this file too: if it folded
 * records differently, it would plan compensations and repairs for other steps than those that the worker sees.
 */

/** Markers are records that describe the run instead of a step. Their names begin with `(`. docs/protocol.md explains each. */
export const INPUT = "(input)";
export const STOP = "(stop)";
export const SECOND_STOP = "(stop)~2";
export const UNWIND = "(unwind)";
/** Only in stored runs of the older form, see adoption.ts. It has ended the steps that a lenient run started after its stop. */
export const HALT = "(halt)";
export const FAILURE = "(failure)";
/** The prefix of a marker that says that a later deployment has given the named step a compensation. */
export const UNDOABLE = "(undoable) ";
/** The prefix of a marker by which an operator accepts that the named step's effect stays, even if the code never reaches it again. */
export const ACCEPTED = "(accepted) ";
/**
 * The prefix of a marker that says that the run must pause when its code comes to the named step, because an operator must decide whether
 * the step's old effect will do. It has the form of a patch, because a worker that does not know it pauses the run, and shows this name.
 */
export const HELD = "(patch) (held: upgrade the SDK) ";

/**
 * All steps of the run whose names fit no header have short keys, see step-keys.ts. It has the form of a patch, because a worker
 * that does not know it pauses the run, and shows this name.
 */
export const SHORT_KEYS = "(patch) (short keys: upgrade the SDK)";

/** Whether an HTTP header that ends with this name arrives unchanged: it is printable ASCII, without a final space. */
export function fitsHeader(name: string): boolean {
  return /^[ -~]*[!-~]$/.test(name);
}

export function isMarker(name: string): boolean {
  return name.startsWith("(");
}

export function isFinal(step: { readonly state: string } | undefined): boolean {
  const state = step?.state;
  return (
    state === "succeeded" || state === "failed" || state === "cancelled" || state === "skipped"
  );
}

interface Head {
  readonly name: string;
  readonly state: string;
}

interface Doubted {
  readonly isInDoubt?: boolean | undefined;
}

/**
 * Whether a step's records, including this one, state that it is in doubt. Undefined if they say nothing, and `isInDoubt` then infers it. A
 * statement that the step had no effect holds only until it runs again, because the new attempt may have one.
 *
 * @param reset the step's latest reset. If the discarded attempts may have had their effect, the step begins in doubt.
 */
export function foldDoubt(
  record: Head & Doubted,
  before: Doubted | undefined,
  reset: Doubted | undefined,
): boolean | undefined {
  if (before === undefined && reset?.isInDoubt === true) return true;
  const isOutdated = record.state === "running" && before?.isInDoubt === false;
  return record.isInDoubt ?? (isOutdated ? undefined : before?.isInDoubt);
}

/**
 * Applies the next record. The first final record of a step counts, until a reset discards the step.
 *
 * @param merge makes the step from the record and from what it was before
 * @returns false if the record changes nothing
 */
export function foldRecord<Next extends Head, Folded extends Head>(
  { steps, resets }: { readonly steps: Map<string, Folded>; readonly resets: Map<string, Next> },
  record: Next,
  merge: (record: Next, before: Folded | undefined) => Folded,
): boolean {
  const { name, state } = record;
  const before = steps.get(name);
  if (state === "reset") {
    steps.delete(name);
    resets.set(name, record);
  } else if (isFinal(before)) return false;
  else steps.set(name, merge(record, before));
  const own = name.startsWith(UNDOABLE) ? name.slice(UNDOABLE.length) : name;
  // The step is changed in place, because `Replay.upcoming` drops a queued record whose object is no longer the one in the history.
  if (steps.has(UNDOABLE + own)) Object.assign(steps.get(own) ?? {}, { isUndoable: true });
  return true;
}
