/** Uploads and downloads a stored value in parts, so that no server holds a whole one. */
import { BatonError } from "../base/errors.ts";
import { bytesOf, sha256 } from "./bytes.ts";
import { PART_BYTES, type StoredValue } from "./opaque.ts";

export interface PartStore {
  put(part: {
    readonly id: string;
    readonly index: number;
    readonly data: Uint8Array;
  }): Promise<unknown>;
  get(part: { readonly id: string; readonly index: number }): Promise<Uint8Array>;
}

/** Concurrent transfers for each value. */
const PARTS_IN_FLIGHT = 2;

export async function upload(store: PartStore, bytes: Uint8Array): Promise<StoredValue> {
  const id = crypto.randomUUID();
  let hashes = "";
  const put = async (index: number): Promise<string> => {
    const data = bytes.subarray(index * PART_BYTES, (index + 1) * PART_BYTES);
    await store.put({ id, index, data });
    return sha256(data);
  };
  for await (const hash of eachPart(bytes.length, put)) hashes += hash;
  return { id, bytes: bytes.length, hash: await sha256(bytesOf(hashes)) };
}

/** @throws BatonError value_unreadable, after the last part */
export async function* download(
  store: Pick<PartStore, "get">,
  { id, bytes, hash }: StoredValue,
): AsyncGenerator<Uint8Array, void, undefined> {
  let [hashes, left] = ["", bytes];
  for await (const data of eachPart(bytes, (index) => store.get({ id, index }))) {
    left -= data.length;
    // The store has more bytes than the value declares. Yielding them would overflow the buffer of a caller that trusts that size.
    if (left < 0) break;
    hashes += await sha256(data);
    yield data;
  }
  if (left === 0 && (await sha256(bytesOf(hashes))) === hash) return;
  const message = `the stored value ${id} does not match its hash; restore it from a backup`;
  throw new BatonError("value_unreadable", message, { valueId: id });
}

/** Runs `work` for a few parts at a time, and yields the results in order. An async generator awaits each promise that it yields. */
async function* eachPart<Result>(
  bytes: number,
  work: (index: number) => Promise<Result>,
): AsyncGenerator<Result, void, undefined> {
  const started: Promise<Result>[] = [];
  for (let index = 0; index * PART_BYTES < bytes; index += 1) {
    const result = work(index);
    // Avoids an unhandled rejection. The error is thrown when this part is yielded.
    result.catch(() => undefined);
    if (started.push(result) === PARTS_IN_FLIGHT) yield* started.splice(0, 1);
  }
  yield* started;
}
