/** A message could not be sent. */
export class SendError extends Error {
  /** Whether another attempt may succeed. */
  readonly isRetryable: boolean;

  constructor(message: string, isRetryable: boolean, options?: ErrorOptions) {
    super(message, options);
    this.name = "SendError";
    this.isRetryable = isRetryable;
  }
}
