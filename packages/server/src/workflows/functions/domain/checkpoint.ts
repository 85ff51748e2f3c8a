/** What workers send about a durable function, and how it is checked. */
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
  /** Of a record that waits: a step of a definition. */
  readonly request?: unknown;
  readonly limits?: unknown;
  readonly fillsSecrets?: boolean | undefined;
}

export interface Checkpoint<Sent = CheckedRecord> extends AttemptRef {
  readonly runId: string;
  /** The worker knows the history up to this one. */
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
  readonly isStale: boolean;
  readonly isHeld: boolean;
  readonly plan?: readonly PlannedUndo[] | undefined;
}

/** Whether a record only has to be appended: it needs no decision. */
export function isPlain({
  record: { kind, state },
  returned = [],
  warning,
}: CheckedRecord): boolean {
  if (kind === "reply" || kind === "publish") return false;
  return state !== "waiting" && state !== "cancelled" && returned.length === 0 && !warning;
}

/** Whether a record asks for permits, or gives them back. */
export function isLimited({ limits, release }: CheckedRecord): boolean {
  return (limits ?? release) !== undefined;
}

/** The records of a checkpoint that count. @param unknown those that its worker has not read @param isHeld no step may start */
export function acceptedRecords(
  records: readonly CheckedRecord[],
  unknown: readonly StepRecord[],
  isHeld: boolean,
): readonly CheckedRecord[] {
  const byName = Map.groupBy(unknown, ({ name }) => name);
  return records.filter(({ record, request, limits, release }) => {
    if (release !== undefined) return true;
    if (limits !== undefined) return !isHeld && !byName.has(record.name);
    if (byName.get(record.name)?.some((other) => isOvertaken(record, other)) === true) return false;
    const isAnnounced = record.state === "running" && record.durationMs === undefined;
    // The failed attempt of a step has happened, and must be counted.
    return !isHeld || (!isAnnounced && (request === undefined || record.kind === "step"));
  });
}

/** A request that is invalid, or that the worker has no right to, fails its step. */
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
