/**
 * Checks who may decide about an approval step, and reads the decision from the payload of the approval's signal. Graphs and durable
 * functions both use it. So do repairs: an operator must be an approver of each approval that a repair affects.
 */
import { cutText } from "../../../base/cut-text.ts";
import { isJsonObject } from "../../../base/json/exact-json.ts";
import { REASON_CHARACTERS_MAX } from "../../../base/limits.ts";
import type { Caller } from "../../../base/scope.ts";
import {
  ForbiddenChange,
  RefusedChange,
  type ApprovalDecision,
} from "../../runs/domain/decision.ts";
import type { Approvers } from "../../definitions/domain/program.ts";

export type Approver = Pick<Caller, "name" | "roles">;

/** Only the listed names and roles may decide. Administrators are not exempt. */
export function isApprover(approvers: Approvers | undefined, by: Approver | undefined): boolean {
  if (approvers === undefined) return true;
  const { names = [], roles = [] } = approvers;
  return (
    by !== undefined &&
    (names.includes(by.name) || (by.roles ?? []).some((role) => roles.includes(role)))
  );
}

/** @throws ForbiddenChange */
export function requireApprover(
  step: string,
  approvers: Approvers | undefined,
  by: Approver | undefined,
): void {
  if (isApprover(approvers, by)) return;
  const { names = [], roles = [] } = approvers ?? {};
  const allowed = [...names, ...roles.map((role) => `the role ${role}`)].join(", ");
  throw new ForbiddenChange(
    `${JSON.stringify(by?.name ?? "The caller")} is not an approver of step ${step}. Its approvers are: ${allowed}.`,
  );
}

/** What the payload of an approval's signal says. @throws RefusedChange */
export function readDecision(payload: unknown): Omit<ApprovalDecision, "by"> {
  const isApproved = verdictOf(payload);
  const { comment } = isJsonObject(payload) ? payload : {};
  if (typeof isApproved !== "boolean") {
    const got = cutText(JSON.stringify(payload), 100);
    throw new RefusedChange(`A decision must have isApproved, true or false, got ${got}`);
  }
  const text = typeof comment === "string" ? comment : "";
  return { isApproved, comment: cutText(text, REASON_CHARACTERS_MAX) };
}

/** The object of a decision in the audit log: `<run> <step>: approved`. It never throws, as refused decisions are recorded too. */
export function decisionText(runId: string, step: string, payload: unknown): string {
  const isApproved = verdictOf(payload);
  if (typeof isApproved !== "boolean") return `${runId} ${step}`;
  return `${runId} ${cutText(step, STEP_CHARACTERS_SHOWN)}: ${isApproved ? "approved" : "rejected"}`;
}

/** Leaves room for the decision in the 200 characters of an audit object. */
const STEP_CHARACTERS_SHOWN = 140;

/**
 * Returns the verdict in a payload; anything but a boolean means that it is invalid. A payload without `isApproved` approves only if it
 * is empty or has just a comment. Otherwise a misspelled rejection, such as `{ approved: false }`, would approve.
 */
function verdictOf(payload: unknown): unknown {
  if (!isJsonObject(payload)) return payload ?? true;
  if ("isApproved" in payload) return payload["isApproved"];
  return Object.keys(payload).every((name) => name === "comment") || undefined;
}
