/** Finds the handler in whose async context a call is made. It imports nothing from Node, so that the fetch client can use it too. */
import { BatonError } from "../base/errors.ts";

/** Blanks the fields that can differ between two attempts of the same call, so that they do not change its automatic key. */
export const CHANGING = {
  ...{ delayMs: undefined, runAt: undefined },
  ...{ deadlineMs: undefined, priority: undefined },
} as const;

export interface TakenKey {
  readonly key: string;
  /** Lets the next equal call have this key. */
  readonly giveBack: () => void;
}

/** See transport/follow-ups.ts. */
export interface KeySource {
  readonly givesKeys: boolean;
  take(head: string, request: Uint8Array, isInOutbox: boolean): TakenKey;
}

export interface CallingHandler {
  readonly followUps?: KeySource | undefined;
  /** The caller has named the job, as `ctx.enqueue` does. So the call is that job's even long after its handler has returned. */
  readonly isJobNamed?: boolean;
}

/** A global symbol, because a task's bundle can have its own copy of this package beside the worker's, and both must share the context. */
export const CALLING: unique symbol = Symbol.for("@baton/sdk calling handler");

/** The source of idempotency keys for a request that begins now, if it gets one. */
export function callingFollowUps(): KeySource | undefined {
  const registry: typeof globalThis & { [CALLING]?: { getStore(): CallingHandler | undefined } } =
    globalThis;
  const { followUps, isJobNamed } = registry[CALLING]?.getStore() ?? {};
  return isJobNamed === true || followUps?.givesKeys === true ? followUps : undefined;
}

/**
 * Gives the keys of a call back if it fails. The call may still have taken effect, so a retry with new keys would take effect twice. The
 * exception is an ask that ends with `no_reply`: it was delivered, so the next ask is a new message.
 */
export function givingKeysBack<Answer>(
  taken: readonly (TakenKey | undefined)[],
  call: Promise<Answer>,
): Promise<Answer> {
  return call.catch((error: unknown) => {
    if (!(error instanceof BatonError && error.code === "no_reply"))
      for (const one of taken) one?.giveBack();
    throw error;
  });
}
