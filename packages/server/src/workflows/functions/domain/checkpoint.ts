/**
 * Checkpoints, by which a worker appends to a history, and their validation. `checkRecord` validates each record and the worker's
 * permissions before any transaction. `acceptedRecords` then drops, under the run's lock, what is repeated or must not start.
 */
import type { PlannedUndo, PlanRequest } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { checkWorkName } from "../../../base/names.ts";
import { isPermitted, type Caller } from "../../../base/scope.ts";
import { withoutReferences } from "../../../base/secret-text.ts";
import { readInstant } from "../../../base/time/instant.ts";
import { checkTags } from "../../../engine/jobs/domain/check-spec.ts";
import type { AttemptRef } from "../../../engine/jobs/domain/job.ts";
import { checkedRequest } from "../../graphs/domain/wait.ts";
import type { StepDefinition } from "../../definitions/domain/definition.ts";
import { readLoneStep } from "../../definitions/domain/read-definition.ts";
import { jobOf } from "../../definitions/domain/step-job.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import type { CheckedRecord, Request } from "./checked-record.ts";
import { isOvertaken, type StepRecord } from "./history.ts";
import { readOutgoing } from "./outgoing-request.ts";
import { readStepLimits } from "./step-limit.ts";

export interface SentRecord extends Omit<CheckedRecord, "limits" | "request"> {
  /** On a record with the state `waiting`: what the server must do, in the form of a step of a workflow definition. */
  readonly request?: unknown;
  readonly limits?: unknown;
  readonly fillsSecrets?: boolean | undefined;
}

export interface Checkpoint<Sent = CheckedRecord> extends AttemptRef {
  readonly runId: string;
  /** The revision up to which the worker knows the history. */
  readonly revision: number;
  readonly records: readonly Sent[];
  /** The function only waits for calls, so the answer may wait for the end of one. */
  readonly awaitsCall?: boolean | undefined;
  readonly planRequest?: PlanRequest | undefined;
}

export interface HistoryPage {
  readonly revision: number;
  readonly records: readonly StepRecord[];
  readonly hasMore: boolean;
}

export interface CheckpointAck extends AttemptRef, HistoryPage {
  /** The attempt no longer runs this function, and nothing was written. */
  readonly isStale: boolean;
  /** The run is paused or its job is being stopped, so no step may start. */
  readonly isHeld: boolean;
  readonly plan?: readonly PlannedUndo[] | undefined;
}

/** Whether a record only has to be appended: it needs no decision. */
export function isPlain({
  record: { kind, state },
  returned = [],
  warning,
}: CheckedRecord): boolean {
  // These change the run's mailbox.
  if (kind === "reply" || kind === "publish") return false;
  return state !== "waiting" && state !== "cancelled" && returned.length === 0 && !warning;
}

/** Whether a record asks for permits, or gives them back. */
export function isLimited({ limits, release }: CheckedRecord): boolean {
  return (limits ?? release) !== undefined;
}

/**
 * The records of a checkpoint that are applied. Dropping the others makes a repeated checkpoint harmless, and keeps a paused run from
 * starting work. Results are kept in a paused run too, because their effects have happened.
 *
 * @param unknown the records of the history that the worker had not read when it sent the checkpoint
 * @param isPausedOrStopping no step may start
 */
export function acceptedRecords(
  records: readonly CheckedRecord[],
  unknown: readonly StepRecord[],
  isPausedOrStopping: boolean,
): readonly CheckedRecord[] {
  const byName = Map.groupBy(unknown, ({ name }) => name);
  return records.filter(({ record, request, limits, release }) => {
    // `release` only gives the permits of an attempt back, and is not stored. `limits` asks for permits, and `request` for a wait.
    if (release !== undefined) return true;
    // Any unread record of this step may be the answer to this very request, so the worker must read it before it asks again. If the answer
    // was a grant, `isOvertaken` would take the repeated request for the outcome of the running attempt, and the step would ask for permits
    // that it already has.
    if (limits !== undefined) return !isPausedOrStopping && !byName.has(record.name);
    if (byName.get(record.name)?.some((other) => isOvertaken(record, other)) === true) return false;
    // A `running` record without a duration asks to start a step. With a duration, it only reports code that already runs.
    const isAnnounced = record.state === "running" && record.durationMs === undefined;
    // A request with the kind `step` starts no work: it reports a failed attempt, which has happened and must be counted.
    return (
      !isPausedOrStopping || (!isAnnounced && (request === undefined || record.kind === "step"))
    );
  });
}

