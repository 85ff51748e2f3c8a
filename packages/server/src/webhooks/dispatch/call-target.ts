/** Submits the job, starts the run or sends the signal of a delivery: through the pipeline, as a caller that may do only that. */
import assert from "node:assert/strict";

import { AppError } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import { show } from "../../base/names.ts";
import type { Caller, Permission, Scope } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import type { JobSpec, SubmitResult } from "../../engine/jobs/domain/job-spec.ts";
import { exposesSecret } from "../../engine/jobs/domain/secret-use.ts";
import { idempotencyTaken } from "../../engine/submit/store/job-enqueue.ts";
import { jobGet } from "../../engine/jobs/store/job-read.ts";
import { signalNeeds } from "../../workflows/definitions/domain/approval-signal.ts";
import { messageFind } from "../../workflows/mailboxes/store/run-message.ts";
import type { RunRequest } from "../../workflows/runs/domain/run-request.ts";
import type { StartedRun } from "../../workflows/runs/domain/run-view.ts";
import { runFull } from "../../workflows/runs/store/run-read.ts";
import { inputOf, runKeysOf, type Delivery, type RunKeys } from "../domain/delivery.ts";
import { callerNameOf, type WebhookDefinition } from "../domain/webhook.ts";
import { deliveryCommitted } from "../store/delivery.ts";
import { keepLateSignal, type Signals } from "./late-signals.ts";
import { runsCorrelated } from "../store/webhook.ts";
import type { Asked, AskOptions, Message } from "../../workflows/runs/domain/message.ts";
import { fillKey } from "../../base/expression/trigger.ts";

/** The operations that webhooks call. */
interface Targets extends Signals {
  appEventEmit(
    event: { name: string; payload: string; id: string },
    requestId: string,
  ): Promise<unknown>;
  submit(
    specs: readonly JobSpec[],
    unread: [],
    requestId: string,
  ): Promise<readonly SubmitResult[]>;
  runStart(request: RunRequest, requestId: string): Promise<StartedRun>;
  messageAsk(message: Message, options: AskOptions): Promise<Asked>;
}

export interface TargetParts {
  readonly db: Database;
  readonly payloadBytesMax: number;
  readonly enterAs: (caller: Caller, namespace: string) => Targets | Promise<Targets>;
}

interface TargetCall {
  readonly webhook: WebhookDefinition;
  readonly delivery: Delivery;
  readonly requestId: string;
}

interface TargetAnswer {
  readonly outcome: "accepted" | "discarded";
  readonly jobId?: string;
  readonly runId?: string;
  readonly isStart?: boolean;
  readonly reason?: string;
}

/** The permissions that a webhook has, and that saving it needs. */
export function permissionsOf({
  task,
  input,
  emit,
  signal,
  startInput,
  replyTimeoutMs,
}: WebhookDefinition): readonly Permission[] {
  if (task !== undefined)
    return exposesSecret({ task, input }) ? ["jobs:submit", "workflows:change"] : ["jobs:submit"];
  if (emit !== undefined) return ["app_events:emit"];
  if (signal === undefined) return ["runs:start"];
  const needed = [...signalNeeds(signal)];
  if (startInput !== undefined) needed.push("runs:start");
  if (replyTimeoutMs !== undefined) needed.push("payloads:read");
  return needed;
}

function enter(
  { enterAs }: TargetParts,
  { namespace, caller: { address } }: Scope,
  webhook: WebhookDefinition,
): Targets | Promise<Targets> {
  const permissions = new Set(permissionsOf(webhook));
  return enterAs({ name: callerNameOf(webhook.name), permissions, address }, namespace);
}

/** The reply to a delivery that a run has got, as JSON text. @throws AppError reply_timed_out, no_reply */
export async function awaitReply(
  parts: TargetParts,
  scope: Scope,
  { webhook, delivery, requestId: id }: TargetCall,
  runId: string,
): Promise<string> {
  const { workflow = "", signal: name = "", replyTimeoutMs: waitMs } = webhook;
  const { uniqueKey: key } = runKeysOf(webhook, delivery);
  const message = { to: key === undefined ? runId : { workflow, key }, name, id, payload: "null" };
  const operations = await enter(parts, scope, webhook);
  const { reply } = await operations.messageAsk(message, { waitMs, isSent: true });
  if (reply !== undefined) return reply;
  throw new AppError(
    "reply_timed_out",
    `Run ${runId} has not replied within ${waitMs} ms. Send the same delivery again to get its reply.`,
    { runId },
  );
}

