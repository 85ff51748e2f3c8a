/** Links by which people approve or reject a step of a run: who has the link may decide, once, until it expires. */
import { createHmac, timingSafeEqual } from "node:crypto";

export interface Approval {
  readonly runId: string;
  /** The name of the step. */
  readonly step: string;
  readonly expiresMs: number;
  /** How many executions of steps the run had when the link was made. `isLinkVoid` refuses the link for a later request of the step. */
  readonly executions: number;
  /** The run's generation. Links of 0.1.0 have none, and 0 executions. */
  readonly generation?: number | undefined;
}

/** How long a link can be used. */
export const APPROVAL_LINK_MS = 30 * 86_400_000;

/** @param key only the servers of one database know it */
export function sealApproval(
  key: string,
  { runId, step, expiresMs, executions, generation }: Approval,
): string {
  const parts = [runId, step, expiresMs, executions, generation];
  const encoded = Buffer.from(JSON.stringify(parts)).toString("base64url");
  return `${encoded}.${sign(key, encoded)}`;
}

/** What a link says; undefined when it was not made with this key. */
export function openApproval(key: string, token: string): Approval | undefined {
  const [encoded = ""] = token.split(".", 1);
  // The whole token is compared, not its decoded signature. A run remembers a used link by the hash of its text, so a second spelling
  // that passed here would work a second time.
  const [given, right] = [Buffer.from(token), Buffer.from(`${encoded}.${sign(key, encoded)}`)];
  if (given.length !== right.length || !timingSafeEqual(given, right)) return undefined;
  const parts: unknown = JSON.parse(Buffer.from(encoded, "base64url").toString());
  const list: readonly unknown[] = Array.isArray(parts) ? parts : [];
  const [runId, step, expiresMs, executions, generation] = list;
  if (typeof runId !== "string" || typeof step !== "string" || typeof expiresMs !== "number") {
    return undefined;
  }
  return {
    ...{ runId, step, expiresMs, executions: typeof executions === "number" ? executions : 0 },
    ...(typeof generation === "number" && { generation }),
  };
}

function sign(key: string, encoded: string): string {
  return createHmac("sha256", key).update(encoded).digest("base64url");
}
