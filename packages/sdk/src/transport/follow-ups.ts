/** Idempotency keys for a handler's calls. The same call gets the same key in each attempt. See docs/job-reference.md#follow-up-jobs. */
import { createHash } from "node:crypto";

import { refuse } from "../base/errors.ts";
import type { KeySource, TakenKey } from "../portable/calling-handler.ts";

/** Numbers the calls that have the same content. `free` has the numbers of failed calls for reuse, in ascending order. */
interface CallNumbers {
  highest: number;
  readonly free: number[];
}

/** How long calls still get keys after the handler or step that started them has ended. The other SDKs use the same time. */
const AFTER_END_MS = 60_000;

/** The attempt of a handler. */
interface Owner {
  /** From the server, once the handler has loaded the checkpoint of an earlier attempt. */
  readonly keySuffix?: string | undefined;
  /** The JSON of the checkpoint that the handler has loaded, or has saved since then. */
  readonly position?: string | undefined;
}

export class FollowUps implements KeySource {
  readonly #ownKey: string;
  readonly #owner: Owner | undefined;
  #endedAtMs: number | undefined;
  /** By the hash of a call. */
  #numbers: Map<string, CallNumbers> | undefined;

  /** @param ownKey the idempotency key of the handler, step or `ctx.transaction` */
  constructor(ownKey: string, owner?: Owner) {
    this.#ownKey = ownKey;
    this.#owner = owner;
  }

  /** Notes that the code has returned or thrown. A timeout is no end, because the code can run on, and its retry makes the same calls. */
  end(): void {
    this.#endedAtMs = performance.now();
  }

  get isOpen(): boolean {
    return this.#endedAtMs === undefined;
  }

  /**
   * Whether calls still get keys. When one branch of a `Promise.all` fails the handler, the others run on, and without keys the retry would
   * repeat their calls. The grace period is limited, because a timer that the handler has left behind may later do unrelated work.
   */
  get givesKeys(): boolean {
    return this.#endedAtMs === undefined || performance.now() - this.#endedAtMs < AFTER_END_MS;
  }

  /**
   * Equal calls are numbered, so each takes effect. The server knows the prefix, and does not compare the options of such requests.
   *
   * The server compares the suffix with the time at which the first call arrived. An outbox entry can arrive after a checkpoint that was
   * saved after its commit, and a new entry would then be dropped as its duplicate. So the key of an entry has the latest checkpoint
   * instead, which is also the one from which a retry continues.
   */
  take(head: string, request: Uint8Array, isInOutbox: boolean): TakenKey {
    const { keySuffix = "", position = "" } = this.#owner ?? {};
    const hash = createHash("sha256")
      .update(`${this.#ownKey}\n${head}\n${isInOutbox ? `outbox${position}` : ""}\n`)
      .update(request)
      .digest("base64url");
    const numbers = this.#numbers?.get(hash) ?? { highest: 0, free: [] };
    (this.#numbers ??= new Map()).set(hash, numbers);
    const number = numbers.free.shift() ?? (numbers.highest += 1);
    return {
      key: `baton:follow-up:${hash}:${number}${isInOutbox ? "" : keySuffix}`,
      giveBack: () => {
        numbers.free.push(number);
        numbers.free.sort((a, b) => a - b);
      },
    };
  }
}

/** A batch's retry can have other items, and Baton cannot know which item a call is for. Without a key, each retry would repeat the call. */
export class BatchFollowUps extends FollowUps {
  constructor() {
    super("");
  }

  override take(): never {
    refuse(
      "A batch handler must give each job, run, signal, message and event an idempotencyKey or id, because its retry can have other items. " +
        "Use item.idempotencyKey of the item that the call is for.",
    );
  }
}
