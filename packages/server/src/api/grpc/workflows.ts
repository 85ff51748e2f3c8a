/** baton.v1.WorkflowService and baton.v1.RunService. */
import {
  CancelRunRequest,
  DeleteWorkflowRequest,
  GetApprovalLinkRequest,
  GetRunRequest,
  GetWorkflowRequest,
  ListRunLogsRequest,
  ListRunsRequest,
  ListWorkflowsRequest,
  PauseRunRequest,
  PutWorkflowRequest,
  RerunStepRequest,
  RecoverRequest,
  RestartRunRequest,
  ResumeRunRequest,
  RetryRunRequest,
  RunServiceService,
  SignalRunRequest,
  type Run,
  SkipStepRequest,
  StartRunRequest,
  StartRunsRequest,
  WatchRunRequest,
  WorkflowServiceService,
} from "@baton/sdk/contract";
import { exactJson } from "../../domain/exact-json.ts";
import { checkJsonText } from "../../domain/json-text.ts";
import { MESSAGE_BYTES_MAX } from "../../domain/limits.ts";
import { WHEN_FULL } from "../../domain/when-full.ts";
import type { RunRequest } from "../../domain/workflow/run-request.ts";
import { RUN_STATES } from "../../domain/workflow/run-view.ts";
import { AppError } from "../../errors.ts";
import type { Operations } from "../operations.ts";
import { readEach } from "../read-each.ts";
import { runTargetOf } from "../run-target.ts";
import { decodeMessage } from "./decode.ts";
import { requestIdOf } from "./entrance-request.ts";
import { type MethodContext, type Methods, serverStream, unary } from "./methods.ts";
import { presentText } from "./present.ts";
import {
  runEntryMessage,
  runLogLineMessage,
  runMessage,
  workflowMessage,
} from "./workflow-message.ts";

export function workflowMethods(context: MethodContext): Methods<typeof WorkflowServiceService> {
  const service = WorkflowServiceService;
  return {
    put: unary(
      context,
      service.put,
      decodeMessage(PutWorkflowRequest),
      async ({ definition, isNewOnly }, operations) => {
        const value = definitionOf(definition);
        const { isNew, ...workflow } = await operations.workflowPut(value, { isNewOnly });
        return { workflow: workflowMessage(workflow), isNew };
      },
    ),
    get: unary(
      context,
      service.get,
      decodeMessage(GetWorkflowRequest),
      async ({ name, version }, operations) =>
        workflowMessage(await operations.workflowGet(name, version)),
    ),
    delete: unary(
      context,
      service.delete,
      decodeMessage(DeleteWorkflowRequest),
      async ({ name, version }, operations) => {
        await operations.workflowDelete(name, version);
        return {};
      },
    ),
    list: unary(
      context,
      service.list,
      decodeMessage(ListWorkflowsRequest),
      async (request, operations) => {
        const page = await operations.workflowList(request);
        return { workflows: page.items.map(workflowMessage), nextCursor: page.nextCursor ?? "" };
      },
    ),
  };
}

