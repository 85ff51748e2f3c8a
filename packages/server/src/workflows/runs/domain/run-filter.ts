/** The filter by which callers list, count and change many runs, and the schemas of the counts and of the results of a change. */
import { Type } from "typebox";

import { cutText } from "../../../base/cut-text.ts";
import { isUuid } from "../../../base/job-id.ts";
import type { SpecProblem } from "../../../base/names.ts";
import { instant, optional, resource, type View } from "../../../base/schema.ts";
import { checkFilter } from "../../../engine/jobs/domain/check-spec.ts";
import { RepairQuestion, RunActivity, RunStateSchema } from "./run-schemas.ts";

export const RunFilterSchema = Type.Object(
  {
    workflow: optional(Type.String()),
    states: optional(Type.Array(RunStateSchema, { description: "Any of these." })),
    activity: optional(RunActivity),
    correlationId: optional(Type.String()),
    tag: optional(Type.String()),
    parentId: optional(Type.String({ description: "Runs that steps of this run started." })),
    runIds: optional(Type.Array(Type.String(), { description: "Any of these." })),
    errorCode: optional(
      Type.String({
        description:
          "Runs with an unrepaired dead step that has this error code or fingerprint, and the runs above them.",
      }),
    ),
    hasUnresolved: optional(
      Type.Boolean({ description: "Runs with unresolved steps, or without." }),
    ),
    pinnedVersion: optional(
      Type.String({ description: "Unfinished runs that are pinned to this code version." }),
    ),
    hideRepaired: optional(
      Type.Boolean({
        description:
          "Leaves out the runs whose work a copy has taken over, and the child runs whose work a parent has repeated or skipped.",
      }),
    ),
    createdAfter: optional(instant()),
    createdBefore: optional(instant()),
    finishedAfter: optional(instant()),
    finishedBefore: optional(instant()),
  },
  {
    additionalProperties: false,
    description: "All given conditions must match. An empty object matches every run.",
  },
);
export type RunFilter = View<typeof RunFilterSchema>;

export interface RunSelection extends RunFilter {
  /** Only runs that are no step of another. */
  readonly isRoot?: boolean;
}

export function checkRunFilter({
  parentId,
  runIds = [],
  errorCode,
}: RunFilter): SpecProblem | undefined {
  const checkId = (field: string, id: string | undefined): SpecProblem | undefined =>
    id === undefined || isUuid(id)
      ? undefined
      : {
          field,
          message: `${field} must be the id of a run, a UUID, got ${JSON.stringify(cutText(id, 80))}`,
        };
  return (
    checkId("parentId", parentId) ??
    runIds.map((id) => checkId("runIds", id)).find((problem) => problem !== undefined) ??
    checkFilter({ errorCode })
  );
}

/** Refuses an empty text, as from an unset shell variable. Otherwise the call would succeed without matching the runs that were meant. */
export function checkNoneEmpty(filter: object): SpecProblem | undefined {
  const [name] = Object.entries(filter).find(([, value]) => value === "") ?? [];
  if (name === undefined) return undefined;
  return { field: name, message: `${name} must not be empty` };
}

const counts = resource({
  running: Type.Integer(),
  succeeded: Type.Integer(),
  failed: Type.Integer(),
  cancelled: Type.Integer(),
});

const activities = resource(
  {
    active: Type.Integer(),
    waiting: Type.Integer(),
    paused: Type.Integer(),
    stopping: Type.Integer(),
  },
  { description: "They add up to the count of the state running." },
);

export const RunCounts = resource(
  {
    counts,
    activities,
    workflows: Type.Array(resource({ workflow: Type.String(), counts, activities })),
    isPartial: Type.Boolean({
      description: "More runs match: only the newest 100,000 were counted.",
    }),
  },
  { $id: "RunCounts" },
);
export type RunCountsView = View<typeof RunCounts>;

export const RUN_CHANGE_KINDS = ["retry", "cancel", "pause", "resume", "delete"] as const;
export type RunChangeKind = (typeof RUN_CHANGE_KINDS)[number];

const QuestionGroup = resource({
  questionsId: Type.String(),
  count: Type.Integer({ description: "Of the runs of this page that have these questions." }),
  questions: Type.Array(RepairQuestion, {
    description: "The required ones, without keys. STEP@* stands for that step in all child runs.",
  }),
  runIds: Type.Array(Type.String({ format: "uuid" }), { description: "The first 5." }),
});
export type QuestionGroupView = View<typeof QuestionGroup>;

export const RunChanges = resource(
  {
    items: Type.Array(
      resource({
        runId: Type.String({ format: "uuid" }),
        workflow: Type.String(),
        correlationId: optional(Type.String()),
        refusal: optional(Type.String({ description: "Why it was not changed." })),
        questionsId: optional(
          Type.String({
            description: "Of a retry: the group of a run that has required questions.",
          }),
        ),
        warning: optional(
          Type.String({
            description: "Of a retry: the warnings that it adds to the run.",
          }),
        ),
      }),
      { description: "The runs of this page, newest first." },
    ),
    groups: optional(
      Type.Array(QuestionGroup, {
        description: "Of the dry run of a retry: the runs of this page, by their questions.",
      }),
    ),
    matchedCount: optional(
      Type.Integer({ description: "Of a dry run: all that match, up to 100,000." }),
    ),
    nextCursor: optional(
      Type.String({ description: "Repeat the call with it to change the next runs." }),
    ),
  },
  { $id: "RunChanges" },
);
export type RunChangesView = View<typeof RunChanges>;
