/** How runs are shown. The dashboard bundles this folder, so it imports nothing. */

/** The step that stands for the job of a durable function. It is the first of its run. */
export const FUNCTION_STEP = "(function)";

interface RunStatus {
  readonly state: string;
  readonly activity?: string | null | undefined;
}

/** The status to show for a run. An unfinished run shows its activity, which says more than its state, unless it is simply active. */
export function activityText({ state, activity }: RunStatus): string {
  return activity === "active" ? state : (activity ?? state);
}
