/** Writes, reads and deletes the parts of stored values, in PostgreSQL or a bucket. Their list is always in PostgreSQL. */
import { PART_BYTES, Semaphore } from "@baton/sdk/internal";

import { AppError, valueNotFound } from "../../base/errors.ts";
import { LOWEST_ID } from "../../base/job-id.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import { quotaExceeded } from "../../engine/submit/dispatch/quotas.ts";
import * as store from "../store/stored-value.ts";
import type { GuardedBucket } from "./bucket-ownership.ts";

/** Leaves the other connections to jobs. */
const STATEMENTS_MAX = 2;
/** How many parts are read or written at once, and how many more may wait. Each takes up to a few MiB. */
const PARTS_MAX = 16;
const WAITING_PARTS_MAX = 112;
const SWEEP_VALUES = 200;
/** After a failure of the bucket, results do not wait for it for this time. */
const BUCKET_REST_MS = 30_000;

export class ValueStore {
  readonly #db: Database;
  readonly #bucket: GuardedBucket | undefined;
  readonly #onError: (error: unknown) => void;
  readonly #parts = new Semaphore(PARTS_MAX);
  readonly #statements = new Semaphore(STATEMENTS_MAX);
  #restsUntilMs = 0;

  constructor(db: Database, bucket: GuardedBucket | undefined, onError: (error: unknown) => void) {
    this.#db = db;
    this.#bucket = bucket;
    this.#onError = onError;
  }

  /** @throws AppError resource_exhausted, value_not_found, unavailable */
  put(key: store.CallersPart, data: Uint8Array, jobId: string | undefined): Promise<void> {
    return this.#inTurn(async () => {
      const bytes = key.index * PART_BYTES + data.length;
      const ownership = this.#bucket?.ownership;
      const isForBucket =
        ownership !== undefined && (await this.#query(() => ownership.mayWrite()));
      const upload = { jobId, bytes, isForBucket };
      const bytesMax = await this.#query((db) => store.valueQuotaExceeded(db, key, upload));
      if (bytesMax !== undefined) {
        await this.#discard(key);
        throw quotaExceeded(`${bytesMax} bytes of stored values`);
      }
      const begun = await this.#query((db) => store.partBegin(db, key, upload));
      if (begun?.isStored === true) return;
      if (begun?.isOpen !== true) throw valueNotFound(key.id);
      const isInBucket = isForBucket && (await this.#putObject(key, data, begun.hasOwner));
      await this.#query((db) => store.partInsert(db, key, isInBucket ? null : data));
    });
  }

  /** @returns undefined when the value has no such part @throws AppError value_not_found, unavailable */
  get(key: store.CallersPart): Promise<Uint8Array | undefined> {
    return this.#inTurn(async () => {
      const found = await this.#query((db) => store.partFind(db, key));
      if (found !== null) return found;
      const object = await this.#requireBucket().get(objectKey(key));
      if (object === undefined) throw valueNotFound(key.id);
      return object;
    });
  }

  /** Deletes the values that have no owner. Those with objects stay listed until this database owns the bucket. */
  async sweep(): Promise<void> {
    let bucketError: unknown;
    for (let afterId: string | undefined = LOWEST_ID; afterId !== undefined;) {
      const from: string = afterId;
      const { ids, abandoned } = await this.#db.transaction(async (tx) => {
        const locked = await store.valueLock(tx, from, SWEEP_VALUES);
        return { ids: locked, abandoned: await store.valueAbandon(tx, locked) };
      });
      let mayDelete: boolean | undefined;
      for (const { objectCount: length, ...value } of abandoned) {
        if (length > 0 && bucketError !== undefined) continue;
        const keys = Array.from({ length }, (_, index) => objectKey({ ...value, index }));
        try {
          if (length > 0) {
            const bucket = this.#requireBucket();
            mayDelete ??= await bucket.ownership.mayDelete();
            if (!mayDelete) continue;
            await bucket.delete(keys);
          }
        } catch (error) {
          bucketError = error;
          continue;
        }
        await store.valueDelete(this.#db, value.id);
      }
      afterId = ids.at(-1);
    }
    if (bucketError instanceof Error) throw bucketError;
  }

  /**
   * Deletes the parts that a refused upload has stored already. Otherwise they would count against the quota until the sweep, an hour
   * later.
   */
  async #discard(key: store.PartKey): Promise<void> {
    const length = await this.#query((db) => db.transaction((tx) => store.valueDiscard(tx, key)));
    const keys = Array.from({ length }, (_, index) => objectKey({ ...key, index }));
    try {
      if (length > 0 && (await this.#bucket?.ownership.mayDelete()))
        await this.#bucket?.delete(keys);
    } catch (error) {
      this.#onError(error);
    }
  }

  /** A result goes to PostgreSQL while the bucket fails: its attempt could time out, and the work would be repeated. */
  async #putObject(key: store.PartKey, data: Uint8Array, isResult: boolean): Promise<boolean> {
    if (!this.#bucket || (isResult && performance.now() < this.#restsUntilMs)) return false;
    try {
      await this.#bucket.put(objectKey(key), data);
      this.#restsUntilMs = 0;
      return true;
    } catch (error) {
      if (!isResult) throw error;
      this.#restsUntilMs = performance.now() + BUCKET_REST_MS;
      this.#onError(error);
      return false;
    }
  }

  #requireBucket(): GuardedBucket {
    if (this.#bucket !== undefined) return this.#bucket;
    const message = "A stored value is in a bucket. Set BATON_VALUE_STORE on every server.";
    throw new AppError("unavailable", message);
  }

  async #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#parts.waitingCount >= WAITING_PARTS_MAX) throw busyWithValues();
    return this.#parts.during(1, work);
  }

  #query<Result>(work: (db: Database) => Promise<Result>): Promise<Result> {
    return this.#statements.during(1, () => withRetry(this.#db, () => work(this.#db)));
  }
}

export function busyWithValues(): AppError {
  return new AppError("unavailable", "The server is busy with large values. Try again.");
}

export function objectKey({ namespaceId, id, index }: store.PartKey): string {
  return `${namespaceId}/${id}/${index}`;
}
