/**
 * Lets the server deliver outbox entries with the relay's code. Where a relay would call gRPC, this route calls the operations directly.
 */
import {
  BatonError,
  CLAIM_ENTRIES_MAX,
  ClientValues,
  entryDelete,
  payloadFields,
  type EntryRequest,
  type Line,
  type Route,
} from "@baton/sdk/internal";

import { jobSpecFromMessage } from "../../requests/job-spec-message.ts";
import { messageOf } from "../../requests/message-request.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { heldBytesOf } from "../../base/json/json-outline.ts";
import { PROCESS_BUDGET } from "../../base/memory/memory-budget.ts";
import { sdkLogger } from "../../base/sdk-logger.ts";
import type { Core } from "../../engine/core.ts";
import { outboxClaim, poolOf, type TakenEntry } from "../store/outbox.ts";
import { runRequest, signalOf } from "../../requests/run-request.ts";
import { eventOf } from "../../requests/event-request.ts";

/**
 * A claim hides entries from other servers for this long, even if its server is killed. A slower delivery may be repeated, without a second
 * effect.
 */
const CLAIM_MS = 3_000;

export interface OwnRoute extends Route<TakenEntry> {
  /** Whether another claim should follow at once. A needless claim would compete with the start of the handler. */
  mayHaveMore(isPolled: boolean): boolean;
  /** Of the entries that it has claimed for the first time. */
  newCount(): number;
}

/** For one claim. @param enterToRecover without the role, whose missing permission may be why an entry is given up */
export function routeOf(
  { db, logger, onError, payloadBytesMax }: Core,
  namespace: string,
  line: Line,
  enter: () => Operations | Promise<Operations>,
  enterToRecover: typeof enter,
): OwnRoute {
  let entered: ReturnType<typeof enter> | undefined;
  const call = async <Answer>(
    work: (operations: Operations) => Promise<Answer>,
    open = () => (entered ??= enter()),
  ): Promise<Answer> => {
    try {
      return await work(await open());
    } catch (error) {
      if (error instanceof AppError) throw new BatonError(error.code, error.message, error.details);
      onError(error);
      throw new BatonError("internal", "The server failed. Its log has the cause.");
    }
  };
  const values = new ClientValues(
    {
      limits: () => call((operations) => operations.valueLimits()),
      childInput: () => Promise.resolve(undefined),
      store: () => ({
        put: (part) => call((operations) => operations.valuePartPut(part)),
        get: (part) => call((operations) => operations.valuePartGet(part)),
      }),
    },
    undefined,
  );
  values.keepsEncoded = true;
  const pool = poolOf(db);
  let claimed: readonly TakenEntry[] = [];
  return {
    pool,
    values,
    line,
    logger: sdkLogger(logger),
    claim: async () => (claimed = await outboxClaim(db, namespace, CLAIM_MS)),
    newCount: () => claimed.filter(({ attempts }) => attempts === 1).length,
    mayHaveMore: (isPolled) =>
      claimed.length >= (isPolled ? CLAIM_ENTRIES_MAX : 2) ||
      claimed.some(({ kind, options }) => kind !== "event" && options.includes('"debounce"')),
    send: (request, entry) =>
      PROCESS_BUDGET.inTurn("outbox", bytesOf(request), () =>
        call((operations) => send(operations, request, entry, payloadBytesMax)),
      ),
    emitFirst: (requests, entries) =>
      call(async (operations) => {
        const events = requests.map((request) => eventOf(request, payloadBytesMax));
        const requestIds = entries.map(({ requestId }) => requestId);
        return (await operations.appEventEmitGroup(events, requestIds)).length;
      }),
    recover: ({ kind, requestId }) => {
      return call<readonly unknown[]>(
        (operations) =>
          kind === "job"
            ? operations.submitRecover(requestId)
            : operations.runStartRecover(requestId),
        enterToRecover,
      );
    },
    // Writing a new receipt deletes its entry. A repeated entry or a signal can be accepted without a new receipt, so these are deleted
    // here.
    finish: async (ids) => {
      if (claimed.some(({ kind, attempts }) => kind === "signal" || attempts > 1))
        await entryDelete(pool, ids);
    },
  };
}

/** Large values are references by now. */
function bytesOf(request: EntryRequest): number {
  return payloadFields(request).reduce((sum, { content }) => sum + heldBytesOf(content), 0);
}

function send(
  operations: Operations,
  request: EntryRequest,
  { requestId, jobId }: TakenEntry,
  bytesMax: number,
): Promise<unknown> {
  if ("task" in request) {
    const spec = jobSpecFromMessage(request, bytesMax);
    return operations.submit([spec], [], requestId, jobId ?? undefined);
  }
  if ("event" in request) return operations.appEventEmit(eventOf(request, bytesMax), requestId);
  if ("runId" in request)
    return operations.runSignal(request.runId, signalOf(request, bytesMax), requestId);
  if ("payload" in request) return operations.messageSend(messageOf(request, bytesMax), requestId);
  return operations.runStart(runRequest(request, bytesMax), requestId);
}
