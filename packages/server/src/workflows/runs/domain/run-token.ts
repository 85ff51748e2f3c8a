/** Tokens that open named streams, messages and state of one run, or of the runs of one key. They are signed, and not stored. */
import { createHash, createHmac, timingSafeEqual } from "node:crypto";

import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import { show, type SpecProblem } from "../../../base/names.ts";
import type { Permission } from "../../../base/scope.ts";
import type { Address, KeyAddress } from "./message.ts";
import { approvedStep } from "../../definitions/domain/approval-signal.ts";

const KINDS = ["streams", "messages", "state"] as const;
export type GrantKind = (typeof KINDS)[number];

interface Names extends Readonly<Record<GrantKind, readonly string[]>> {
  /** Empty if it has a key. */
  readonly runId: string;
  readonly key?: KeyAddress | undefined;
  readonly subject?: string | undefined;
  /** Absent: the payload limit. */
  readonly messageBytesMax?: number | undefined;
}

export interface TokenRequest extends Names {
  readonly expiresInMs?: number | undefined;
}

export interface RunGrant extends Names {
  readonly namespace: string;
  /** Real Unix time, as for other credentials. */
  readonly expiresAtMs: number;
  /** Of the key or session that has made the token, which ends with it. */
  readonly credentialId?: string | undefined;
}

export const TOKEN_MS_DEFAULT = 15 * 60_000;
/** A token can be revoked only with the key that has made it. */
const TOKEN_MS_MAX = 24 * 3_600_000;
/** Keeps a token within the 8 KiB that proxies allow for a header or a URL. */
const NAMES_BYTES_MAX = 4_096;
/** Servers of earlier releases refuse the second, as they do not know keys. */
const [RUN_PREFIX, KEY_PREFIX] = ["run_", "key_"];

export function checkTokenRequest(request: TokenRequest): SpecProblem | undefined {
  const { expiresInMs = TOKEN_MS_DEFAULT, messages, subject, key, messageBytesMax = 1 } = request;
  if (expiresInMs < 1 || expiresInMs > TOKEN_MS_MAX) {
    const message = `expiresInMs must be 1 to ${TOKEN_MS_MAX} (24 hours), got ${expiresInMs}`;
    return { field: "expiresInMs", message };
  }
  if (messageBytesMax < 1)
    return { field: "messageBytesMax", message: "messageBytesMax must be positive" };
  if (key !== undefined && request.runId !== "")
    return { field: "key", message: "A token has either a run or a key." };
  const names = KINDS.flatMap((kind) => request[kind]);
  if (names.length === 0)
    return { field: "streams", message: "A token needs a name in streams, messages or state." };
  const field = KINDS.find((kind) => request[kind].some((name) => name === "" || name === "*"));
  if (field !== undefined) return { field, message: `${field} must be exact names, not "" or "*"` };
  if (subject === "") return { field: "subject", message: "subject must not be empty" };
  if (messages.some((name) => approvedStep(name) !== undefined))
    return { field: "messages", message: "A token cannot approve. Use an approval link." };
  const bytes = Buffer.byteLength(JSON.stringify([subject, names, ...(key ? [key] : [])]));
  const message = `streams, messages, state${key ? ", key, start" : ""} and subject must have at most ${NAMES_BYTES_MAX} bytes together, got ${bytes}`;
  return bytes > NAMES_BYTES_MAX ? { field: "streams", message } : undefined;
}

/** What the holder acts with, and so what the creator needs. */
export function permissionsFor({ messages, key }: Names): readonly Permission[] {
  const reads = ["runs:read", "payloads:read"] as const;
  if (messages.length === 0) return reads;
  return [...reads, "runs:change", ...(key?.start ? ["runs:start" as const] : [])];
}

export function addressOf({ runId, key }: Names): Address {
  return key ?? runId;
}

/** Tells its runs from all others. */
export function scopeOf({ runId, key }: Names): string {
  return key === undefined ? runId : `${key.workflow} ${key.key}`;
}

/** A final `*` in a stream matches any rest. */
export function grants(grant: Names, kind: GrantKind, name: string): boolean {
  return grant[kind].some((one) =>
    kind === "streams" && one.endsWith("*") ? name.startsWith(one.slice(0, -1)) : one === name,
  );
}

/** @param key only the servers of one database know it */
export function sealToken(key: string, grant: RunGrant): string {
  const { namespace, ...rest } = grant;
  const said = Buffer.from(JSON.stringify({ namespace, ...rest })).toString("base64url");
  return signed(key, said, grant.key !== undefined);
}

/** What follows the prefix in all tokens of a namespace, and in no others. A proxy routes by it. */
export function tokenStartOf(namespace: string): string {
  const start = `{"namespace":"${namespace}","`;
  // Base64 encodes three bytes at a time.
  return Buffer.from(start.slice(0, start.length - (start.length % 3))).toString("base64url");
}

/** @throws AppError unauthenticated */
export function openToken(key: string, token: string, nowMs: number): RunGrant {
  const [said = ""] = token.slice(RUN_PREFIX.length).split(".", 1);
  const given = Buffer.from(token);
  const right = Buffer.from(signed(key, said, token.startsWith(KEY_PREFIX)));
  if (given.length !== right.length || !timingSafeEqual(given, right)) {
    const message = "This route needs a run token of this server. Create one with tokens.create.";
    throw new AppError("unauthenticated", message, { reason: token ? "unknown" : "missing" });
  }
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- The signature shows that a server has written it.
  const grant: RunGrant = JSON.parse(Buffer.from(said, "base64url").toString());
  if (grant.expiresAtMs <= nowMs) throw tokenExpired();
  return grant;
}

export function tokenExpired(): AppError {
  return new AppError("unauthenticated", "The run token has expired.", { reason: "expired" });
}

/**
 * The id under which a holder's message is stored. A message's id gives its reply, so it must never equal that of another sender.
 * It does not depend on the token, which may be renewed between two tries.
 *
 * @throws AppError invalid_argument
 */
export function messageIdOf(grant: RunGrant, name: string, id: string): string {
  const { subject } = grant;
  if (id === "" || (subject === undefined && !isUuid(id))) {
    const message = `id must be a random UUID, or any text if the token has a subject, got ${show(id)}`;
    throw new AppError("invalid_argument", message, { field: "id" });
  }
  const parts = JSON.stringify([scopeOf(grant), subject, name, id]);
  return `token:${createHash("sha256").update(parts).digest("base64url")}`;
}

/** With a key of its own, so that no approval link is a token, nor the reverse. */
function signed(key: string, said: string, hasKey: boolean): string {
  const secret = `${hasKey ? "key" : "run"} token ${key}`;
  const signature = createHmac("sha256", secret).update(said).digest("base64url");
  return `${hasKey ? KEY_PREFIX : RUN_PREFIX}${said}.${signature}`;
}
