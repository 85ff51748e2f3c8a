/** Lists, counts and changes of the runs of a filter. */
import { Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../app/display.ts";
import { optional } from "../../base/schema.ts";
import {
  Dismissals,
  ListedStep,
  UnresolvedPage,
  UnresolvedReason,
} from "../../workflows/runs/domain/dismissal.ts";
import {
  RUN_CHANGE_KINDS,
  RunChanges,
  RunCounts,
  RunFilterSchema,
} from "../../workflows/runs/domain/run-filter.ts";
import { RunActivity, RunPage, RunStateSchema } from "../../workflows/runs/domain/run-schemas.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf, withoutNulls } from "../http/view-json.ts";
import { checkChangeFilter, refuseUnset } from "../../requests/change-filter.ts";
import { reason } from "./jobs/job-change.ts";
import { allField, INSTANT, instantsOf } from "./jobs/job-filter.ts";
import { refusals } from "./refusals.ts";
import { closed, paging, routesOf } from "./route.ts";
import { decisionFields, decisionsOf, fact } from "./repairs/decisions.ts";

const time = Type.Optional(Type.String({ description: INSTANT }));
const times = {
  createdAfter: time,
  createdBefore: time,
  finishedAfter: time,
  finishedBefore: time,
};

const filterQuery = {
  workflow: Type.Optional(Type.String()),
  state: Type.Optional(
    Type.Array(RunStateSchema, { description: "Any of these; repeat the parameter for several." }),
  ),
  activity: Type.Optional(RunActivity),
  correlationId: Type.Optional(Type.String()),
  tag: Type.Optional(Type.String()),
  parentId: Type.Optional(Type.String({ format: "uuid" })),
  errorCode: Type.Optional(
    Type.String({ description: "Code or fingerprint of an unrepaired dead step." }),
  ),
  hasUnresolved: Type.Optional(
    Type.Boolean({ description: "Runs with unresolved steps, or without." }),
  ),
  pinnedVersion: Type.Optional(
    Type.String({ description: "Unfinished runs that are pinned to this code version." }),
  ),
  hideRepaired: Type.Optional(
    Type.Boolean({
      description:
        "Leaves out the runs whose work a copy has taken over, and the child runs whose work a parent has repeated or skipped.",
    }),
  ),
  ...times,
};

export function runListRoutes(app: HttpApp): void {
  const route = routesOf(app, "runs");
  route("GET /runs", {
    operationId: "listRuns",
    summary: "Runs, newest first",
    query: { ...filterQuery, ...paging() },
    response: { 200: viewOf(RunPage), ...refusals(400) },
    handler: ({ query: { limit, cursor, state, ...filter }, operations }) =>
      forDisplay(operations).runList({
        filter: { ...filter, states: state, ...instantsOf(filter) },
        limit,
        cursor,
      }),
  });

  route("GET /runs/count", {
    operationId: "countRuns",
    summary: "Counts runs by state and workflow",
    query: filterQuery,
    response: { 200: viewOf(RunCounts), ...refusals(400) },
    handler: ({ query: { state, ...filter }, operations }) =>
      forDisplay(operations).runCount({ ...filter, states: state, ...instantsOf(filter) }),
  });

  route("POST /runs/changes", {
    operationId: "changeRuns",
    summary: "Retries, cancels, pauses, resumes or deletes the runs that match a filter",
    description:
      "Changes up to 100 runs, newest first; repeat it with nextCursor. A retry applies to failed runs, unless states says cancelled or running. With questionsId, it applies only to that group of its dry run. Without it, the decisions must completely answer exactly one group.",
    calls: ["runChangeMany"],
    body: closed({
      kind: Type.Enum(RUN_CHANGE_KINDS, { type: "string" }),
      filter: closed({ ...RunFilterSchema.properties, ...times, ...allField }),
      reason,
      ...decisionFields,
      isDryRun: optional(
        Type.Boolean({ description: "Lists and counts the runs, and changes nothing." }),
      ),
      ...paging(100, 100),
    }),
    response: { 200: viewOf(RunChanges), ...refusals(400, 415) },
    handler: (request) => {
      const { body } = request;
      checkChangeFilter(body.filter, body.isDryRun === true);
      const { filter: given, ...options } = withoutNulls(body);
      const { all: _all, ...filter } = given;
      return request.operations.runChangeMany({
        ...options,
        decisions: decisionsOf(request),
        filter: { ...filter, ...instantsOf(filter) },
      });
    },
  });

  route("GET /runs/unresolved", {
    operationId: "listUnresolvedSteps",
    summary: "The unresolved steps of the runs that match a filter",
    description: "limit counts runs. Send the items to dismissSteps as they are.",
    query: {
      ...filterQuery,
      step: Type.Optional(Type.String()),
      reason: Type.Optional(UnresolvedReason),
      ...paging(20, 20),
    },
    response: { 200: viewOf(UnresolvedPage), ...refusals(400) },
    handler: ({ query: { limit, cursor, state, step, reason: why, ...filter }, operations }) =>
      forDisplay(operations).unresolvedStepList({
        filter: { ...filter, states: state, ...instantsOf(filter) },
        step,
        reason: why,
        limit,
        cursor,
      }),
  });

  route("POST /runs/dismissals", {
    operationId: "dismissSteps",
    summary: "Dismisses many unresolved steps",
    description:
      "Takes 1 to 100 items of listUnresolvedSteps. A step that has changed since is refused, and does not stop the others.",
    calls: ["runDismissMany"],
    body: closed({ steps: Type.Array(ListedStep), answer: fact }),
    response: { 200: viewOf(Dismissals), ...refusals(400, 415) },
    handler: ({ body, operations }) =>
      operations.runDismissMany(body.steps.map(withoutNulls), body.answer),
  });

  route("POST /runs/moves", {
    operationId: "moveRuns",
    summary: "Moves pinned runs to another code version",
    description:
      "A worker of that version checks each run first. Takes up to 100 runs, newest first; repeat it with nextCursor. The filter must have runIds, or workflow and pinnedVersion.",
    calls: ["runMoveMany"],
    body: closed({
      filter: closed({ ...RunFilterSchema.properties, ...times }),
      to: Type.String({ description: "A code version that a connected worker has." }),
      isDryRun: optional(Type.Boolean({ description: "Checks the runs, and moves none." })),
      ...paging(100, 100),
    }),
    response: { 200: viewOf(RunChanges), ...refusals(400, 415) },
    handler: ({ body, operations }) => {
      refuseUnset(body.filter);
      const { filter, ...options } = withoutNulls(body);
      return operations.runMoveMany({ ...options, filter: { ...filter, ...instantsOf(filter) } });
    },
  });
}
