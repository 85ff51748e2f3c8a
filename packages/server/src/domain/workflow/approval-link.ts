/** Links by which people approve or reject a step of a run: who has the link may decide, once, until it expires. */
import { createHmac, timingSafeEqual } from "node:crypto";

export interface Approval {
  readonly runId: string;
  /** The name of the step. */
  readonly step: string;
  readonly expiresMs: number;
  /** Of the run, when the link was made: see `isLinkVoid`. */
  readonly executions: number;
}

/** The signal that carries the decision about an approval step. */
export function approvalSignal(step: string): string {
  return `${APPROVAL}${step}`;
}

/** The approval step that a signal is about. */
export function approvedStep(signal: string): string | undefined {
  return signal.startsWith(APPROVAL) ? signal.slice(APPROVAL.length) : undefined;
}

const APPROVAL = "approval:";

/** How long a link can be used. */
export const APPROVAL_LINK_MS = 30 * 86_400_000;

/** @param key only the servers of one database know it */
export function sealApproval(
  key: string,
  { runId, step, expiresMs, executions }: Approval,
): string {
  const said = Buffer.from(JSON.stringify([runId, step, expiresMs, executions])).toString(
    "base64url",
  );
  return `${said}.${sign(key, said)}`;
}

/** What a link says; undefined when it was not made with this key. */
export function openApproval(key: string, token: string): Approval | undefined {
  const [said = "", signature = ""] = token.split(".", 2);
  const [given, right] = [Buffer.from(signature), Buffer.from(sign(key, said))];
  if (given.length !== right.length || !timingSafeEqual(given, right)) return undefined;
  const parts: unknown = JSON.parse(Buffer.from(said, "base64url").toString());
  const list: readonly unknown[] = Array.isArray(parts) ? parts : [];
  const [runId, step, expiresMs, executions] = list;
  if (typeof runId !== "string" || typeof step !== "string" || typeof expiresMs !== "number") {
    return undefined;
  }
  // Links of 0.1.0 have no count.
  return { runId, step, expiresMs, executions: typeof executions === "number" ? executions : 0 };
}

function sign(key: string, said: string): string {
  return createHmac("sha256", key).update(said).digest("base64url");
}
