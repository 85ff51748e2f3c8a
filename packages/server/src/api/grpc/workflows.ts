/** baton.v1.WorkflowService and baton.v1.RunService. */
import {
  type Run,
  type ChangeRunsRequest,
  type RerunStepRequest,
  type RetryRunRequest,
  type SkipStepRequest,
  RunServiceDefinition,
  RunServiceService,
  StartRunRequest,
  type StartRunResponse,
  StartRunsRequest,
  WatchRunRequest,
  WorkflowServiceDefinition,
} from "@baton/sdk/contract";
import { FACTS, type Fact } from "@baton/sdk/internal";

import { forDisplay } from "../../app/display.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { memberOf } from "../../base/pages.ts";
import type { GivenDecision } from "../../workflows/repair-rules/domain/decisions.ts";
import { ListedStep } from "../../workflows/runs/domain/dismissal.ts";
import { REPAIR_KINDS } from "../../workflows/runs/domain/retry-plan.ts";
import { UNRESOLVED_REASONS } from "../../workflows/runs/domain/unresolved.ts";
import {
  RUN_CHANGE_KINDS,
  RunFilterSchema,
  type RunChangesView,
} from "../../workflows/runs/domain/run-filter.ts";
import { checkChangeFilter, refuseUnset, sentFields } from "../../requests/change-filter.ts";
import { readEach } from "../../requests/read-each.ts";
import { decodeMessage } from "./decode.ts";
import { type IncomingCall, requestIdOf } from "./entrance-request.ts";
import { errorFields, errorStatus } from "./error-status.ts";
import { groupMethod } from "./group-method.ts";
import { type Method, type MethodContext, serverStream } from "./methods.ts";
import { fromMessage, presentText } from "../../requests/present.ts";
import { serve } from "./serve.ts";
import {
  runEntryMessage,
  runLogLineMessage,
  runMessage,
  workflowMessage,
} from "./workflow-message.ts";
import { recordMessage } from "./workers/checkpoint-message.ts";
import { tokenKeyOf } from "../token-key.ts";
import { addressOf, messageOf } from "../../requests/message-request.ts";
import { runRequest, signalOf, definitionOf, checkedJson } from "../../requests/run-request.ts";

const START_CALLS_MAX = 100;

export function workflowMethods(context: MethodContext): readonly Method[] {
  return serve(context, WorkflowServiceDefinition, {
    put: async ({ definition, isNewOnly, removed }, operations) => {
      const options = { isNewOnly, removedSteps: removed?.names };
      const workflow = await operations.workflowPut(definitionOf(definition), options);
      return { workflow: workflowMessage(workflow), isNew: workflow.isNew };
    },
    get: async ({ name, version }, operations) =>
      workflowMessage(await operations.workflowGet(name, version)),
    delete: ({ name, version }, operations) => operations.workflowDelete(name, version),
    list: async (request, operations) => {
      const { items, nextCursor } = await forDisplay(operations).workflowList(request);
      return { workflows: items.map(workflowMessage), nextCursor };
    },
  });
}

