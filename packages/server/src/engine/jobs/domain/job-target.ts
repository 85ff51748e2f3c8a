/** Jobs that schedules and workflows start by themselves. */
import type { JOB_OPTIONS, RowsAt } from "@baton/sdk/internal";

import type { JobSpec } from "./job-spec.ts";

/** The job that each tick or step starts. Its input may be a template. */
export type JobTarget = Omit<JobSpec, Exclude<keyof typeof JOB_OPTIONS, keyof RowsAt<"schedule">>>;

const WORKFLOW_PREFIX = "workflow:";

/** The workflow of which each tick starts a run: a schedule names it as the task `workflow:<name>`. */
export function workflowOf({ task }: Pick<JobTarget, "task">): string | undefined {
  return task.startsWith(WORKFLOW_PREFIX) ? task.slice(WORKFLOW_PREFIX.length) : undefined;
}

/** What the runs of a workflow get besides their input. */
export interface RunOptions {
  /** Default: the latest when the tick fires. */
  readonly version?: number | undefined;
  /** A workflow definition for these runs alone, in place of the saved workflow of that name. Only the compatibility APIs set it. */
  readonly definition?: unknown;
  readonly correlationId?: string | undefined;
  /** The priority of the run's jobs, and their queues by task. */
  readonly jobDefaults?:
    | { readonly priority?: number; readonly queues?: Readonly<Record<string, string>> }
    | undefined;
  /** What the run's interpreter gets besides the input. */
  readonly given?: object | undefined;
}

/** The input of a run, to be checked. */
export interface RunInput {
  readonly workflow: string;
  /** The `inputSchema` of its program. Undefined: any input fits. */
  readonly schema: unknown;
  /** JSON text. */
  readonly input: string;
  /** The definition came with the run: a schema that cannot be used refuses it. That of a stored one checks nothing. */
  readonly isNew?: boolean | undefined;
}
