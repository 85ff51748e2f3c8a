/** Keeps a copy of the database from changing the bucket of its original. The rules are in domain/succession.ts. */
import { isDeepStrictEqual } from "node:util";

import type { Db } from "../../db/db.ts";
import {
  decideSuccession,
  OwnerMark,
  type ServerFacts,
  type Succession,
} from "../domain/succession.ts";
import * as store from "../store/bucket-ownership.ts";
import type { Bucket } from "./bucket.ts";

const MARK_KEY = "owner.json";
/** Stands for a damaged mark. It matches no database, so only a claim replaces it. */
const UNKNOWN_OWNER: OwnerMark = { database: "", instance: "", addresses: [] };

export interface OwnershipOptions extends ServerFacts {
  /** Such as `s3://bucket/prefix`. */
  readonly store: string;
  /** Called when the result of the checks changes. */
  readonly onChange: (kind: Succession["kind"]) => void;
}

export class BucketOwnership {
  readonly #db: Db;
  readonly #bucket: Pick<Bucket, "get" | "put">;
  readonly #options: OwnershipOptions;
  #lastKind: Succession["kind"] = "own";

  constructor(db: Db, bucket: Pick<Bucket, "get" | "put">, options: OwnershipOptions) {
    this.#db = db;
    this.#bucket = bucket;
    this.#options = options;
  }

  /** Asks the bucket each time, because another database may have claimed it. @throws AppError unavailable */
  async mayDelete(): Promise<boolean> {
    const { instance } = await store.ownershipGet(this.#db);
    return (await this.#readMark())?.instance === instance;
  }

  /** Whether this server may add objects. A restored database can do so at once, since new objects have keys of their own. */
  async mayWrite(): Promise<boolean> {
    return this.#options.isStated || (await store.ownershipGet(this.#db)).wasOwner;
  }

  /**
   * Compares the bucket's owner mark with this database, writes what `decideSuccession` asks for, and records the result for `baton
   * doctor`.
   * @throws AppError unavailable
   */
  async checkOnce(): Promise<void> {
    const facts = await store.ownershipGet(this.#db);
    const mark = await this.#readMark();
    const next = decideSuccession(mark, facts, this.#options);
    if (next.kind === "own") {
      if (!isDeepStrictEqual(next.mark, mark)) await this.#writeMark(next.mark);
      await store.ownershipConfirm(this.#db, facts.instance);
    } else {
      await store.ownershipDeny(this.#db, next.kind === "refuse" ? this.#options.store : null);
    }
    if (next.kind === "request") await this.#request(next.mark);
    if (next.kind !== this.#lastKind) this.#options.onChange(next.kind);
    this.#lastKind = next.kind;
  }

  async #request(mark: OwnerMark): Promise<void> {
    const id = await store.ownershipRequestBegin(this.#db, mark.instance);
    // If two databases ask, nothing tells which of them is the copy. Both then find their request gone, and ask their operators.
    const isContested = (mark.requestId ?? id) !== id;
    await this.#writeMark({ ...mark, requestId: isContested ? "contested" : id });
    await store.ownershipRequestSent(this.#db);
  }

  async #readMark(): Promise<OwnerMark | undefined> {
    const bytes = await this.#bucket.get(MARK_KEY);
    if (bytes === undefined) return undefined;
    try {
      return OwnerMark.parse(JSON.parse(Buffer.from(bytes).toString()));
    } catch {
      return UNKNOWN_OWNER;
    }
  }

  #writeMark(mark: OwnerMark): Promise<void> {
    return this.#bucket.put(MARK_KEY, Buffer.from(JSON.stringify(mark)));
  }
}

/** A bucket, and what this database may do there. */
export interface GuardedBucket extends Bucket {
  readonly ownership: BucketOwnership;
}