/**
 * Validates a worker's record. A request that is invalid, or that the worker has no permission for, becomes a failed record of its step.
 * The function gets that error, and the other records of the checkpoint are not affected.
 */
export function checkRecord(
  sent: SentRecord,
  caller: Caller,
  payloadBytesMax: number,
): CheckedRecord {
  if (sent.release !== undefined) return { record: sent.record, release: sent.release };
  const { returned = [], idempotencyKey, warning, sparesBegun } = sent;
  const record =
    returned.length === 0
      ? sent.record
      : { ...sent.record, returned: returned.map(({ arrival = 0 }) => arrival) };
  if (record.state !== "waiting") return { record, returned, warning, sparesBegun };
  try {
    if (sent.limits !== undefined && record.kind === "step")
      return { record, limits: readStepLimits(sent.limits), returned, warning };
    const request = requestOf(sent, caller, payloadBytesMax);
    return { record, request, returned, idempotencyKey, warning };
  } catch (error) {
    if (!(error instanceof StepProblem || error instanceof AppError)) throw error;
    return {
      record: { ...record, state: "failed", error: { code: error.code, message: error.message } },
      returned,
    };
  }
}

/** Reads the request of a waiting step. It runs with the worker's identity, which must be allowed to start that work directly. */
function requestOf(sent: SentRecord, caller: Caller, payloadBytesMax: number): Request {
  const { kind } = sent.record;
  if (kind === "send" || kind === "ask" || kind === "join")
    return readOutgoing(kind, sent, caller, payloadBytesMax);
  const { step, problems } = readLoneStep(sent.request);
  refuse(problems[0]);
  const { task, workflow, wait, approval, keyOnFailure } = step;
  if (kind === "task" && task !== undefined) {
    refuse(checkWorkName("task", task) ?? checkTags(step.tags));
    if (!isPermitted(caller, "jobs:submit") || caller.tasks?.has(task) === false)
      throw denied(caller, `jobs:submit for the task ${JSON.stringify(task)}`);
    const text = inputOf(step, payloadBytesMax);
    // The input may come from an untrusted source. Unless the code asks for secrets, text that looks like a reference to one stays text.
    const input = sent.fillsSecrets === true ? step.input : withoutReferences(step.input, text);
    return { target: task, job: jobOf({ ...step, input }), delayMs: step.delayMs, keyOnFailure };
  }
  if (kind === "workflow" && workflow !== undefined) {
    refuse(checkWorkName("workflow", workflow));
    if (!isPermitted(caller, "runs:start") || caller.tasks !== undefined)
      throw denied(caller, "runs:start without a restriction to tasks");
    const called = { name: workflow, version: step.workflowVersion };
    const input = inputOf(step, payloadBytesMax);
    return { target: workflow, run: { workflow: called, input }, keyOnFailure };
  }
  if (kind === "approval" && approval !== undefined) return approvalOf(approval);
  const isWait =
    kind === "signal" ? wait?.signal !== undefined : kind === "sleep" || kind === "step";
  if (wait === undefined || !isWait || (kind !== "signal" && wait.signal !== undefined))
    throw new StepProblem(
      "invalid_argument",
      `The request does not fit a step of the kind ${kind}.`,
    );
  const until = wait.until === undefined ? undefined : readInstant(wait.until);
  if (until !== undefined && until.kind !== "instant" && until.kind !== "date")
    throw new StepProblem("invalid_argument", "until must be an instant");
  return { target: wait.signal, forMs: wait.forMs, untilMs: until?.ms };
}

function approvalOf({
  timeoutMs,
  approvers,
  ...given
}: NonNullable<StepDefinition["approval"]>): Request {
  const details = given.details === undefined ? undefined : JSON.stringify(given.details);
  return { forMs: timeoutMs, approvers, ...checkedRequest(given.title, details) };
}

function inputOf({ input = null }: StepDefinition, bytesMax: number): string {
  const text = JSON.stringify(input);
  const bytes = Buffer.byteLength(text);
  if (bytes <= bytesMax) return text;
  throw new StepProblem(
    "payload_too_large",
    `input must be at most ${bytesMax} bytes, got ${bytes}`,
  );
}

function denied({ name }: Caller, needed: string): StepProblem {
  return new StepProblem(
    "permission_denied",
    `The worker's identity ${JSON.stringify(name)} needs ${needed}.`,
  );
}

function refuse(problem: { readonly message: string } | undefined): void {
  if (problem !== undefined) throw new StepProblem("invalid_argument", problem.message);
}
