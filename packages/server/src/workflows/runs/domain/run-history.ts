/** The schemas of a run's history and of a step's details, and the function that finds the executions of a step in the stored history. */
import { Type } from "typebox";

import { instant, jsonText, optional, refTo, resource, type View } from "../../../base/schema.ts";
import { Attempt } from "../../../engine/jobs/domain/job-view.ts";
import type { StepChange } from "./decision.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { requestFields, RunStep } from "./run-schemas.ts";

export const RUN_COMMAND_KINDS = [
  "paused",
  "resumed",
  "cancelled",
  "retried",
  "restarted",
  "rerun",
  "redriven",
  "skipped",
  "commanded",
  "superseded",
  "force_cancelled",
  "undone",
  "dismissed",
  "moved",
] as const;

export const RunHistoryEntry = resource({
  at: instant(),
  kind: Type.Enum([...RUN_COMMAND_KINDS, "approved", "rejected", "failed"], {
    type: "string",
    description:
      "commanded: a change through Conductor's API. superseded: a run above it has repeated or skipped its work. failed: a step failed. undone, dismissed: a caller asked for that for an unresolved step. moved: it was pinned to another code version.",
  }),
  by: optional(Type.String({ description: "null: a failure, or a command of its parent run." })),
  step: optional(Type.String()),
  jobId: optional(Type.String({ description: "The job that failed." })),
  reason: optional(Type.String({ description: "The caller's reason, or the error message." })),
  comment: optional(Type.String({ description: "Of an approver." })),
  ...requestFields,
  isEdited: Type.Boolean({ description: "Whether the command gave another input." }),
  input: optional(
    Type.String({ description: "That input as JSON text, up to 16,384 characters." }),
  ),
});
export type RunHistoryEntryView = View<typeof RunHistoryEntry>;

export const RunHistory = resource(
  {
    items: Type.Array(RunHistoryEntry, { description: "Oldest first." }),
    isPartial: Type.Boolean({ description: "Only the latest 200 entries are shown." }),
  },
  { $id: "RunHistory", description: "Commands, decisions and failures." },
);
export type RunHistoryView = View<typeof RunHistory>;

export const StepDetails = resource(
  {
    name: Type.String(),
    state: RunStep.properties.state,
    error: RunStep.properties.error,
    attempts: Type.Array(refTo(Attempt), {
      description: "The latest 100 of its code or of its latest job, oldest first.",
    }),
    output: jsonText("Absent: it has none, or the caller lacks payloads:read."),
  },
  { $id: "StepDetails" },
);
export type StepDetailsView = View<typeof StepDetails>;

const StepExecution = resource({
  iteration: optional(Type.Integer({ description: "Of the innermost loop around the step." })),
  branch: optional(Type.Integer({ description: "Zero-based item index." })),
  state: Type.String({ description: "Of the job, the child run or the step." }),
  jobId: optional(Type.String()),
  childId: optional(Type.String()),
  startedAt: instant(),
  finishedAt: optional(instant()),
  error: optional(Type.String()),
});
export type StepExecutionView = View<typeof StepExecution>;

export const StepExecutionPage = resource(
  {
    items: Type.Array(StepExecution, { description: "Oldest first." }),
    nextCursor: optional(Type.String()),
  },
  { $id: "StepExecutionPage", description: "Every iteration, branch and repetition of a step." },
);

type Entries = readonly { readonly at: Date; readonly changes: readonly StepChange[] }[];

/**
 * Folds a graph's history into the executions of one step, by execution number, in order. Each gets the iteration that the innermost loop
 * around the step was in when the execution began.
 */
export function executionsOf(
  program: Program,
  step: number,
  entries: Entries,
): ReadonlyMap<number, StepExecutionView> {
  let loop = program.steps[step]?.block;
  while (loop !== undefined && program.steps[loop]?.action.kind !== "loop")
    loop = program.steps[loop]?.block;
  let iteration: number | undefined;
  const executions = new Map<number, StepExecutionView>();
  for (const { at, changes } of entries) {
    for (const { step: changed, state, execution, ...change } of changes) {
      if (changed === loop && state === "running") iteration = change.iteration ?? 1;
      // Execution 0 means that the step never began, as when it was skipped. A change to `pending` is a reset, and no execution either.
      if (changed !== step || execution === 0 || state === "pending") continue;
      const before = executions.get(execution) ?? { iteration, startedAt: at };
      executions.set(execution, {
        ...before,
        state,
        finishedAt: state === "running" ? undefined : at,
      });
    }
  }
  return executions;
}
