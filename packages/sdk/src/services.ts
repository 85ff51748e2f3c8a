/** The generated clients, on one channel, with their unary methods as plain functions. */
import type { Connection } from "./connection.ts";
import type { ParseJson } from "./from-wire.ts";
import {
  NamespaceServiceClient,
  QueueServiceClient,
  ServerServiceClient,
  TaskServiceClient,
} from "./gen/baton/v1/admin.ts";
import type {
  GetTaskRequest,
  ListNamespacesRequest,
  ListNamespacesResponse,
  ListQueuesRequest,
  ListQueuesResponse,
  ListRefusalsRequest,
  ListRefusalsResponse,
  ListServersRequest,
  ListServersResponse,
  ListTasksRequest,
  ListTasksResponse,
  PauseQueueRequest,
  Queue,
  ResumeQueueRequest,
  DrainServerRequest,
  Server,
  StepDownRequest,
  UndrainServerRequest,
} from "./gen/baton/v1/admin.ts";
import { JobServiceClient } from "./gen/baton/v1/job.ts";
import type {
  CancelRequest,
  CancelResponse,
  GetJobRequest,
  Job,
  JobSpec,
  ListJobsRequest,
  ListJobsResponse,
  ListLogsRequest,
  ListLogsResponse,
  CountJobsRequest,
  CountJobsResponse,
  ListErrorsRequest,
  ListErrorsResponse,
  RecoverRequest,
  RedriveRequest,
  RedriveResponse,
  SubmitManyRequest,
  SubmitManyResponse,
  SubmitResponse,
} from "./gen/baton/v1/job.ts";
import { WorkerServiceClient } from "./gen/baton/v1/worker.ts";
import type {
  ListWorkersRequest,
  ListWorkersResponse,
  TaskDefinition,
} from "./gen/baton/v1/worker.ts";
import { openAccessService, type AccessService } from "./access-service.ts";
import { openChannelService, type ChannelService } from "./channel-service.ts";
import { openHoldService, type HoldService } from "./holds.ts";
import { OpenCalls } from "./open-calls.ts";
import { openLimitService, type LimitService } from "./job-limits.ts";
import { openSecretService, type SecretService } from "./secrets.ts";
import { openScheduleServices, type ScheduleServices } from "./schedule-services.ts";
import { SERVER_SWITCH, ServerSwitch } from "./several-servers.ts";
import type { CallTarget, UnaryMethod } from "./unary.ts";
import { openWorkflowServices, type WorkflowServices } from "./workflow-services.ts";

export interface Services extends CallTarget, ScheduleServices, WorkflowServices {
  readonly parseJson: ParseJson | undefined;
  /** For its streams. */
  readonly raw: JobServiceClient;
  readonly jobs: {
    readonly submit: UnaryMethod<JobSpec, SubmitResponse>;
    readonly submitMany: UnaryMethod<SubmitManyRequest, SubmitManyResponse>;
    readonly recover: UnaryMethod<RecoverRequest, SubmitManyResponse>;
    readonly get: UnaryMethod<GetJobRequest, Job>;
    readonly list: UnaryMethod<ListJobsRequest, ListJobsResponse>;
    readonly count: UnaryMethod<CountJobsRequest, CountJobsResponse>;
    readonly listErrors: UnaryMethod<ListErrorsRequest, ListErrorsResponse>;
    readonly cancel: UnaryMethod<CancelRequest, CancelResponse>;
    readonly redrive: UnaryMethod<RedriveRequest, RedriveResponse>;
    readonly listLogs: UnaryMethod<ListLogsRequest, ListLogsResponse>;
  };
  readonly queues: {
    readonly list: UnaryMethod<ListQueuesRequest, ListQueuesResponse>;
    readonly pause: UnaryMethod<PauseQueueRequest, Queue>;
    readonly resume: UnaryMethod<ResumeQueueRequest, Queue>;
  };
  readonly tasks: {
    readonly list: UnaryMethod<ListTasksRequest, ListTasksResponse>;
    readonly get: UnaryMethod<GetTaskRequest, TaskDefinition>;
    readonly put: UnaryMethod<TaskDefinition, TaskDefinition>;
  };
  readonly workers: { readonly list: UnaryMethod<ListWorkersRequest, ListWorkersResponse> };
  readonly servers: {
    readonly list: UnaryMethod<ListServersRequest, ListServersResponse>;
    readonly listRefusals: UnaryMethod<ListRefusalsRequest, ListRefusalsResponse>;
    readonly stepDown: UnaryMethod<StepDownRequest, Server>;
    readonly drain: UnaryMethod<DrainServerRequest, Server>;
    readonly undrain: UnaryMethod<UndrainServerRequest, Server>;
  };
  readonly namespaces: {
    readonly list: UnaryMethod<ListNamespacesRequest, ListNamespacesResponse>;
  };
  readonly access: AccessService;
  readonly channels: ChannelService;
  readonly limits: LimitService;
  readonly holds: HoldService;
  readonly secrets: SecretService;
  readonly close: () => void;
}

