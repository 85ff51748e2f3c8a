/** Finds runs that wait for each other's dead jobs, each of which blocks an ordered key until its run goes on. */

/** A job of the run `runId`, or of a run below it, waits behind a dead job whose failure the run `holderId` has. */
export interface KeyWait {
  readonly runId: string;
  readonly holderId: string;
  /** The code has said that this failure keeps its key. */
  readonly isKept: boolean;
}

/** The waits whose jobs must pass so that no cycle is left, except cycles in which every key is kept. Each of them is in a cycle. */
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
