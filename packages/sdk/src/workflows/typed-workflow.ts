/** What `workflow()` returns. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import type { Declared } from "../app-events/declarations.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import type { Task } from "../jobs/task.ts";
import type { WorkflowSchedule } from "../schedules/schedule-options.ts";
import type { WorkflowDefinition } from "./workflow-definition.ts";
import type { FunctionCheck, Run } from "./workflow-views.ts";

/** Marks workflows, so that they are known even across two copies of this package. */
export const WORKFLOW: unique symbol = Symbol.for("@baton/sdk workflow");

/**
 * A workflow that `workflow()` has made: a definition that knows the types of its input and its output.
 *
 * @typeParam Input  what runs are started with
 * @typeParam Output what they give
 */
export interface Workflow<in Input = never, out Output = unknown> extends WorkflowDefinition {
  /**
   * Adds a schedule, which the server is told of when a worker with this workflow connects. Returns the workflow.
   *
   * @example report.schedule({ cron: "30 0 * * *", timeZone: "Europe/Berlin", input: { day: "${tick.localDate}" } })
   * @throws BatonError invalid_argument: an unknown option, or two schedules with one name
   */
  schedule(schedule: WorkflowSchedule<Input>): Workflow<Input, Output>;
  readonly [WORKFLOW]: {
    readonly schema: StandardSchemaV1 | undefined;
    /** Of a graph with a validator: the paths in the input that it reads without a task that has the same validator. */
    readonly inputReads?: readonly (readonly string[])[] | undefined;
    /** Absent in a workflow that an older copy of this package made. */
    readonly schedules?: readonly WorkflowSchedule[];
    readonly declared?: Declared | undefined;
    /** Of a durable function: the task that runs it, and a replay that runs no step. */
    readonly function?:
      | {
          readonly task: Task;
          readonly removed?: readonly string[];
          readonly check: (run: Run, records: readonly StepRecord[]) => Promise<FunctionCheck>;
        }
      | undefined;
    /** For the compiler only. */
    readonly takes?: (input: Input) => void;
    readonly gives?: Output;
  };
}
