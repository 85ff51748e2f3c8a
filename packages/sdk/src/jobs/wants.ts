/** Which workers run a job, by their labels and slots. */
import type { Wants } from "../gen/baton/v1/job.ts";

/** Values of labels by name. `>=2.1` is a least version. */
export type WantedLabels = Readonly<Record<string, string>>;

export interface WorkerWants {
  /**
   * Only workers with these labels run the job, at most 8.
   *
   * @example { gpu: "true", version: ">=2.1" }
   */
  readonly requires?: WantedLabels | undefined;
  /** Workers with these labels get the job first, when they have a free slot. */
  readonly prefers?: WantedLabels | undefined;
  /**
   * Slots of its worker that the job takes while it runs, 1 to 10,000: more than one for a job that needs more memory or
   * processors than others. @default 1
   */
  readonly slots?: number | undefined;
}

export function toWireWants({ requires, prefers, slots }: WorkerWants): Wants | undefined {
  if (requires === undefined && prefers === undefined && slots === undefined) return undefined;
  return { requires: { ...requires }, prefers: { ...prefers }, slots: slots ?? 0 };
}

export function toWants(wants: Wants | undefined): WorkerWants {
  const { requires, prefers, slots } = wants ?? {};
  return {
    requires: someLabels(requires),
    prefers: someLabels(prefers),
    slots: slots || undefined,
  };
}

function someLabels(labels: WantedLabels = {}): WantedLabels | undefined {
  return Object.keys(labels).length === 0 ? undefined : labels;
}
