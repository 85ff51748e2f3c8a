/** baton.v1.JobService. */
import {
  type CancelRequest,
  type CancelResponse,
  encoderOf,
  JobServiceDefinition,
  JobServiceService,
  JobSpec,
  type RedriveRequest,
  type RedriveResponse,
  SubmitManyRequest,
  SubmitManyResponse,
  SubmitResponse,
  WatchRequest,
  type WatchResponse,
} from "@baton/sdk/contract";

import { forDisplay } from "../../../app/display.ts";
import { SEARCH_KINDS } from "../../../app/domain/search-view.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { memberOf } from "../../../base/pages.ts";
import type {
  JobSpec as DomainJobSpec,
  SubmitResult,
} from "../../../engine/jobs/domain/job-spec.ts";
import type { ReadSpecs } from "../../../requests/read-each.ts";
import { decodeMessage } from "../decode.ts";
import { requestIdOf } from "../entrance-request.ts";
import { refusedBulk } from "../error-bounds.ts";
import { groupMethod } from "../group-method.ts";
import { clientStream, type MethodContext, type Method, serverStream, unary } from "../methods.ts";
import { presentText } from "../../../requests/present.ts";
import { serve } from "../serve.ts";
import {
  changeFilterFromMessage,
  changeFromMessage,
  jobFilterFromMessage,
  targetFromMessage,
} from "./filter-message.ts";
import { jobEventMessage, jobMessage, logLineMessage } from "./job-message.ts";
import { jobOfCall, jobsOfCall } from "./submitted-jobs.ts";
import { submitStream } from "./submit-stream.ts";

/** @param payloadBytesMax largest input of a job, in bytes */
export function jobMethods(context: MethodContext, payloadBytesMax: number): readonly Method[] {
  const service = JobServiceService;
  const submit = { ...service.submit, responseSerialize: encoderOf(SubmitResponse) };
  const custom = {
    // Each handler converts its message before its first await. The message can then be collected while the submit waits for the database.
    submit: unary(context, submit, decodeMessage(JobSpec), (message, operations, call) =>
      submitOne(operations, jobOfCall(call, message, payloadBytesMax), requestIdOf(call)),
    ),
    submitGroup: submitGroupMethod(context, payloadBytesMax),
    submitMany: unary(
      context,
      service.submitMany,
      decodeMessage(SubmitManyRequest),
      ({ jobs, reportRefused }, operations, call) =>
        submitMany(operations, jobsOfCall(call, jobs, payloadBytesMax), {
          reportsRefused: reportRefused === true,
          requestId: requestIdOf(call),
        }),
    ),
    submitStream: clientStream(
      context,
      service.submitStream,
      decodeMessage(SubmitManyRequest),
      (call, operations) =>
        submitStream(call, {
          operations,
          payloadBytesMax,
          path: service.submitStream.path,
          logger: context.logger,
        }),
    ),
    watch: serverStream(context, service.watch, decodeMessage(WatchRequest), watch),
  };
  return serve(
    context,
    JobServiceDefinition,
    {
      recover: async ({ requestId }, operations) => ({
        jobs: await operations.submitRecover(requestId),
      }),
      releaseReceipts: ({ requestIds }, operations) => operations.receiptRelease(requestIds),
      getOrderKeys: ({ entries }, operations) =>
        operations.orderKeysGet(
          entries.map(({ id = "", kind = "", name = "", content = "", options = "" }) => ({
            id,
            kind,
            name,
            content,
            options,
          })),
        ),
      get: async ({ jobId }, operations) =>
        jobMessage(
          ...(await Promise.all([operations.jobGet(jobId), operations.attemptList(jobId)])),
        ),
      find: (key, operations) => operations.jobFind(key),
      list: async ({ filter, cursor, hideEndedFunctions, ...options }, operations) => {
        const given = filter && jobFilterFromMessage(filter);
        const hides = hideEndedFunctions === true && (given?.task ?? given?.jobIds) === undefined;
        const page = await forDisplay(operations).jobList({
          ...options,
          filter: hides ? { ...given, hideEndedFunctions } : given,
          cursor: presentText(cursor),
        });
        return { ...page, jobs: page.items.map((job) => jobMessage(job)) };
      },
      count: async ({ filter, includeKinds }, operations) => {
        const {
          counts,
          isPartial,
          kinds = [],
          countedAt,
        } = await forDisplay(operations).jobCount(jobFilterFromMessage(filter), { includeKinds });
        const states = Object.entries(counts).map(([state, count]) => ({ state, count }));
        return { counts: states.filter(({ count }) => count > 0), isPartial, kinds, countedAt };
      },
      listErrors: ({ filter, limit }, operations) =>
        forDisplay(operations).errorList(jobFilterFromMessage(filter), limit),
      search: ({ kind, ...options }, operations) =>
        forDisplay(operations).search({
          ...options,
          kind: kind === "" ? undefined : memberOf(SEARCH_KINDS, kind),
        }),
      change: ({ jobId, change, reason }, operations) =>
        operations.jobChange(jobId, changeFromMessage(change), presentText(reason)),
      delete: ({ jobId }, operations) => operations.jobDelete(jobId),
      cancel,
      redrive,
      listLogs: async ({ attempt, cursor, ...options }, operations) => {
        const page = await operations.logList({
          ...options,
          attempt: attempt || undefined,
          cursor: presentText(cursor),
        });
        return { ...page, lines: page.items.map(logLineMessage) };
      },
    },
    custom,
  );
}

