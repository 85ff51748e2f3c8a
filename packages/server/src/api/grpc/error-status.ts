/** Turns errors into what a gRPC caller gets: a status, a readable message, and the trailer `baton-error`. */
import { randomUUID } from "node:crypto";
import { Metadata, status as Rpc } from "@grpc/grpc-js";
import { textFault } from "../../app/text-fault.ts";
import { AppError, ERRORS } from "../../base/errors.ts";
import { asciiJson, boundDetails, boundMessage } from "./error-bounds.ts";

/** The log for unexpected errors. A pino logger satisfies this interface. */
export interface Logger {
  error(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

/** What grpc-js sends at the end of a failed call. */
export interface ErrorStatus {
  readonly code: Rpc;
  readonly details: string;
  readonly metadata: Metadata;
}

/** Name of the trailer that carries the error as JSON: `{code, message, details, isRetryable}`. */
const ERROR_TRAILER = "baton-error";

/**
 * The size limit for the trailer's value. Together with the message and the other trailers, it stays below 8,192 bytes, the default limit
 * of gRPC in C, Java and Python.
 */
export const ERROR_TRAILER_BYTES_MAX = 5_500;
/** Bytes of the message as it is sent, percent-encoded. */
const MESSAGE_BYTES_MAX = 1_500;

/**
 * Turns any error into a status. Errors that are not the caller's or the environment's fault are logged here, with an
 * id that the caller gets instead of their text.
 */
export function errorStatus(error: unknown, path: string, logger: Logger): ErrorStatus {
  const shown = publicError(error, path, logger);
  const { rpc, isRetryable } = ERRORS[shown.code];
  const message = boundMessage(shown.message, MESSAGE_BYTES_MAX);
  const { code } = shown;
  const details = boundDetails(
    shown.details,
    ERROR_TRAILER_BYTES_MAX - asciiJson({ code, message, details: {}, isRetryable }).length,
  );
  const metadata = new Metadata();
  metadata.set(ERROR_TRAILER, asciiJson({ code, message, details, isRetryable }));
  return { code: rpc, details: message, metadata };
}

/** A failure as fields of a message, for a call that shares its stream with others. */
export function errorFields({ code, details, metadata }: ErrorStatus): {
  readonly status: number;
  readonly message: string;
  readonly error: string;
} {
  return { status: code, message: details, error: String(metadata.get(ERROR_TRAILER)[0]) };
}

/** Returns the error that the caller may see. An internal error is logged, and replaced by one that hides its text. */
export function publicError(error: unknown, path: string, logger: Logger): AppError {
  if (error instanceof AppError && ERRORS[error.code].rpc !== Rpc.INTERNAL) return error;
  const fault = textFault(error);
  if (fault !== undefined) return fault;
  const errorId = randomUUID();
  logger.error({ err: error, method: path, errorId }, "gRPC call failed unexpectedly");
  return new AppError(
    "internal",
    `Unexpected server error. Search the server's log for the error id ${errorId}.`,
    { errorId },
  );
}