/** @param payloadBytesMax largest input, in bytes */
export function runMethods(context: MethodContext, payloadBytesMax: number): readonly Method[] {
  const newInput = (input: string): string | undefined =>
    input === "" ? undefined : checkedJson("input", input, payloadBytesMax).text;
  const rerun = (
    { runId, step, input, decisions, repairCount, questionsId }: RerunStepRequest,
    operations: Operations,
  ): Promise<void> =>
    operations.runRerun(
      runId,
      step,
      newInput(input),
      decisionsOf(decisions),
      repairCount,
      questionsId,
    );
  const startMany = async (
    { runs }: StartRunsRequest,
    operations: Operations,
    call: IncomingCall,
  ) => {
    const { specs, unread } = readEach(runs, (run) => runRequest(run, payloadBytesMax));
    return { runs: await operations.runStartMany(specs, unread, requestIdOf(call)) };
  };
  const custom = {
    startGroup: groupMethod<StartRunsRequest, StartRunResponse>(context, {
      path: RunServiceService.startGroup.path,
      singlePath: RunServiceService.start.path,
      decode: decodeMessage(StartRunsRequest),
      responseSerialize: (runs) =>
        RunServiceService.startGroup.responseSerialize({ runs: [...runs] }),
      callsOf: ({ runs }) => runs.length,
      accept: ({ runs }, operations, requestId) =>
        operations.runStartGroup(
          runs.map((run) => runRequest(run, payloadBytesMax)),
          requestId,
        ),
      recover: (operations, requestId) => operations.runStartRecover(requestId),
    }),
    watch: serverStream(context, RunServiceService.watch, decodeMessage(WatchRunRequest), watch),
  };
  return serve(
    context,
    RunServiceDefinition,
    {
      start: (request, operations, call) =>
        operations.runStart(runRequest(request, payloadBytesMax), requestIdOf(call)),
      startEach: async ({ calls }, operations) => {
        if (calls.length > START_CALLS_MAX) {
          const message = `calls must have at most ${START_CALLS_MAX} items, got ${calls.length}`;
          throw new AppError("invalid_argument", message, { field: "calls" });
        }
        const answers = calls.map(async ({ run = StartRunRequest.fromPartial({}), requestId }) => {
          try {
            return { run: await operations.runStart(runRequest(run, payloadBytesMax), requestId) };
          } catch (error) {
            return errorFields(
              errorStatus(error, RunServiceService.startEach.path, context.logger),
            );
          }
        });
        return { answers: await Promise.all(answers) };
      },
      startMany,
      startUnique: startMany,
      recover: async ({ requestId }, operations) => ({
        runs: await operations.runStartRecover(requestId),
      }),
      get: async ({ runId, generation, ...range }, operations) =>
        runMessage(await operations.runGet(runId, range, generation)),
      getStep: async ({ runId, step, generation }, operations) => {
        const { output = "", ...details } = await operations.stepGet(runId, step, generation);
        return { ...details, output: Buffer.from(output) };
      },
      count: ({ filter = {} }, operations) =>
        forDisplay(operations).runCount(fromMessage(RunFilterSchema, filter, "filter.")),
      list: async ({ limit, cursor, ...conditions }, operations) => {
        const filter = fromMessage(RunFilterSchema, conditions);
        const { items, nextCursor } = await forDisplay(operations).runList({
          filter,
          limit,
          cursor,
        });
        return { runs: items.map(runEntryMessage), nextCursor };
      },
      listLogs: async (request, operations) => {
        const { items, nextCursor } = await operations.runLogList(request);
        return { lines: items.map(runLogLineMessage), nextCursor };
      },
      restart: ({ runId, input, decisions, repairCount, questionsId }, operations) =>
        operations.runRestart(runId, newInput(input), {
          decisions: decisionsOf(decisions),
          repairCount,
          questionsId,
        }),
      pause: ({ runId, reason }, operations) => operations.runPause(runId, presentText(reason)),
      resume: ({ runId }, operations) => operations.runResume(runId),
      delete: ({ runId }, operations) => operations.runDelete(runId),
      cancel: ({ runId, reason, force }, operations) =>
        operations.runCancel(runId, presentText(reason), force),
      signal: (request, operations, call) =>
        operations.runSignal(request.runId, signalOf(request, payloadBytesMax), requestIdOf(call)),
      send: (request, operations, call) =>
        operations.messageSend(messageOf(request, payloadBytesMax), requestIdOf(call)),
      ask: async (request, operations) => {
        const message = messageOf(request, payloadBytesMax);
        // A shutdown ends the wait.
        const wait = new AbortController();
        context.openStreams.add(wait);
        const { reply = "", ...asked } = await operations
          .messageAsk(message, { waitMs: request.waitMs, signal: wait.signal })
          .finally(() => context.openStreams.delete(wait));
        return { ...asked, reply: Buffer.from(reply) };
      },
      getState: async ({ to, name }, operations) => {
        const { runId, values } = await operations.stateGet(addressOf(to, payloadBytesMax), name);
        return { runId, values: values.map((one) => ({ ...one, value: Buffer.from(one.value) })) };
      },
      retry,
      planRetry: ({ runId, decisions }, operations) =>
        operations.runRetryPlan(runId, decisionsOf(decisions)),
      undo: ({ runId, step }, operations) => operations.runUndo(runId, step),
      dismiss: ({ runId, step, answer }, operations) =>
        operations.runDismiss(runId, step, factOf(answer)),
      rerun,
      skip,
      planRepair: ({ runId, kind, step, input, decisions, repairCount, questionsId }, operations) =>
        operations.runRepairPlan(runId, {
          kind: memberOf(REPAIR_KINDS, kind),
          step,
          repairCount,
          questionsId,
          input: newInput(input),
          decisions: decisionsOf(decisions),
        }),
      planRedrive: ({ jobId, repairCount }, operations) =>
        operations.redrivePlan(jobId, { repairCount }),
      listApprovals: (request, operations) => operations.approvalList(request),
      listRecords: async ({ runId, revision, code }, operations) => {
        const page = await operations.stepRecordList(runId, revision, code?.templates);
        return { ...page, records: page.records.map(recordMessage) };
      },
      getHistory: ({ runId }, operations) => operations.runHistoryGet(runId),
      changeMany,
      moveMany: ({ filter = {}, ...options }, operations) => {
        refuseUnset(sentFields(filter));
        return operations.runMoveMany({
          ...options,
          filter: fromMessage(RunFilterSchema, filter, "filter."),
        });
      },
      listUnresolved: ({ filter = {}, reason, ...options }, operations) =>
        forDisplay(operations).unresolvedStepList({
          ...options,
          filter: fromMessage(RunFilterSchema, filter, "filter."),
          reason: reason === undefined ? undefined : memberOf(UNRESOLVED_REASONS, reason),
        }),
      dismissMany: ({ steps, answer }, operations) =>
        operations.runDismissMany(
          steps.map((step) => fromMessage(ListedStep, step, "steps.")),
          factOf(answer),
        ),
      createToken: ({ key, ...request }, operations) =>
        operations.runTokenCreate({ ...request, key: key && tokenKeyOf(key) }),
      getApprovalLink: ({ runId, step }, operations) => operations.runApprovalLink(runId, step),
    },
    custom,
  );
}

