/**
 * `/api/scheduling` and `/api/scheduler/scheduled`: the API of scheduledwf, an extension of Conductor. Its definitions are schedules
 * that have the name of the workflow that they start. All servers fire all schedules together, so SHUTDOWN and DELETE stop them
 * everywhere.
 */
import type { FastifyRequest } from "fastify";
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import { forDisplay } from "../../../app/display.ts";
import type { Entrance } from "../../../app/entrance.ts";
import type { Operations } from "../../../app/operations.ts";
import { refusalOf } from "../../../api/http/refuse-first.ts";
import { AppError } from "../../../base/errors.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { workflowOf } from "../../../engine/jobs/domain/job-target.ts";
import type { ServerView } from "../../../engine/cluster/domain/server-view.ts";
import type { ScheduleRequest, ScheduleTarget } from "../../../schedules/domain/schedule-spec.ts";
import type { ScheduleView, StartView } from "../../../schedules/domain/schedule-view.ts";
import { Named, option, Payload } from "../domain/json-schemas.ts";
import { ScheduledWfOrigin, withoutTemplates } from "../domain/schedule.ts";
import { asObject } from "../domain/system-output.ts";
import { invalid, read } from "./conductor-error.ts";
import { inputAt } from "./earlier-inputs.ts";
import { inputTemplateOf } from "./executions.ts";
import { findWorkflow } from "./metadata.ts";
import {
  callerOf,
  deleteSchedule,
  isEmpty,
  nameTaken,
  replacedSchedule,
  startsOf,
  workflowSchedules,
} from "./scheduler.ts";
import { pageOf, PageQuery } from "./search-query.ts";

const Status = z.enum(["RUN", "SHUTDOWN", "DELETE"]);
type Status = z.infer<typeof Status>;

export const Definition = z.object({
  wfName: z.string().regex(/^[^:]+$/, "must be the name of a workflow, without a colon"),
  wfVersion: option(z.int32().min(1)).nullish(),
  status: Status,
  cronExpression: z.string(),
  wfInput: Payload.nullish(),
  createdBy: z.string().nullish(),
  updatedBy: z.string().nullish(),
  ownerApp: z.string().nullish(),
});
export const StatusQuery = z.object({ status: Status });
export const ManagerQuery = z.object({ nodeAddress: z.string().optional() });
export const ScheduledQuery = PageQuery.extend({
  name: z.string().optional(),
  managerId: z.string().optional(),
  nodeAddress: z.string().optional(),
  schedulerId: z.string().optional(),
});
export type ScheduledQuery = z.infer<typeof ScheduledQuery>;

