/** From gRPC's status and trailer to {@link BatonError}. */
import { status as Rpc } from "@grpc/grpc-js";
import type { ServiceError } from "@grpc/grpc-js";

import { BatonError, type BatonErrorCode } from "../base/errors.ts";
import { gatewayCause } from "../base/gateway.ts";

/**
 * The error of a call. The trailer `baton-error` has the server's own code, message and details; without it the answer
 * came from the transport or a proxy.
 */
export function toBatonError(error: unknown, address: string): BatonError {
  if (error instanceof BatonError) return error;
  if (!isServiceError(error)) {
    const message = error instanceof Error ? error.message : String(error);
    return new BatonError("internal", message, { address }, { cause: error });
  }
  const told = readTrailer(error);
  if (told !== undefined) {
    return new BatonError(told.code, told.message, told.details, { cause: error });
  }
  const tooLarge = messageTooLarge(error, address);
  if (tooLarge !== undefined) return tooLarge;
  const code = isBroken(error)
    ? "connection_failed"
    : (CODE_OF_STATUS.get(error.code) ?? "internal");
  return new BatonError(
    code,
    transportMessage(code, error, address),
    { address },
    { cause: error },
  );
}

/** Tells whether the call surely never left this process, so that even a submission can be repeated. */
export function wasNeverSent(error: unknown): boolean {
  return (
    isServiceError(error) &&
    error.code === Rpc.UNAVAILABLE &&
    /^(?:No connection established|Name resolution failed)/.test(error.details)
  );
}

/** Tells whether the same call may succeed in a moment: the server is unreachable, restarting or without its database. */
export function isTransient(error: unknown): boolean {
  return isServiceError(error) && (error.code === Rpc.UNAVAILABLE || isBroken(error));
}

/** The statuses that grpc-js gives a stream that was reset, or whose session was closed. */
const BROKEN_STATUSES: ReadonlySet<number> = new Set([Rpc.INTERNAL, Rpc.CANCELLED, Rpc.UNKNOWN]);

/** Whether a call ended in the transport or a proxy, without the server's answer. */
function isBroken(error: ServiceError): boolean {
  if (readTrailer(error) !== undefined) return false;
  if (error.code === Rpc.RESOURCE_EXHAUSTED) return error.details.startsWith("Bandwidth exhausted");
  const isOfMessage = /^(?:Request message serialization|Response message parsing)/.test(
    error.details,
  );
  return BROKEN_STATUSES.has(error.code) && !isOfMessage;
}

/** Tells whether a server has answered that it cannot serve now: it has no database, or it is stopping. */
export function isServerUnavailable(error: unknown): boolean {
  return isServiceError(error) && readTrailer(error)?.code === "unavailable";
}

/** Tells whether the time of a call has run out. */
export function isLate(error: unknown): boolean {
  return isServiceError(error) && error.code === Rpc.DEADLINE_EXCEEDED;
}

/** Narrows what grpc-js throws. */
export function isServiceError(error: unknown): error is ServiceError {
  return (
    error instanceof Error &&
    "code" in error &&
    typeof error.code === "number" &&
    "details" in error &&
    typeof error.details === "string" &&
    "metadata" in error
  );
}

interface ToldError {
  readonly code: string;
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
}

function readTrailer(error: ServiceError): ToldError | undefined {
  const [text] = error.metadata.get("baton-error");
  if (text === undefined) return undefined;
  try {
    const told: unknown = JSON.parse(text.toString());
    if (typeof told !== "object" || told === null || !("code" in told)) return undefined;
    return {
      code: String(told.code),
      message: "message" in told ? String(told.message) : error.details,
      details:
        "details" in told && typeof told.details === "object" && told.details !== null
          ? { ...told.details }
          : {},
    };
  } catch {
    // The trailer is not Baton's JSON, so the error is derived from the status alone.
    return undefined;
  }
}

