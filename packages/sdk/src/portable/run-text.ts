/** How runs are shown. The dashboard bundles this folder, so it imports nothing. */

/** The step that stands for the job of a durable function. It is the first of its run. */
export const FUNCTION_STEP = "(function)";

interface RunStatus {
  readonly state: string;
  readonly activity?: string | null | undefined;
}

/** What an unfinished run does matters more than that it is not over. */
export function activityText({ state, activity }: RunStatus): string {
  return activity === "active" ? state : (activity ?? state);
}