export function scheduledWorkflowRoutes(app: HttpApp, entrance: Entrance): void {
  const path = "/scheduling/metadata/scheduleWf";
  app.post(path, { config: { calls: ["schedulePut"] } }, async (request, reply) => {
    // A caller without the permission is told that, and not what is wrong in the body.
    const refusal = refusalOf(request);
    if (refusal !== undefined) throw refusal;
    await register(entrance, request);
    return reply.send();
  });
  app.put(`${path}/:name`, async ({ operations, params, query }, reply) => {
    const { name } = read(Named, params);
    const { status } = read(StatusQuery, query);
    if ((await findDefinition(operations, name)) === undefined) {
      const message = `Cannot find the ScheduleWfDef definition with name=${name} . Create ScheduleWfDef first.`;
      throw new AppError("invalid_argument", message, { name });
    }
    await setStatus(operations, name, status);
    return reply.send();
  });
  app.get(`${path}/:name`, async ({ operations, params }) => {
    const { name } = read(Named, params);
    const found = await findDefinition(operations, name);
    if (found !== undefined) return definitionJson(found);
    const message = `Cannot find the ScheduleWfDef definition with name=${name}`;
    throw new AppError("schedule_not_found", message, { name });
  });
  app.get(path, async ({ operations }) =>
    (await workflowSchedules(forDisplay(operations))).filter(isDefinition).map(definitionJson),
  );

  app.get("/scheduler/managers", async ({ operations, query }) => {
    const { nodeAddress } = read(ManagerQuery, query);
    const servers = await operations.serverList();
    return servers
      .filter(({ name }) => nodeAddress === undefined || name === nodeAddress)
      .map(({ id, name, isAlive }) => ({
        id,
        name: "DefaultSchedulerManager",
        nodeAddress: name,
        status: isAlive ? "RUNNING" : "SHUTDOWN",
      }));
  });
  for (const end of ["", "/"]) {
    app.get(`/scheduler/scheduled/workflows${end}`, async ({ operations, query }) => {
      const wanted = read(ScheduledQuery, query);
      const manager = await managerOf(operations, wanted);
      const found = manager
        ? (await workflowSchedules(forDisplay(operations))).filter(isWanted(wanted))
        : [];
      return pageOf(wanted, found, (schedule) => scheduledWorkflow(schedule, manager));
    });
    app.get(`/scheduler/scheduled/workflows/executions${end}`, async ({ operations, query }) => {
      const wanted = read(ScheduledQuery, query);
      const manager = await managerOf(operations, wanted);
      // A node that is gone has its history, and no manager.
      const node = wanted.managerId === undefined ? wanted.nodeAddress : (manager?.name ?? "");
      const { name, schedulerId = name } = wanted;
      const isOneName = (name ?? schedulerId) === schedulerId;
      const found = (
        await startsOf(forDisplay(operations), isOneName ? schedulerId : undefined)
      ).filter(
        ([{ serverName }, schedule]) =>
          (schedule === undefined || isWanted(wanted)(schedule)) &&
          (node === undefined || serverName === node),
      );
      const servers = await operations.serverList();
      return pageOf(wanted, found, async ([start, schedule]) => ({
        ...execution(start, schedule, servers),
        input: await inputAt(operations, start, schedule, schedule && inputOf(schedule.target)),
      }));
    });
  }
}

async function register(entrance: Entrance, request: FastifyRequest): Promise<void> {
  const { operations, body } = request;
  const definition = read(Definition, body);
  const { wfName: name, wfVersion, status, cronExpression } = definition;
  const version = wfVersion ?? 1;
  if ((await findWorkflow(operations, name, version)) === undefined) {
    const message = `Cannot find the workflow definition with name=${name} and version=${version}`;
    throw new AppError("invalid_argument", message, { name, version });
  }
  const { old, isHidden } = await replacedSchedule(entrance, request, name);
  if (old !== undefined && !isDefinition(old)) throw nameTaken(name);
  const isKept = old !== undefined && isHidden && isEmpty(definition.wfInput);
  const wfInput = isKept ? { ...inputOf(old.target) } : definition.wfInput;
  if (old !== undefined && old.pause === undefined) {
    const message =
      "ScheduleWfDef already running. Cannot accept register. First SHUTDOWN or DELETE scheduler.";
    throw new AppError("invalid_argument", message, { name });
  }
  const caller = await callerOf(operations);
  const inputTemplate = await inputTemplateOf(operations, { name, version });
  const { ownerApp, createdBy, updatedBy } = definition;
  const schedule: ScheduleRequest = {
    name,
    rule: { cron: [cronExpression], dialect: "quartz" },
    policy: { overlap: "allow", catchUp: "none" },
    job: {
      task: `workflow:${name}`,
      input: JSON.stringify(withoutTemplates({ ...inputTemplate, ...wfInput })),
    },
    run: { version, correlationId: name },
    origin: {
      wfInput: wfInput ?? {},
      ownerApp,
      createdBy: createdBy ?? caller,
      updatedBy: updatedBy ?? caller,
    },
  };
  const pause = status === "RUN" ? undefined : { reason: status };
  await operations.schedulePut(schedule, { pause });
  await setStatus(operations, name, status);
}

async function setStatus(operations: Operations, name: string, status: Status): Promise<void> {
  switch (status) {
    case "RUN":
      await operations.scheduleResume(name);
      return;
    case "SHUTDOWN":
      await operations.schedulePause(name, { reason: "SHUTDOWN", until: undefined });
      return;
    case "DELETE":
      await deleteSchedule(operations, name);
  }
}

