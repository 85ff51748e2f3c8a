/** How the records of a function's history become steps. Workers and servers must agree on it. */

/** Markers are the records that are no steps. See docs/protocol.md. */
export const INPUT = "(input)";
export const STOP = "(stop)";
export const SECOND_STOP = "(stop)~2";
export const UNWIND = "(unwind)";
export const HALT = "(halt)";
export const FAILURE = "(failure)";
/** Before the name of a step that has got its compensation from a later deployment. */
export const UNDOABLE = "(undoable) ";
/** Before the name of a step: its effect stays, although the function may not come back to it. */
export const ACCEPTED = "(accepted) ";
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
 * What a step's records say of its doubt. A statement that it had no effect holds until it runs again.
 *
 * @param reset the latest one of this step. If the discarded attempts may have had their effect, the step begins in doubt.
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
  // In place, because a replay knows its steps by their identity.
  if (steps.has(UNDOABLE + own)) Object.assign(steps.get(own) ?? {}, { isUndoable: true });
  return true;
}