/** @throws AppError of the operation; run_not_found, change_refused */
export async function callTarget(
  parts: TargetParts,
  scope: Scope,
  { webhook, delivery, requestId }: TargetCall,
): Promise<TargetAnswer> {
  const [{ db, payloadBytesMax }, { namespaceId }] = [parts, scope];
  const { task, workflow, signal, startInput, replyTimeoutMs } = webhook;
  const input = inputOf(webhook, delivery, payloadBytesMax);
  const operations = await enter(parts, scope, webhook);
  const keys = runKeysOf(webhook, delivery);
  const tagged =
    webhook.tag === undefined ? {} : { tags: [fillKey("tag", webhook.tag, delivery.values)] };
  if (webhook.emit !== undefined) {
    const event = {
      name: webhook.emit,
      payload: input,
      id: keys.idempotencyKey ?? requestId,
      ...tagged,
    };
    try {
      await operations.appEventEmit(event, requestId);
      return { outcome: "accepted" };
    } catch (error) {
      if (!(error instanceof AppError) || error.code !== "idempotency_conflict") throw error;
      return { outcome: "discarded", reason: error.message };
    }
  }
  if (signal === undefined) {
    const { correlationId, idempotencyKey, uniqueKey } = keys;
    try {
      if (task !== undefined) {
        // The template may name secrets, and has escaped what it inserted from the request.
        const spec = { task, input, idempotencyKey, fillSecrets: true, ...tagged };
        const [job] = await operations.submit([{ ...spec, mayLackLimitKey: true }], [], requestId);
        assert(job !== undefined, "a submit answers for each job");
        return { outcome: "accepted", jobId: job.jobId, isStart: !job.isDuplicate };
      }
      assert(workflow !== undefined, "a webhook has a target");
      const request = { workflow, input, correlationId, idempotencyKey, uniqueKey, ...tagged };
      const { runId, isDuplicate } = await operations.runStart(
        { ...request, mayLackLimitKey: true },
        requestId,
      );
      return { outcome: "accepted", runId, isStart: !isDuplicate };
    } catch (error) {
      // Two events for one change differ in their ids. After an error the sender would retry until the key has expired.
      const holder = await withRetry(db, () => sameTargetHolder(db, namespaceId, webhook, error));
      if (holder === undefined) throw error;
      const reason = `The idempotency key ${JSON.stringify(idempotencyKey)} was already used, with another input.`;
      return { outcome: "discarded", ...holder, reason };
    }
  }
  const start =
    startInput === undefined
      ? undefined
      : { input: inputOf({ ...webhook, input: startInput }, delivery, payloadBytesMax), ...tagged };
  const to =
    keys.uniqueKey === undefined
      ? await withRetry(db, () => findRun(db, namespaceId, keys, workflow))
      : { workflow: workflow ?? "", key: keys.uniqueKey, start };
  try {
    if (typeof to === "string" && replyTimeoutMs === undefined) {
      await operations.runSignal(to, { name: signal, payload: input }, requestId);
      return { outcome: "accepted", runId: to };
    }
    const message = {
      to,
      name: signal,
      payload: input,
      id: requestId,
      isIdDerived: true,
      mayLackLimitKey: true,
    };
    const { runId } = await (replyTimeoutMs === undefined
      ? operations.messageSend(message, requestId)
      : operations.messageAsk(message, { waitMs: 0, requestId }));
    const sent = start && (await withRetry(db, () => messageFind(db, namespaceId, to, requestId)));
    return { outcome: "accepted", runId, isStart: sent?.is_start === true };
  } catch (error) {
    // A failed run can be retried, and then needs the signal.
    const isOver =
      error instanceof AppError &&
      error.code === "run_finished" &&
      error.details["state"] !== "failed";
    if (!isOver || replyTimeoutMs !== undefined) throw error;
    const runId = String(error.details["runId"]);
    const address = typeof to === "string" ? undefined : { workflow: to.workflow, key: to.key };
    const late = { webhook: webhook.name, runId, address, name: signal, payload: input, requestId };
    // A concurrent repeat may have delivered the signal, and so have ended the run.
    if ((await withRetry(db, () => deliveryCommitted(db, namespaceId, requestId))) === undefined)
      await keepLateSignal(db, namespaceId, { ...late, ...tagged }, error);
    return { outcome: "discarded", runId, reason: error.message };
  }
}

/** The job or run that an idempotency conflict names, unless it is of another task or workflow and so does other work. */
async function sameTargetHolder(
  db: Database,
  namespaceId: number,
  { task, workflow }: WebhookDefinition,
  error: unknown,
): Promise<Pick<TargetAnswer, "jobId" | "runId"> | undefined> {
  if (!(error instanceof AppError) || error.code !== "idempotency_conflict") return undefined;
  const { jobId, runId } = error.details;
  if (typeof jobId === "string")
    return (await jobGet(db, namespaceId, jobId))?.task === task ? { jobId } : undefined;
  if (typeof runId !== "string") return undefined;
  return (await runFull(db, namespaceId, runId))?.workflow === workflow ? { runId } : undefined;
}

async function findRun(
  db: Database,
  namespaceId: number,
  { runId, correlationId, idempotencyKey }: RunKeys,
  workflow: string | undefined,
): Promise<string> {
  const run = workflow === undefined ? "run" : `run of ${show(workflow)}`;
  if (correlationId !== undefined) {
    const [id, other] = await runsCorrelated(db, namespaceId, correlationId, workflow);
    const key = `the correlation id ${show(correlationId)}`;
    if (id === undefined) throw new AppError("run_not_found", `No unfinished ${run} has ${key}.`);
    if (other === undefined) return id;
    throw new AppError("change_refused", `Both run ${id} and run ${other} have ${key}.`);
  }
  const [holder] =
    idempotencyKey === undefined
      ? []
      : await idempotencyTaken(db, namespaceId, [`run ${idempotencyKey}`]);
  const id = holder?.job_id ?? runId ?? "";
  const found = isUuid(id) ? await runFull(db, namespaceId, id) : undefined;
  if (found !== undefined && found.workflow === (workflow ?? found.workflow)) return found.id;
  throw new AppError(
    "run_not_found",
    idempotencyKey === undefined
      ? `No ${run} has the id ${show(id)}.`
      : `No ${run} has the idempotency key ${show(idempotencyKey)}. A key expires BATON_IDEMPOTENCY_MS after its run has ended.`,
  );
}