function isDefinition({ name, target }: ScheduleView): boolean {
  return workflowOf(target.job) === name;
}

async function findDefinition(
  operations: Operations,
  name: string,
): Promise<ScheduleView | undefined> {
  return (await workflowSchedules(operations, name)).find(isDefinition);
}

function inputOf({ origin, job }: ScheduleTarget): object {
  return ScheduledWfOrigin.safeParse(origin).data?.wfInput ?? asObject(readJson(job.input));
}

function definitionJson({ name, target, rule, pause, ...view }: ScheduleView): object {
  const origin = ScheduledWfOrigin.safeParse(target.origin).data;
  return {
    wfName: name,
    wfVersion: target.run?.version ?? 1,
    status: pause === undefined ? "RUN" : "SHUTDOWN",
    wfInput: inputOf(target),
    cronExpression: rule.cron?.[0],
    createTime: view.createdAt.getTime(),
    updateTime: view.updatedAt.getTime(),
    createdBy: origin?.createdBy,
    updatedBy: origin?.updatedBy,
    ownerApp: origin?.ownerApp ?? undefined,
  };
}

/**
 * The server that a request names, or the first one.
 *
 * @throws AppError invalid_argument
 */
async function managerOf(
  operations: Operations,
  { name, managerId, nodeAddress, schedulerId }: ScheduledQuery,
): Promise<ServerView | undefined> {
  if ([name, managerId, nodeAddress, schedulerId].every((value) => value === undefined)) {
    const message = "At least one of name, managerId, nodeAddress and schedulerId must be given";
    throw invalid([{ field: "name", message }]);
  }
  const servers = await operations.serverList();
  return servers.find(
    (server) =>
      (managerId === undefined || server.id === managerId) &&
      (nodeAddress === undefined || server.name === nodeAddress),
  );
}

function isWanted({ name, schedulerId }: ScheduledQuery): (schedule: ScheduleView) => boolean {
  return (schedule) =>
    (name === undefined || schedule.name === name || workflowOf(schedule.target.job) === name) &&
    (schedulerId === undefined || schedule.name === schedulerId);
}

function scheduledWorkflow(schedule: ScheduleView, manager: ServerView | undefined): object {
  const { name, target, rule, pause } = schedule;
  return {
    id: name,
    name,
    nodeAddress: manager?.name,
    managerRefId: manager?.id,
    wfName: workflowOf(target.job),
    wfVersion: target.run?.version ?? 1,
    wfInput: inputOf(target),
    cronExpression: rule.cron?.[0],
    state: pause === undefined ? "RUNNING" : "SHUTDOWN",
    reSchedulingEnabled: true,
  };
}

function execution(
  { schedule: name, jobId, reason, at, serverName, workflowVersion, nextAt, previousAt }: StartView,
  schedule: ScheduleView | undefined,
  servers: readonly ServerView[],
): object {
  return {
    schedulerId: name,
    name,
    wfName: schedule === undefined ? name : workflowOf(schedule.target.job),
    wfVersion: workflowVersion,
    nodeAddress: serverName,
    managerRefId: servers.find((server) => server.name === serverName)?.id,
    executedAt: dayFirst(at),
    // In scheduledwf, an execution ends when its workflow has started.
    lastExecutionEndedAt: previousAt && dayFirst(previousAt),
    nextRunAt: nextAt && dayFirst(nextAt),
    triggerId: jobId,
    executionStatus: jobId === undefined ? "FAILURE" : "SUCCESS",
    executionFailureReason: reason,
  };
}

/** In UTC. @example `21-12-2026 23:59:00:000` */
function dayFirst(instant: Date): string {
  const [, year, month, day, time, ms] =
    /^(\d+)-(\d+)-(\d+)T([\d:]+)\.(\d+)Z$/.exec(instant.toISOString()) ?? [];
  return `${day}-${month}-${year} ${time}:${ms}`;
}
