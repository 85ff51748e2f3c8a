/** Failures that a command finds by itself, before or without a call to a server. */

/** A failure that the command itself finds: wrong usage, a file that cannot be read … */
export class CliError extends Error {
  readonly code: string;
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: string,
    message: string,
    details: Readonly<Record<string, unknown>> = {},
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.name = "CliError";
    this.code = code;
    this.details = details;
  }
}

/** Wrong options or arguments. The message says what was expected, what came and what to do. */
export function usageError(message: string): CliError {
  return new CliError("invalid_usage", message);
}
