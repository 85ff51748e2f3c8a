/**
 * The routes of scheduledwf for the OpenAPI document, because its users manage schedules from the API reference page. The routes
 * themselves have no schemas: they check their requests with zod, and answer errors as Conductor does.
 */
import { z } from "zod";

import type { ApiReference } from "../../../api/compatibility.ts";
import { Definition, ManagerQuery, ScheduledQuery, StatusQuery } from "./scheduled-workflows.ts";

const DEFINITIONS = "Scheduling Workflows Management";
const SCHEDULER = "Scheduler Management";

const WORKFLOW_EXAMPLE = {
  name: "greeting",
  version: 1,
  tasks: [
    {
      name: "echo",
      taskReferenceName: "greet",
      type: "SIMPLE",
      inputParameters: { to: "${workflow.input.to}" },
    },
  ],
};
const DEFINITION_EXAMPLE = {
  wfName: "greeting",
  wfVersion: 1,
  status: "RUN",
  cronExpression: "0 0/1 * 1/1 * ? *",
  wfInput: { to: "Ada" },
};

const NAME = {
  in: "path",
  name: "name",
  required: true,
  description: "The name of the workflow.",
  schema: { type: "string" },
};
/** These routes ignore the query parameter `namespace`. */
const SHARED_PARAMETERS = [{ $ref: "#/components/parameters/NamespaceHeader" }];
const SEARCH_RULE = "Give at least one of name, managerId, nodeAddress and schedulerId.";

/** Made on demand, because most servers are never asked for the document. */
export function schedulingReference(): ApiReference {
  const definition = jsonSchemaOf(Definition);
  const filters = { name: true, managerId: true, nodeAddress: true, schedulerId: true } as const;
  const search = {
    description: SEARCH_RULE,
    parameters: queryOf(ScheduledQuery.pick({ ...filters, start: true, size: true })),
    responses: responsesOf({
      type: "object",
      properties: { totalHits: { type: "integer" }, results: listOf({ type: "object" }) },
    }),
  };
  const paths = {
    "/api/metadata/workflow": {
      post: {
        ...heading(DEFINITIONS, "createConductorWorkflow", "Defines a Conductor workflow"),
        description: "A workflow must be defined before it can be scheduled.",
        requestBody: bodyOf({ type: "object", required: ["name", "tasks"] }, WORKFLOW_EXAMPLE),
        responses: responsesOf(),
      },
    },
    "/api/scheduling/metadata/scheduleWf": {
      post: {
        ...heading(DEFINITIONS, "createScheduleWf", "Schedules a Conductor workflow"),
        description:
          "cronExpression has Quartz's syntax, which begins with seconds. To replace a schedule, first set its status to SHUTDOWN.",
        requestBody: bodyOf(definition, DEFINITION_EXAMPLE),
        responses: responsesOf(),
      },
      get: {
        ...heading(DEFINITIONS, "listScheduleWfs", "Lists the schedules of workflows"),
        responses: responsesOf(listOf(definition)),
      },
    },
    "/api/scheduling/metadata/scheduleWf/{name}": {
      get: {
        ...heading(DEFINITIONS, "getScheduleWf", "Returns the schedule of a workflow"),
        parameters: [NAME],
        responses: responsesOf(definition),
      },
      put: {
        ...heading(DEFINITIONS, "setScheduleWfStatus", "Resumes, pauses or deletes a schedule"),
        description: "RUN resumes the schedule, SHUTDOWN pauses it, and DELETE deletes it.",
        parameters: [NAME, ...queryOf(StatusQuery)],
        responses: responsesOf(),
      },
    },
    "/api/scheduler/managers": {
      get: {
        ...heading(SCHEDULER, "listSchedulerManagers", "Lists the servers"),
        parameters: queryOf(ManagerQuery),
        responses: responsesOf(listOf({ type: "object" })),
      },
    },
    "/api/scheduler/scheduled/workflows": {
      get: { ...heading(SCHEDULER, "searchScheduledWfs", "Finds scheduled workflows"), ...search },
    },
    "/api/scheduler/scheduled/workflows/executions": {
      get: {
        ...heading(SCHEDULER, "searchScheduledWfExecutions", "Finds the starts by schedules"),
        ...search,
      },
    },
  };
  return {
    tags: [
      {
        name: DEFINITIONS,
        description: "For users of scheduledwf: schedules of Conductor workflows.",
      },
      {
        name: SCHEDULER,
        description: "For users of scheduledwf: what the schedules have started.",
      },
    ],
    paths: Object.fromEntries(
      Object.entries(paths).map(([path, one]) => [path, { ...one, parameters: SHARED_PARAMETERS }]),
    ),
  };
}

function heading(tag: string, operationId: string, summary: string): object {
  return { tags: [tag], operationId, summary };
}

function jsonSchemaOf(schema: z.ZodObject): z.core.JSONSchema.BaseSchema {
  const { $schema: _dialect, ...rest } = z.toJSONSchema(schema, { io: "input" });
  return rest;
}

function queryOf(query: z.ZodObject): readonly object[] {
  const { properties = {}, required = [] } = jsonSchemaOf(query);
  return Object.entries(properties).map(([name, schema]) => ({
    in: "query",
    name,
    required: required.includes(name),
    schema,
  }));
}

function listOf(items: object): object {
  return { type: "array", items };
}

function bodyOf(schema: object, example: object): object {
  return { required: true, content: { "application/json": { schema, example } } };
}

/** @param schema absent if a success has no body */
function responsesOf(schema?: object): object {
  const properties = { status: { type: "integer" }, message: { type: "string" } };
  return {
    200: {
      description: "Success.",
      ...(schema && { content: { "application/json": { schema } } }),
    },
    default: {
      description: "An error, in Conductor's format.",
      content: { "application/json": { schema: { type: "object", properties } } },
    },
  };
}