/** Makes the clients; the channel connects with the first call. */
export function openServices(connection: Connection, parseJson?: ParseJson): Services {
  const { target, credentials, channelOptions } = connection;
  const serverSwitch = new ServerSwitch();
  const raw = new JobServiceClient(target, credentials, {
    ...channelOptions,
    [SERVER_SWITCH]: serverSwitch,
  });
  const shared = { ...channelOptions, channelOverride: raw.getChannel() };
  const queues = new QueueServiceClient(target, credentials, shared);
  const tasks = new TaskServiceClient(target, credentials, shared);
  const workers = new WorkerServiceClient(target, credentials, shared);
  const servers = new ServerServiceClient(target, credentials, shared);
  const namespaces = new NamespaceServiceClient(target, credentials, shared);
  const calls = new OpenCalls();
  return {
    ...openScheduleServices(target, credentials, shared),
    ...openWorkflowServices(target, credentials, shared),
    connection,
    parseJson,
    calls,
    serverSwitch,
    raw,
    jobs: {
      submit: (...parameters) => raw.submit(...parameters),
      submitMany: (...parameters) => raw.submitMany(...parameters),
      recover: (...parameters) => raw.recover(...parameters),
      get: (...parameters) => raw.get(...parameters),
      list: (...parameters) => raw.list(...parameters),
      count: (...parameters) => raw.count(...parameters),
      listErrors: (...parameters) => raw.listErrors(...parameters),
      cancel: (...parameters) => raw.cancel(...parameters),
      redrive: (...parameters) => raw.redrive(...parameters),
      listLogs: (...parameters) => raw.listLogs(...parameters),
    },
    queues: {
      list: (...parameters) => queues.list(...parameters),
      pause: (...parameters) => queues.pause(...parameters),
      resume: (...parameters) => queues.resume(...parameters),
    },
    tasks: {
      list: (...parameters) => tasks.list(...parameters),
      get: (...parameters) => tasks.get(...parameters),
      put: (...parameters) => tasks.put(...parameters),
    },
    workers: { list: (...parameters) => workers.list(...parameters) },
    servers: {
      list: (...parameters) => servers.list(...parameters),
      listRefusals: (...parameters) => servers.listRefusals(...parameters),
      stepDown: (...parameters) => servers.stepDown(...parameters),
      drain: (...parameters) => servers.drain(...parameters),
      undrain: (...parameters) => servers.undrain(...parameters),
    },
    namespaces: { list: (...parameters) => namespaces.list(...parameters) },
    limits: openLimitService(target, credentials, shared),
    access: openAccessService(target, credentials, shared),
    channels: openChannelService(target, credentials, shared),
    holds: openHoldService(target, credentials, shared),
    secrets: openSecretService(target, credentials, shared),
    close: () => {
      calls.close();
      raw.close();
    },
  };
}
