/** The keys that one attempt gives to its calls. They are the same for the same calls in each attempt. See docs/job-reference.md#follow-up-jobs. */
import { createHash } from "node:crypto";

/** The numbers of equal calls. `free` has those of failed calls, in ascending order. */
interface CallNumbers {
  highest: number;
  readonly free: number[];
}

/** The attempt of a handler, of a step or of a `ctx.transaction`. */
interface Owner {
  readonly hasReturned: boolean;
  /** From the server, once the handler has loaded the checkpoint of an earlier attempt. */
  readonly keySuffix?: string | undefined;
}

export interface TakenKey {
  readonly key: string;
  /** Lets the next equal call have this key. */
  readonly giveBack: () => void;
}

export class FollowUps {
  readonly #ownKey: string;
  readonly #owner: Owner;
  /** By the hash of a call. */
  #numbers: Map<string, CallNumbers> | undefined;

  /** @param ownKey the owner's idempotency key */
  constructor(ownKey: string, owner: Owner) {
    this.#ownKey = ownKey;
    this.#owner = owner;
  }

  /**
   * A timer that the code has left behind may work for others, so its calls get no keys. Code that runs on after its timeout still gets
   * them, because its retry makes the same calls.
   */
  get isOpen(): boolean {
    return !this.#owner.hasReturned;
  }

  /**
   * Equal calls are numbered, so each takes effect. The server knows the prefix, and does not compare the options of such requests.
   *
   * The server compares the suffix with the time at which the first call arrived. An outbox entry can arrive after a checkpoint that was
   * saved after its commit, and a new entry would then be dropped as its duplicate. So each checkpoint gives entries other keys.
   */
  take(head: string, request: Uint8Array, isInOutbox: boolean): TakenKey {
    const { keySuffix = "" } = this.#owner;
    const hash = createHash("sha256")
      .update(`${this.#ownKey}\n${head}\n${isInOutbox ? `outbox${keySuffix}` : ""}\n`)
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
