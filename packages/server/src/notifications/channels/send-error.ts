import type { SendResult } from "../domain/notification.ts";

/** A message could not be sent. */
export class SendError extends Error {
  /** Whether another attempt may succeed. */
  readonly isRetryable: boolean;
  /** The wait that the receiver asked for. */
  readonly retryAfterMs: number | undefined;

  constructor(
    message: string,
    isRetryable: boolean,
    options?: ErrorOptions & { readonly retryAfterMs?: number | undefined },
  ) {
    super(message, options);
    this.name = "SendError";
    this.isRetryable = isRetryable;
    this.retryAfterMs = options?.retryAfterMs;
  }
}

/** How sending to one destination ended. @throws what is no SendError */
export async function resultOf(sending: Promise<unknown>): Promise<SendResult> {
  try {
    await sending;
    return { kind: "delivered" };
  } catch (error) {
    if (!(error instanceof SendError)) throw error;
    const { message, isRetryable, retryAfterMs } = error;
    return { kind: "failed", error: message, isRetryable, retryAfterMs };
  }
}
