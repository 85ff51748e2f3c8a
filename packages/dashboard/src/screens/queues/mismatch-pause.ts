/**
 * Whether Baton itself has paused a run, because the code does not fit the run's history. A resume does not help then: the same code
 * would pause the run again. The run continues by itself when a worker with code that fits connects.
 */
export function isMismatchPause({ by }: { readonly by: string | null }): boolean {
  return by === "baton";
}
