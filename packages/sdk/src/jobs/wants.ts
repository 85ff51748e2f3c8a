/** Which workers run a job, by their labels and slots. */
import type { Wants } from "../gen/baton/v1/job.ts";
import type { JobOptions } from "../gen/options.ts";
import type { WantedLabels } from "./option.ts";

export interface WorkerWants extends Pick<JobOptions, keyof Wants> {}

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