function retry(
  { runId, decisions, repairCount, questionsId }: RetryRunRequest,
  operations: Operations,
): Promise<void> {
  return operations.runRetry(runId, decisionsOf(decisions), repairCount, questionsId);
}

function skip(
  { runId, step, decisions, repairCount, questionsId }: SkipStepRequest,
  operations: Operations,
): Promise<void> {
  return operations.runSkip(runId, step, decisionsOf(decisions), repairCount, questionsId);
}

function factOf(answer: string | undefined): Fact | undefined {
  return answer === undefined ? undefined : memberOf(FACTS, answer, "answer");
}

function decisionsOf(given: RetryRunRequest["decisions"]): readonly GivenDecision[] | undefined {
  return given?.items.map(({ result, ...one }) => ({
    ...one,
    result: result === "" ? undefined : checkedJson("result", result, MESSAGE_BYTES_MAX).text,
  }));
}

/**
 * With a slow database, changing a whole page of runs takes longer than the 30 s that a client waits. The SDKs follow the cursor,
 * so their pages can end early. REST keeps whole pages, because a script that expects fewer than 100 runs may make only one call.
 */
const CHANGE_PAGE_MS_MAX = 5_000;

function changeMany(
  { kind, filter, reason, decisions, ...options }: ChangeRunsRequest,
  operations: Operations,
): Promise<RunChangesView> {
  checkChangeFilter(sentFields(filter ?? {}), options.isDryRun);
  return operations.runChangeMany({
    ...options,
    pageMsMax: CHANGE_PAGE_MS_MAX,
    kind: memberOf(RUN_CHANGE_KINDS, kind),
    filter: fromMessage(RunFilterSchema, filter ?? {}, "filter."),
    reason: presentText(reason),
    decisions: decisionsOf(decisions),
  });
}

async function* watch(
  { runId, isEndOnly, ...range }: WatchRunRequest,
  operations: Operations,
  signal: AbortSignal,
): AsyncGenerator<Run, void, undefined> {
  for await (const run of operations.watchRun(runId, signal, isEndOnly, range))
    yield runMessage(run);
}
