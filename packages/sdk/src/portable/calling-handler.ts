/** Finds the handler in whose async context a call is made. It imports nothing from Node, so that the fetch client can use it too. */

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
