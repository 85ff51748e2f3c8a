/** What `workflow()` returns. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import type { Declared } from "../app-events/declarations.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import type { Task } from "../jobs/task.ts";
import type { WorkflowSchedule } from "../schedules/schedule-options.ts";
import type { WorkflowDefinition } from "./workflow-definition.ts";
import type { FunctionCheck, Run } from "./workflow-views.ts";

/** Marks workflows, so that another copy of this package recognises them too. */
export const WORKFLOW: unique symbol = Symbol.for("@baton/sdk workflow");

/**
 * A workflow that `workflow()` has made: a definition that knows the types of its input and its output.
 *
 * @typeParam Input  what runs are started with
 * @typeParam Output what runs return
 */
export interface Workflow<in Input = never, out Output = unknown> extends WorkflowDefinition {
  /**
   * Adds a schedule, and returns the workflow. A worker with this workflow registers the schedule when it connects.
   *
   * @example report.schedule({ cron: "30 0 * * *", timeZone: "Europe/Berlin", input: { day: "${tick.localDate}" } })
   * @throws BatonError invalid_argument: an unknown option, or two schedules with one name
   */
  schedule(schedule: WorkflowSchedule<Input>): Workflow<Input, Output>;
  readonly [WORKFLOW]: {
    readonly schema: StandardSchemaV1 | undefined;
    /** Set for a graph with a validator: the input paths that it reads, other than through a task with the same validator. */
    readonly inputReads?: readonly (readonly string[])[] | undefined;
    /** Absent in a workflow that an older copy of this package made. */
    readonly schedules?: readonly WorkflowSchedule[];
    readonly declared?: Declared | undefined;
    /** Set for a durable function: the task that runs it, and `check`, which replays a run without executing any step. */
    readonly function?:
      | {
          readonly task: Task;
          readonly removed?: readonly string[];
          /** The declared changes of its steps, as the code writes them, such as `ctx.patched("tax")`. */
          readonly changes?: () => readonly string[];
          readonly check: (run: Run, records: readonly StepRecord[]) => Promise<FunctionCheck>;
        }
      | undefined;
    /** For the compiler only. */
    readonly takes?: (input: Input) => void;
    readonly gives?: Output;
  };
}
