/** How many calls a caller may make: a number each second, and some at once. */
export interface CallRate {
  readonly perSecond: number;
  /** Calls that may come at once, after a rest. */
  readonly burst: number;
}

/** How often callers may call. */
export interface CallLimit extends CallRate {
  /** Whether it also holds for programs on this machine. */
  readonly includesLoopback: boolean;
}

/** Undefined: no limit. */
export interface CallLimits {
  /** Callers without a credential are one identity for each address. */
  readonly identity: CallLimit | undefined;
  /** Of all identities at one address together. */
  readonly address: CallLimit | undefined;
}

interface Bucket {
  tokens: number;
  atMs: number;
}

/**
 * A token bucket for each key. Only the latest keys are kept: one that was forgotten begins with a full bucket, as it would
 * have after a short rest.
 */
export class TokenBuckets {
  readonly #keysMax: number;
  readonly #buckets = new Map<string, Bucket>();

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  /** Takes `count` tokens, or none if there are fewer. @returns whether there were enough */
  take(key: string, { perSecond, burst }: CallRate, nowMs: number, count = 1): boolean {
    let bucket = this.#buckets.get(key);
    if (bucket === undefined) {
      this.#makeRoom();
      bucket = { tokens: burst, atMs: nowMs };
      this.#buckets.set(key, bucket);
    }
    const refilled = bucket.tokens + ((nowMs - bucket.atMs) * perSecond) / 1_000;
    bucket.tokens = Math.min(burst, refilled);
    bucket.atMs = nowMs;
    if (bucket.tokens < count) return false;
    bucket.tokens -= count;
    return true;
  }

  #makeRoom(): void {
    if (this.#buckets.size < this.#keysMax) return;
    const [oldest] = this.#buckets.keys();
    if (oldest !== undefined) this.#buckets.delete(oldest);
  }
}