/** gRPC reports an oversized message as RESOURCE_EXHAUSTED, like a transient overload. It gets its own code, because no retry helps. */
function messageTooLarge(error: ServiceError, address: string): BatonError | undefined {
  const sizes = /message larger than max \((\d+) vs\.? (\d+)\)/.exec(error.details);
  if (error.code !== Rpc.RESOURCE_EXHAUSTED || sizes === null) return undefined;
  const [bytes, bytesMax] = [Number(sizes[1]), Number(sizes[2])];
  return new BatonError(
    "payload_too_large",
    `a message to or from ${address} must be at most ${bytesMax} bytes, got ${bytes}`,
    { address, bytes, bytesMax },
    { cause: error },
  );
}

/** Baton's error codes for gRPC statuses without a trailer. Any other status becomes `internal`. */
const CODE_OF_STATUS: ReadonlyMap<number, BatonErrorCode> = new Map<number, BatonErrorCode>([
  [Rpc.UNAVAILABLE, "connection_failed"],
  [Rpc.DEADLINE_EXCEEDED, "deadline_exceeded"],
  [Rpc.INVALID_ARGUMENT, "invalid_argument"],
  [Rpc.RESOURCE_EXHAUSTED, "resource_exhausted"],
  [Rpc.UNIMPLEMENTED, "route_not_found"],
  [Rpc.UNAUTHENTICATED, "unauthenticated"],
  [Rpc.PERMISSION_DENIED, "permission_denied"],
]);

/** grpc-js wraps the reason in a description of its own connection attempts. */
const CONNECTION_ATTEMPTS =
  /^No connection established\. Last error: (?:Error: )?(.*?)\.? Resolution note:/s;

/** Prefix of the error text when a server refuses a WebSocket. The server's reason follows it. */
export const REFUSED_TUNNEL = "the server refused the WebSocket";

/** Readable explanations of transport errors. OpenSSL's own messages mostly name its source files. */
const TRANSPORT_REASONS: readonly (readonly [RegExp, string])[] = [
  [
    /^Failed to connect \(/,
    "the connection was closed at once. If the server uses TLS, set `tls` or BATON_CA_FILE",
  ],
  [
    /^Protocol error/,
    "this port does not speak gRPC. Perhaps it is the HTTP port (8080 by default): then write its URL, with http:// or https://",
  ],
  [
    /Parse Error/,
    "this port does not speak HTTP. For the gRPC port, write host:port without a scheme",
  ],
  [
    /wrong version number|packet length too long/,
    "the server does not use TLS, but this client does",
  ],
  [
    /unable to verify the first certificate|self.signed certificate|unable to get (local )?issuer/,
    "the server's certificate is not signed by a CA that this client trusts. Set `tls.caFile` or BATON_CA_FILE",
  ],
  [/certificate has expired/, "the server's certificate has expired"],
  [
    /ERR_TLS_CERT_ALTNAME_INVALID/,
    "the server's certificate is not for this host name. Use a name of the certificate, or set `tls.serverName`",
  ],
];

function reasonOf(details: string): string {
  return TRANSPORT_REASONS.find(([pattern]) => pattern.test(details))?.[1] ?? details;
}

/** Whether a connection fails for a reason that another try does not change. */
export function isLastingFault(error: unknown): boolean {
  return (
    isServiceError(error) &&
    (error.details.includes(REFUSED_TUNNEL) ||
      TRANSPORT_REASONS.slice(1).some(([pattern]) => pattern.test(error.details)))
  );
}

function transportMessage(code: BatonErrorCode, error: ServiceError, address: string): string {
  const status = /^Received HTTP status code ([34]\d\d)/.exec(error.details)?.[1];
  const cause =
    status && gatewayCause(Number(status), error.metadata.get("location")[0]?.toString());
  if (cause) return `${address} answered with HTTP ${status}; ${cause}`;
  if (code === "connection_failed") {
    const reason = reasonOf(CONNECTION_ATTEMPTS.exec(error.details)?.[1] ?? error.details);
    return `cannot reach Baton at ${address}: ${reason}`;
  }
  if (code === "deadline_exceeded") {
    return `no answer from Baton at ${address} in time: ${error.details}`;
  }
  if (code === "route_not_found") {
    return `what listens at ${address} does not serve this call; is it Baton's gRPC port? ${error.details}`;
  }
  return `${Rpc[error.code]} from ${address}: ${error.details}`;
}