/** @param payloadBytesMax largest input, in bytes */
export function runMethods(
  context: MethodContext,
  payloadBytesMax: number,
): Methods<typeof RunServiceService> {
  const service = RunServiceService;
  return {
    start: unary(
      context,
      service.start,
      decodeMessage(StartRunRequest),
      (request, operations, call) =>
        operations.runStart(runRequest(request, payloadBytesMax), requestIdOf(call)),
    ),
    startMany: unary(
      context,
      service.startMany,
      decodeMessage(StartRunsRequest),
      async ({ runs }, operations, call) => {
        const { specs, unread } = readEach(runs, (run) => runRequest(run, payloadBytesMax));
        return { runs: [...(await operations.runStartMany(specs, unread, requestIdOf(call)))] };
      },
    ),
    recover: unary(
      context,
      service.recover,
      decodeMessage(RecoverRequest),
      async ({ requestId }, operations) => ({
        runs: [...(await operations.runStartRecover(requestId))],
      }),
    ),
    get: unary(context, service.get, decodeMessage(GetRunRequest), async ({ runId }, operations) =>
      runMessage(await operations.runGet(runId)),
    ),
    list: unary(
      context,
      service.list,
      decodeMessage(ListRunsRequest),
      async ({ workflow, states, correlationId, tag, parentId, limit, cursor }, operations) => {
        const filter = {
          workflow: presentText(workflow),
          states:
            states.length === 0
              ? undefined
              : states.map((state) => memberOf(RUN_STATES, "states", state)),
          correlationId: presentText(correlationId),
          tag: presentText(tag),
          parentId: presentText(parentId),
        };
        const page = await operations.runList({ filter, limit, cursor });
        return { runs: page.items.map(runEntryMessage), nextCursor: page.nextCursor ?? "" };
      },
    ),
    watch: serverStream(context, service.watch, decodeMessage(WatchRunRequest), watch),
    listLogs: unary(
      context,
      service.listLogs,
      decodeMessage(ListRunLogsRequest),
      async (request, operations) => {
        const page = await operations.runLogList(request);
        return { lines: page.items.map(runLogLineMessage), nextCursor: page.nextCursor ?? "" };
      },
    ),
    restart: unary(
      context,
      service.restart,
      decodeMessage(RestartRunRequest),
      async ({ runId, input }, operations) => {
        const given = input === "" ? undefined : checkedJson("input", input, payloadBytesMax).text;
        await operations.runRestart(runId, given);
        return {};
      },
    ),
    pause: unary(
      context,
      service.pause,
      decodeMessage(PauseRunRequest),
      async ({ runId, reason }, operations) => {
        await operations.runPause(runId, presentText(reason));
        return {};
      },
    ),
    resume: unary(
      context,
      service.resume,
      decodeMessage(ResumeRunRequest),
      async ({ runId }, operations) => {
        await operations.runResume(runId);
        return {};
      },
    ),
    cancel: unary(
      context,
      service.cancel,
      decodeMessage(CancelRunRequest),
      async ({ runId, reason }, operations) => {
        await operations.runCancel(runId, presentText(reason));
        return {};
      },
    ),
    signal: unary(
      context,
      service.signal,
      decodeMessage(SignalRunRequest),
      async ({ runId, name, payload, signalId }, operations) => {
        const { text } = checkedJson("payload", payload || "null", payloadBytesMax);
        await operations.runSignal(runId, { name, payload: text, id: presentText(signalId) });
        return {};
      },
    ),
    retry: unary(
      context,
      service.retry,
      decodeMessage(RetryRunRequest),
      async ({ runId }, operations) => {
        await operations.runRetry(runId);
        return {};
      },
    ),
    rerun: unary(
      context,
      service.rerun,
      decodeMessage(RerunStepRequest),
      async ({ runId, step, input }, operations) => {
        const given = input === "" ? undefined : checkedJson("input", input, payloadBytesMax).text;
        await operations.runRerun(runId, step, given);
        return {};
      },
    ),
    getApprovalLink: unary(
      context,
      service.getApprovalLink,
      decodeMessage(GetApprovalLinkRequest),
      ({ runId, step }, operations) => operations.runApprovalLink(runId, step),
    ),
    skip: unary(
      context,
      service.skip,
      decodeMessage(SkipStepRequest),
      async ({ runId, step }, operations) => {
        await operations.runSkip(runId, step);
        return {};
      },
    ),
  };
}

/** @throws AppError malformed_json, payload_too_large */
function definitionOf(given: string): unknown {
  const { value, text } = checkedJson("definition", given, MESSAGE_BYTES_MAX);
  return exactJson(value, text);
}

/** @throws AppError malformed_json, payload_too_large */
function checkedJson(
  field: string,
  text: string,
  bytesMax: number,
): { readonly text: string; readonly value: unknown } {
  const checked = checkJsonText(text, { bytesMax });
  if (checked.kind === "ok") return checked;
  throw new AppError(checked.code, `${field} must be JSON: ${checked.message}`, { field });
}

/** @throws AppError invalid_argument */
function memberOf<Name extends string>(names: readonly Name[], field: string, text: string): Name {
  const name = names.find((one) => one === text);
  if (name !== undefined) return name;
  throw new AppError(
    "invalid_argument",
    `${field} must be one of ${names.join(", ")}, got ${JSON.stringify(text)}`,
    { field },
  );
}

function runRequest(request: StartRunRequest, payloadBytesMax: number): RunRequest {
  const { workflow, version, definition, input, correlationId, tags, ...keys } = request;
  return {
    ...runTargetOf({
      workflow: presentText(workflow),
      version,
      definition: definition === "" ? undefined : definitionOf(definition),
    }),
    input: checkedJson("input", input || "null", payloadBytesMax).text,
    correlationId: presentText(correlationId),
    traceParent: presentText(keys.traceParent),
    tags: tags.length === 0 ? undefined : tags,
    idempotencyKey: presentText(keys.idempotencyKey),
    limit: keys.limit,
    delayMs: keys.delayMs,
    runAt: keys.runAt,
    whenFull: keys.whenFull === "" ? undefined : memberOf(WHEN_FULL, "whenFull", keys.whenFull),
  };
}

async function* watch(
  { runId }: WatchRunRequest,
  operations: Operations,
  signal: AbortSignal,
): AsyncGenerator<Run, void, undefined> {
  for await (const run of operations.watchRun(runId, signal)) yield runMessage(run);
}
