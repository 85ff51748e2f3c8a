/**
 * Run tokens: credentials for clients such as browsers. A token opens only the named streams, messages and published state of one run, or
 * of the runs of one unique key. It contains its grant and a signature, and is not stored.
 */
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
  /** Empty if the token is for a unique key. */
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
  /** The API key or session that has made the token. The token ends when that credential does. */
  readonly credentialId?: string | undefined;
}

export const TOKEN_MS_DEFAULT = 15 * 60_000;
/** Tokens are short-lived, because one can be revoked only together with the credential that has made it. */
const TOKEN_MS_MAX = 24 * 3_600_000;
/** Keeps a token within the 8 KiB that proxies allow for a header or a URL. */
const NAMES_BYTES_MAX = 4_096;
/** A token for a unique key has its own prefix and signature, so that it cannot pass for the token of a run. */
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
  // `grants` reads a final `*` of a stream name as a prefix, so `*` alone would open every stream of the run to the browser.
  const field = KINDS.find((kind) => request[kind].some((name) => name === "" || name === "*"));
  if (field !== undefined) return { field, message: `${field} must be exact names, not "" or "*"` };
  if (subject === "") return { field: "subject", message: "subject must not be empty" };
  // This only reports the mistake early, to the token's creator. `checkMessage` refuses such a message whenever it is sent.
  if (messages.some((name) => approvedStep(name) !== undefined))
    return { field: "messages", message: "A token cannot approve. Use an approval link." };
  const bytes = Buffer.byteLength(JSON.stringify([subject, names, ...(key ? [key] : [])]));
  const message = `streams, messages, state${key ? ", key, start" : ""} and subject must have at most ${NAMES_BYTES_MAX} bytes together, got ${bytes}`;
  return bytes > NAMES_BYTES_MAX ? { field: "streams", message } : undefined;
}

/** The permissions with which the token's holder acts. Its creator needs them too, or a token would be a way to gain permissions. */
export function permissionsFor({ messages, key }: Names): readonly Permission[] {
  const reads = ["runs:read", "payloads:read"] as const;
  if (messages.length === 0) return reads;
  return [...reads, "runs:signal", ...(key?.start ? ["runs:start" as const] : [])];
}

export function addressOf({ runId, key }: Names): Address {
  return key ?? runId;
}

/** A text that identifies the token's run or unique key. */
export function scopeOf({ runId, key }: Names): string {
  return key === undefined ? runId : `${key.workflow} ${key.key}`;
}

/** Whether a grant covers a name. A stream name that ends in `*` covers all names with that prefix. */
export function grants(grant: Names, kind: GrantKind, name: string): boolean {
  return grant[kind].some((one) =>
    kind === "streams" && one.endsWith("*") ? name.startsWith(one.slice(0, -1)) : one === name,
  );
}

/** @param key only the servers of one database know it */
export function sealToken(key: string, grant: RunGrant): string {
  // The namespace must be the first member, because a proxy routes by the token's beginning. See `tokenStartOf`.
  const { namespace, ...rest } = grant;
  const encoded = Buffer.from(JSON.stringify({ namespace, ...rest })).toString("base64url");
  return signed(key, encoded, grant.key !== undefined);
}

/** What follows the prefix in all tokens of a namespace, and in no others. A proxy routes by it. */
export function tokenStartOf(namespace: string): string {
  const start = `{"namespace":"${namespace}","`;
  // Base64 encodes three bytes at a time. The characters of an incomplete group would depend on what follows, so it is cut off.
  return Buffer.from(start.slice(0, start.length - (start.length % 3))).toString("base64url");
}

/** @throws AppError unauthenticated */
export function openToken(key: string, token: string, nowMs: number): RunGrant {
  const [encoded = ""] = token.slice(RUN_PREFIX.length).split(".", 1);
  const given = Buffer.from(token);
  // The whole token is built again and compared. Otherwise its holder could edit the grant, and read another run. The lengths are compared
  // first because `timingSafeEqual` throws if they differ, which would be an internal error instead of `unauthenticated`.
  const right = Buffer.from(signed(key, encoded, token.startsWith(KEY_PREFIX)));
  if (given.length !== right.length || !timingSafeEqual(given, right)) {
    const message = "This route needs a run token of this server. Create one with tokens.create.";
    throw new AppError("unauthenticated", message, { reason: token ? "unknown" : "missing" });
  }
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- The signature shows that a server has written it.
  const grant: RunGrant = JSON.parse(Buffer.from(encoded, "base64url").toString());
  if (grant.expiresAtMs <= nowMs) throw tokenExpired();
  return grant;
}

export function tokenExpired(): AppError {
  return new AppError("unauthenticated", "The run token has expired.", { reason: "expired" });
}

/**
 * The id under which the message of a token's holder is stored. A sender that repeats a message's id gets its reply, so the ids of different
 * senders must never be equal: the id is combined with the token's subject, or must be a UUID. It does not depend on the token itself,
 * which may be renewed between two tries.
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

/** Signs with a secret that is derived for this kind of token, so that no approval link passes as a token, nor the reverse. */
function signed(key: string, encoded: string, hasKey: boolean): string {
  const secret = `${hasKey ? "key" : "run"} token ${key}`;
  const signature = createHmac("sha256", secret).update(encoded).digest("base64url");
  return `${hasKey ? KEY_PREFIX : RUN_PREFIX}${encoded}.${signature}`;
}
