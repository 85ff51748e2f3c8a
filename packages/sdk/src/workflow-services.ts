/** The generated clients of workflows and runs, with their methods as plain functions. */
import type { ClientReadableStream, Metadata } from "@grpc/grpc-js";

import type { RecoverRequest } from "./gen/baton/v1/job.ts";
import { RunServiceClient, WorkflowServiceClient } from "./gen/baton/v1/workflow.ts";
import type * as wire from "./gen/baton/v1/workflow.ts";
import type { UnaryMethod } from "./unary.ts";

export interface WorkflowServices {
  readonly workflows: {
    readonly put: UnaryMethod<wire.PutWorkflowRequest, wire.PutWorkflowResponse>;
    readonly get: UnaryMethod<wire.GetWorkflowRequest, wire.Workflow>;
    readonly list: UnaryMethod<wire.ListWorkflowsRequest, wire.ListWorkflowsResponse>;
  };
  readonly runs: {
    readonly start: UnaryMethod<wire.StartRunRequest, wire.StartRunResponse>;
    readonly startMany: UnaryMethod<wire.StartRunsRequest, wire.StartRunsResponse>;
    readonly recover: UnaryMethod<RecoverRequest, wire.StartRunsResponse>;
    readonly get: UnaryMethod<wire.GetRunRequest, wire.Run>;
    readonly list: UnaryMethod<wire.ListRunsRequest, wire.ListRunsResponse>;
    readonly watch: (
      request: wire.WatchRunRequest,
      metadata: Metadata,
    ) => ClientReadableStream<wire.Run>;
    readonly listLogs: UnaryMethod<wire.ListRunLogsRequest, wire.ListRunLogsResponse>;
    readonly restart: UnaryMethod<wire.RestartRunRequest, wire.RestartRunResponse>;
    readonly pause: UnaryMethod<wire.PauseRunRequest, wire.PauseRunResponse>;
    readonly resume: UnaryMethod<wire.ResumeRunRequest, wire.ResumeRunResponse>;
    readonly cancel: UnaryMethod<wire.CancelRunRequest, wire.CancelRunResponse>;
    readonly signal: UnaryMethod<wire.SignalRunRequest, wire.SignalRunResponse>;
    readonly retry: UnaryMethod<wire.RetryRunRequest, wire.RetryRunResponse>;
    readonly rerun: UnaryMethod<wire.RerunStepRequest, wire.RerunStepResponse>;
    readonly skip: UnaryMethod<wire.SkipStepRequest, wire.SkipStepResponse>;
  };
}

/** @param connection the parameters of a generated client */
export function openWorkflowServices(
  ...connection: ConstructorParameters<typeof WorkflowServiceClient>
): WorkflowServices {
  const workflows = new WorkflowServiceClient(...connection);
  const runs = new RunServiceClient(...connection);
  return {
    workflows: {
      put: (...parameters) => workflows.put(...parameters),
      get: (...parameters) => workflows.get(...parameters),
      list: (...parameters) => workflows.list(...parameters),
    },
    runs: {
      start: (...parameters) => runs.start(...parameters),
      startMany: (...parameters) => runs.startMany(...parameters),
      recover: (...parameters) => runs.recover(...parameters),
      get: (...parameters) => runs.get(...parameters),
      list: (...parameters) => runs.list(...parameters),
      watch: (request, metadata) => runs.watch(request, metadata),
      listLogs: (...parameters) => runs.listLogs(...parameters),
      restart: (...parameters) => runs.restart(...parameters),
      pause: (...parameters) => runs.pause(...parameters),
      resume: (...parameters) => runs.resume(...parameters),
      cancel: (...parameters) => runs.cancel(...parameters),
      signal: (...parameters) => runs.signal(...parameters),
      retry: (...parameters) => runs.retry(...parameters),
      rerun: (...parameters) => runs.rerun(...parameters),
      skip: (...parameters) => runs.skip(...parameters),
    },
  };
}