function submitGroupMethod(context: MethodContext, payloadBytesMax: number): Method {
  const encode = encoderOf(SubmitManyResponse);
  return groupMethod<SubmitManyRequest, SubmitResult>(context, {
    path: JobServiceService.submitGroup.path,
    singlePath: JobServiceService.submit.path,
    decode: decodeMessage(SubmitManyRequest),
    responseSerialize: (results) => encode({ jobs: [...results] }),
    callsOf: ({ jobs }) => jobs.length,
    accept: ({ jobs }, operations, requestId, call) => {
      const { specs, unread } = jobsOfCall(call, jobs, payloadBytesMax);
      return unread.length > 0 ? Promise.resolve([]) : operations.submitGroup(specs, requestId);
    },
    recover: (operations, requestId) => operations.submitRecover(requestId),
  });
}

async function submitOne(
  operations: Operations,
  spec: DomainJobSpec,
  requestId: string | undefined,
): Promise<SubmitResult> {
  const [result] = await operations.submit([spec], [], requestId);
  if (result === undefined) throw new Error("submit answered nothing for one job");
  return result;
}

async function submitMany(
  operations: Operations,
  { specs, unread }: ReadSpecs<DomainJobSpec>,
  call: { readonly reportsRefused: boolean; readonly requestId: string | undefined },
): Promise<SubmitManyResponse> {
  try {
    return { jobs: [...(await operations.submit(specs, unread, call.requestId))] };
  } catch (error) {
    const refused = call.reportsRefused ? refusedBulk(error) : undefined;
    if (refused === undefined) throw error;
    return { jobs: [], refused };
  }
}

async function cancel(request: CancelRequest, operations: Operations): Promise<CancelResponse> {
  const target = targetFromMessage(request);
  const reason = presentText(request.reason);
  switch (target.kind) {
    case "job": {
      const { state } = await operations.cancel(target.jobId, reason);
      return {
        cancelledCount: state === "cancelled" ? 1 : 0,
        requestedCount: state === "running" ? 1 : 0,
        hasMore: false,
      };
    }
    case "filter":
      return operations.cancelMany(changeFilterFromMessage(target.filter), request.limit, reason);
  }
}

async function redrive(request: RedriveRequest, operations: Operations): Promise<RedriveResponse> {
  const target = targetFromMessage(request);
  switch (target.kind) {
    case "job":
      await operations.redrive(target.jobId, { repairCount: request.repairCount });
      return { redrivenCount: 1, hasMore: false };
    case "filter":
      return operations.redriveMany(changeFilterFromMessage(target.filter), request.limit);
  }
}

async function* watch(
  request: WatchRequest,
  operations: Operations,
  signal: AbortSignal,
): AsyncIterable<WatchResponse> {
  const target = targetFromMessage(request);
  switch (target.kind) {
    case "job":
      if (request.afterSequence !== undefined) {
        throw new AppError(
          "invalid_argument",
          "after_sequence requires a filter: watching one job always starts with its current state.",
          { field: "afterSequence" },
        );
      }
      for await (const job of operations.watchJob(target.jobId, signal)) {
        yield { sequence: 0, at: undefined, job: jobMessage(job) };
      }
      return;
    case "filter": {
      const filter = jobFilterFromMessage(target.filter);
      const { afterSequence, includesPositions } = request;
      const events = operations.watchEvents(filter, afterSequence, signal, includesPositions);
      for await (const event of events) {
        yield {
          sequence: event.sequence,
          at: event.at,
          job: event.jobId === undefined ? undefined : jobEventMessage(event),
        };
      }
    }
  }
}
