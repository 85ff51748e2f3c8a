/** Finds runs that wait for each other's dead jobs, each of which blocks an ordered key until its run goes on. */

/** A job of the run `runId`, or of one of its descendants, waits behind a dead ticket whose holder is the run `holderId`. */
export interface KeyWait {
  readonly runId: string;
  readonly holderId: string;
  /** The failed step has `keyOnFailure: "keep"`, so no other run may pass it. */
  readonly isKept: boolean;
}

/**
 * Chooses the waits whose jobs may pass a dead job, so that no cycle is left. A cycle in which every key is kept stays. Passing breaks the
 * order, so a wait is chosen only if it is still part of a cycle after the earlier choices.
 */
export function waitsToPass<Wait extends KeyWait>(waits: readonly Wait[]): readonly Wait[] {
  const left = new Map(
    [...Map.groupBy(waits, ({ runId }) => runId)].map(([id, own]) => [id, new Set(own)]),
  );
  return waits.filter((wait) => {
    if (wait.isKept) return false;
    const reached = new Set([wait.holderId]);
    // The loop also visits what it adds.
    for (const id of reached) for (const next of left.get(id) ?? []) reached.add(next.holderId);
    return reached.has(wait.runId) && left.get(wait.runId)?.delete(wait) === true;
  });
}
