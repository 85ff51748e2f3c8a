/** What the errors of PostgreSQL, of the driver and of the network mean to their caller. */
import { AppError } from "../base/errors.ts";
import { errorCode } from "./error-code.ts";

/** Whether an error means that the connection is of no use any more, so that a repeat on another one may succeed. */
export function isConnectionError(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const code = errorCode(error);
  return (
    // Class 08: connection exception; 57P01…57P03: shutdown, crash, cannot connect now;
    // 25P03, 57P05: closed after idling; 25006: read only, since the primary that it leads to was demoted.
    /^(08...|57P0[1235]|25P03|25006)$/.test(code) ||
    isFull(error) ||
    /^(ECONN|EHOST|ENET|EPIPE|ENOENT|ENOTFOUND|ETIMEDOUT|EAI_AGAIN)/.test(code) ||
    isCertificateError(error) ||
    // PostgreSQL restarts, whatever the code is.
    Reflect.get(error, "severity") === "PANIC"
  );
}

/** Whether a new connection was refused because there are too many. Supavisor and PgBouncer have no code for that. */
export function isFull(error: unknown): boolean {
  const code = errorCode(error);
  if (code !== "XX000" && code !== "08P01") return code === "53300";
  return /max.?client|EMAXCONN|too many (clients|connections)/i.test(String(error));
}

/** Whether a refusal says that each client has a session of its own, and none is left. */
export function isSessionPoolFull(error: unknown): boolean {
  return errorCode(error) === "53300" || (isFull(error) && /session/i.test(String(error)));
}

/** Whether the role lacks a right (42501), or the provider a feature (0A000, 42883, 55000). */
export function isWithheld(error: unknown): boolean {
  return /^(42501|0A000|42883|55000)$/.test(errorCode(error));
}

/** The code for a connection that failed without one from the system or from PostgreSQL. */
export const CONNECTION_FAILED = "ECONNFAILED";

/** Gives a code to an error that the caller knows to be about the connection: the driver's own have only a message. */
export function asConnectionError<Failure>(error: Failure): Failure {
  if (error instanceof Error && !("code" in error)) {
    Object.assign(error, { code: CONNECTION_FAILED });
  }
  return error;
}

/** With the code that a write would get there. */
export function standbyRefusal(): Error {
  return Object.assign(new Error("The database server is a standby"), { code: "25006" });
}

const DATABASE_DOWN = "ECONNDOWN";

/** The connection error of calls while the database counts as down, see outage-watch.ts. */
export function databaseDown(): Error {
  return Object.assign(new Error("The database does not answer new connections"), {
    code: DATABASE_DOWN,
  });
}

/** Whether more than one connection has failed: the database counts as down. */
export function isDatabaseDown(error: unknown): boolean {
  return errorCode(error) === DATABASE_DOWN;
}

/** Whether `pg_hba.conf` refuses a connection; it may accept one with or without TLS. */
export function isRefusal(error: unknown): boolean {
  return errorCode(error) === "28000";
}

/** Whether a password or token was refused. 08P01 is PgBouncer's code for that, and for its demand of TLS. */
export function isLoginRefused(error: unknown): boolean {
  return /^(28...|08P01)$/.test(errorCode(error)) && !isFull(error);
}

/** The driver has no code for it. */
export function hasNoTls(error: unknown): boolean {
  return /does not support SSL|error establishing an SSL/.test(String(error));
}

/** Whether PostgreSQL's certificate is not accepted: it may be renewed in a moment. */
export function isCertificateError(error: unknown): boolean {
  return /^(CERT_|UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_|ERR_TLS_|ERR_SSL_)/.test(errorCode(error));
}

/** Whether an error means that PostgreSQL is unavailable or its disk is full (53100), so that a repeat may succeed. */
export function isUnavailable(error: unknown): boolean {
  return isConnectionError(error) || errorCode(error) === "53100";
}

/** Whether the database answers and cannot write: it is read-only (25006), or its disk is full. */
export function isUnwritable(error: unknown): boolean {
  return /^(25006|53100)$/.test(errorCode(error));
}

/** Whether an error means that two transactions stood in each other's way (class 40): a repeat succeeds. */
export function isConflictError(error: unknown): boolean {
  return /^40...$/.test(errorCode(error));
}

/** Whether a text had the character NUL, which PostgreSQL cannot keep. */
export function isNulError(error: unknown): boolean {
  return errorCode(error) === "22021";
}

/** Whether a text had a character that the database's encoding lacks. */
export function isEncodingError(error: unknown): boolean {
  return errorCode(error) === "22P05";
}

/** Whether a statement gave up waiting for a lock. */
export function isLockTimeout(error: unknown): boolean {
  return errorCode(error) === "55P03";
}

/** Whether a statement was cancelled because it took longer than `statementMsMax`. */
export function isStatementTimeout(error: unknown): boolean {
  return errorCode(error) === "57014";
}

/** Whether no new connection can be made, while older ones may work: the login is refused, or this process has no sockets left. */
function cannotConnect(error: unknown): boolean {
  return /^(28...|3D000|E[MN]FILE|EADDRNOTAVAIL)$/.test(errorCode(error));
}

/** Whether a repeat may succeed: an outage, a timeout or an internal error. No item is failed or refused for these. */
export function isDatabaseTrouble(error: unknown): boolean {
  return isOutage(error) || /^(25|55|57|XX)...$/.test(errorCode(error));
}

/**
 * Whether the database failed for a reason that no item causes: it is unavailable, out of resources (class 53), has I/O errors
 * (58), or other transactions were in the way. A timeout or an internal error can come from one item, and is no outage.
 */
export function isOutage(error: unknown): boolean {
  if (error instanceof AppError) return error.code === "unavailable";
  return (
    isUnavailable(error) ||
    cannotConnect(error) ||
    isConflictError(error) ||
    isLockTimeout(error) ||
    /^5[38]...$/.test(errorCode(error))
  );
}

/** Whether an error is about the data of the statement (class 22, 23): a repeat fails again. */
export function isDataError(error: unknown): boolean {
  return /^2[23]...$/.test(errorCode(error));
}

/** Whether a unique index has the value of a new row already. */
export function isDuplicateError(error: unknown): boolean {
  return errorCode(error) === "23505";
}

/** Turns the error of `baton.work_copy_refuse` into `change_refused`; passes every other error on. */
export function asRefusedCopy(error: unknown): unknown {
  if (!(error instanceof Error) || errorCode(error) !== "BT380") return error;
  const details: unknown = JSON.parse(String(Reflect.get(error, "detail")));
  return new AppError("change_refused", error.message, Object.assign({}, details), {
    cause: error,
  });
}

const REASONS: Readonly<Record<string, string>> = {
  "25006": "is read-only",
  "53100": "has no disk space left",
};

/** Turns the failure of an unavailable database into `unavailable`; passes every other error on. */
export function asUnavailable(error: unknown): unknown {
  if (!isUnavailable(error)) return error;
  const reason = REASONS[errorCode(error)] ?? "does not answer";
  return new AppError("unavailable", `The database ${reason}. Try again.`, {}, { cause: error });
}
