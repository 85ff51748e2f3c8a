/** A request that has arrived, and stays undecoded until its handler is ready for it and its memory has been counted. */
import assert from "node:assert/strict";

import { HEAP_BYTES } from "@baton/sdk/internal";

import { reasonOf } from "../../../base/error-reason.ts";
import { PROCESS_BUDGET, tooComplex, type Claim } from "../../../base/memory/memory-budget.ts";
import type { Decoded } from "../decode.ts";
import { requestCost, type RequestCost } from "./request-cost.ts";

export type Decoder<Request> = (bytes: Buffer) => Decoded<Request>;

/**
 * A message up to this size is not measured, because it decodes to less than 100 KiB. Most single submits and heartbeats are this small.
 */
const UNMEASURED_BYTES_MAX = 192;

/** The deserializer to register for a method. */
export function receiver<Request>(
  path: string,
  decode: Decoder<Request>,
): (bytes: Buffer) => Received<Request> {
  return (bytes) => new Received(path, bytes, decode);
}

export class Received<Request> {
  readonly path: string;
  readonly byteCount: number;
  /** Tells the call's gate that the bytes no longer wait. */
  onTaken: (() => void) | undefined;
  readonly #decode: Decoder<Request>;
  #bytes: Buffer | undefined;

  constructor(path: string, bytes: Buffer, decode: Decoder<Request>) {
    this.byteCount = bytes.length;
    this.path = path;
    this.#bytes = bytes;
    this.#decode = decode;
  }

  get isSmall(): boolean {
    return this.byteCount <= UNMEASURED_BYTES_MAX;
  }

  /** Lets `read` look at the undecoded bytes. */
  peek<Result>(read: (bytes: Buffer) => Result): Result {
    assert(this.#bytes !== undefined, "the request was taken already");
    return read(this.#bytes);
  }

  /** Frees the bytes of a request that no handler will get. */
  drop(): void {
    this.#bytes = undefined;
  }

  /**
   * Decodes the request, once. grpc-js keeps this object until the call is answered, so it holds neither the bytes nor the message
   * afterwards.
   *
   * @param claim is charged before decoding. Without a claim, only a message that could never fit is refused. That is for streams which
   *   bound their own work: a worker's results must not be refused because other callers are busy.
   * @param textBytes charged in addition to the objects
   * @throws AppError payload_too_large, and that of the claim
   */
  take(claim?: Claim, textBytes = 0): Decoded<Request> {
    const bytes = this.#bytes;
    assert(bytes !== undefined, "the request was taken already");
    this.#bytes = undefined;
    this.onTaken?.();
    if (this.isSmall) return this.#decode(bytes);
    const { claimBytesMax } = PROCESS_BUDGET;
    let cost: RequestCost;
    try {
      cost = requestCost(this.path, bytes, claimBytesMax);
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
      return { kind: "malformed", reason: reasonOf(error) };
    }
    if (cost.objectBytes > claimBytesMax) throw tooComplex(claimBytesMax);
    claim?.resize(textBytes, cost.objectBytes + cost.jsonBytes);
    if (cost.jsonBytes > HEAP_BYTES) throw tooComplex(HEAP_BYTES);
    return this.#decode(bytes);
  }
}
