/** What executions publish, as jobs that event-worker.ts runs. */
import { EVENT_TASK } from "../../../engine/domain/new-job.ts";
import type { SystemJob, TaskEnd } from "./system-call.ts";

/** What the operator has set up. */
export interface Publishing {
  /** Otherwise workers poll for KAFKA_PUBLISH. */
  readonly hasKafka: boolean;
  readonly hasWorkflowListener: boolean;
  /** Statuses of tasks that have a listener. */
  readonly taskStatuses: ReadonlySet<string>;
}

export const NO_PUBLISHING: Publishing = {
  hasKafka: false,
  hasWorkflowListener: false,
  taskStatuses: new Set(),
};

export type WorkflowEvent =
  | "STARTED"
  | "RERAN"
  | "RETRIED"
  | "PAUSED"
  | "RESUMED"
  | "RESTARTED"
  | "COMPLETED"
  | "TERMINATED"
  | "FINALIZED";

/** The job of a KAFKA_PUBLISH, or the task's end if its input is not valid. The job's result is the task's output. */
export function kafkaCall(input: object): SystemJob | TaskEnd {
  return { task: EVENT_TASK, input: { kafkaPublish: input } };
}

/** @param execution as `GET /workflow/{id}` shows it at this moment, without tasks @returns undefined if no listener wants it */
export function workflowStatusJob(
  { hasWorkflowListener }: Publishing,
  event: WorkflowEvent,
  execution: object,
): SystemJob | undefined {
  return hasWorkflowListener
    ? { task: EVENT_TASK, input: { workflowStatus: { event, execution } } }
    : undefined;
}

/** @param task as `GET /tasks/{id}` shows it at this moment */
export function taskStatusJob(task: object): SystemJob {
  return { task: EVENT_TASK, input: { taskStatus: task } };
}
