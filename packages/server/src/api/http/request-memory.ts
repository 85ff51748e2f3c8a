/** Charges the bodies and responses of HTTP requests to the memory budget. */
import { Readable } from "node:stream";
import { callbackify } from "node:util";

import { PART_BYTES, tooLarge, type ValueLimits } from "@baton/sdk/internal";
import type { FastifyReply, FastifyRequest } from "fastify";

import type { Operations } from "../../app/operations.ts";
import { listedObjectCount } from "../../base/json/json-outline.ts";
import { BULK_JOBS_MAX, REQUEST_ENVELOPE_BYTES } from "../../base/limits.ts";
import {
  tooManyBulks,
  UNQUEUED_BYTES_MAX,
  UNQUEUED_ITEMS_MAX,
} from "../../base/memory/bulk-queue.ts";
import { BulkUpload, UNREAD_MS_MAX } from "../../base/memory/bulk-upload.ts";
import { freeBuffer } from "../../base/memory/free-memory.ts";
import {
  TEXT_FACTOR,
  UNCOUNTED_BYTES,
  UNPARSED_BULKS_BUDGET,
  type Claim,
  type MemoryBudget,
} from "../../base/memory/memory-budget.ts";
import { hasPayloads, setPayloadsAside, storableBytes } from "../values/body-payloads.ts";
import { throwAsOwn } from "../values/value-calls.ts";
import type { HttpApp } from "./app.ts";
import { refusalOf } from "./refuse-first.ts";

declare module "fastify" {
  interface FastifyRequest {
    /** The request's claim on the memory budget. */
    memory: RequestClaim;
    /** The caller whose share of the budget the request uses. @default the authenticated caller, or else the client's address */
    claimant?: string;
  }
  interface FastifyContextConfig {
    /** The route's handler reads the body itself, with {@link readBody}. */
    readonly readsBody?: true;
    /** The route's request body is a list of jobs or runs. A large body waits in the bulk queue before it is parsed. */
    readonly isBulk?: true;
  }
}

/** The memory of one download of a stored value: two parts in flight, and one in the socket. */
export const DOWNLOAD_BYTES = 3 * PART_BYTES;

/** A bulk below this size is read even while the bulk queue is full. It costs little, and may have too few jobs to need the queue. */
const UNREAD_BULK_BYTES_MIN = 64 * 1024;

/** The assumed size of a large bulk without `Content-Length`. */
const UNANNOUNCED_BULK_BYTES = 12 * 1024 * 1024;

/** Charges the requests to all routes of `app` to the memory budget. */
export function chargeRequests(app: HttpApp, budget: MemoryBudget, limits: ValueLimits): void {
  const smallBytesMax = Math.min(UNCOUNTED_BYTES / TEXT_FACTOR, limits.payloadBytesMax);
  app.decorateRequest("memory");
  app.addHook("onRequest", (request, reply, done) => {
    request.memory = new RequestClaim(budget, reply);
    done();
  });
  app.addHook("preParsing", (request, _reply, body, done) => {
    const { "content-length": length = 0, "transfer-encoding": coding } = request.headers;
    const isSmall = coding === undefined && Number(length) <= smallBytesMax;
    if (isSmall || request.is404 || request.routeOptions.config.readsBody) return done(null, body);
    callbackify(() => request.memory.during(receive(request, body, limits).catch(throwAsOwn)))(
      done,
    );
  });
  app.addHook("onRoute", (route) => {
    const { handler } = route;
    route.handler = function (request, reply) {
      const answer = handler.call(this, request, reply);
      return answer instanceof Promise ? request.memory.during(answer) : answer;
    };
  });
  app.addHook("onSend", (request, reply, body, done) => {
    // A bulk's turn ends when its response is ready. If it ended when the response has been read, a slow reader would delay the bulks of
    // others. A request that an earlier hook has answered has no claim.
    const claim: RequestClaim | undefined = request.memory;
    claim?.endBulkTurn();
    // Only reads of the native API are charged, because a charge can refuse the response. The caller of a change must learn its result,
    // and compatibility APIs lease jobs with GET.
    const isNative = request.routeOptions.url?.startsWith("/api/v1/") === true;
    if (request.method === "GET" && reply.statusCode === 200 && isNative) {
      const isWhole = typeof body === "string" || body instanceof Uint8Array;
      if (isWhole) request.memory.resize(body.length * TEXT_FACTOR);
      else if (body instanceof Readable) request.memory.resize(DOWNLOAD_BYTES);
    }
    done(null, body);
  });
}

/** Reads a large body within the memory budget, and returns the stream that Fastify's parser reads in its place. */
async function receive(
  request: FastifyRequest,
  body: Readable,
  limits: ValueLimits,
): Promise<Readable> {
  const refusal = refusalOf(request);
  if (refusal !== undefined) throw refusal;
  const { bodyLimit } = request.routeOptions;
  const valueBytesMax = storableBytes(request, limits);
  const storedMax = valueBytesMax > 0 ? valueBytesMax + REQUEST_ENVELOPE_BYTES : 0;
  const bytesMax = Math.max(bodyLimit, storedMax);
  const length = Number(request.headers["content-length"]);
  const read = request.routeOptions.config.isBulk ? readBulk : readBody;
  const whole = length > bytesMax ? undefined : await read(request, body, bytesMax);
  const bytes = whole?.length ?? length;
  if (bytes > bytesMax && storedMax > 0)
    throw tooLarge(
      "the body",
      bytes,
      valueBytesMax,
      valueBytesMax < limits.valueBytesMax ? "the token's option is messageBytesMax" : undefined,
    );
  // The announced length is above the limit. Fastify refuses such a body, and also one whose length differs from `Content-Length`.
  if (whole === undefined) return body;
  const isCut = hasPayloads(request) && bytes <= bytesMax && (length || bytes) === bytes;
  const rest = isCut ? await setPayloadsAside(request, whole, limits) : whole;
  // The remaining body and its payloads are copies, so the original buffer can be freed.
  if (rest !== whole && request.routeOptions.config.isBulk) freeBuffer(whole);
  if (isCut) request.raw.headers["content-length"] = String(rest.length);
  return Readable.from([rest], { objectMode: false });
}

/** Reads a bulk as {@link readBody} does, and waits until it may be parsed. @throws AppError resource_exhausted */
async function readBulk(
  request: FastifyRequest,
  body: Readable,
  bytesMax: number,
): Promise<Buffer> {
  const { memory, headers } = request;
  const announced = Number(headers["content-length"]) || 0;
  if (announced >= UNREAD_BULK_BYTES_MIN) memory.requireBulkRoom();
  using unparsed = UNPARSED_BULKS_BUDGET.claim(memory.caller, "resource_exhausted");
  using upload = new BulkUpload(memory.caller);
  let isLarge = false;
  const whole = await readBody(request, body, bytesMax, async (bytes) => {
    const expected = Math.max(bytes, announced);
    if (!isLarge && expected > UNQUEUED_BYTES_MAX) {
      isLarge = true;
      // While an upload waits for its turn, its whole expected size is charged. That bounds how many uploads can wait.
      unparsed.resize(expected);
      const limits = { waitMsMax: UNREAD_MS_MAX, signal: memory.whenLeft() };
      if (!(await upload.awaitTurn(announced || UNANNOUNCED_BULK_BYTES, limits)))
        throw tooManyBulks("resource_exhausted");
    }
    unparsed.resize(bytes);
    upload.progress(bytes);
  });
  if (whole.length > bytesMax) return whole;
  if (isLarge) upload.complete(whole.length);
  // The queue may have filled while the body arrived. Counting its items would then be wasted.
  if (whole.length >= UNREAD_BULK_BYTES_MIN) memory.requireBulkRoom();
  const itemCount = listedObjectCount(whole, BULK_JOBS_MAX);
  if (isLarge || itemCount > UNQUEUED_ITEMS_MAX)
    await memory.awaitBulkTurn(itemCount, whole.length);
  return whole;
}

/**
 * Counts bytes as they arrive, so that a slow or announced body reserves nothing.
 *
 * @param onProgress gets the number of bytes so far. Nothing more is read until it resolves
 * @returns the body, or its start if that is longer than `bytesMax`
 * @throws AppError resource_exhausted
 */
export async function readBody(
  { memory, headers }: FastifyRequest,
  body: Readable,
  bytesMax: number,
  onProgress?: (bytes: number) => Promise<void>,
): Promise<Buffer> {
  const expected = Number(headers["content-length"]) || bytesMax;
  const chunks: AsyncIterable<Buffer> = body.iterator({ destroyOnReturn: false });
  let [buffer, bytes] = [Buffer.alloc(0), 0];
  try {
    for await (const chunk of chunks) {
      const needed = bytes + chunk.length;
      memory.resize(needed);
      await onProgress?.(needed);
      if (needed > buffer.length) {
        // The buffer grows in large steps, which is free because its untouched pages take no memory. Joining chunks at the end would take
        // twice the body's size.
        const larger = Buffer.allocUnsafeSlow(Math.max(needed, Math.min(8 * needed, expected)));
        buffer.copy(larger, 0, 0, bytes);
        if (bytes > 0) freeBuffer(buffer);
        buffer = larger;
      }
      buffer.set(chunk, bytes);
      bytes = needed;
      if (bytes > bytesMax) break;
    }
  } finally {
    // The rest of a refused body is read and discarded, because many clients read the response only after they have sent everything.
    body.resume();
  }
  return buffer.subarray(0, bytes);
}

/**
 * The memory of one request. It is released when the response has ended and the handler has too, because a handler still holds the body
 * after its client has disconnected.
 */
class RequestClaim {
  readonly #budget: MemoryBudget;
  readonly #reply: FastifyReply;
  #claim: Claim | undefined;
  #bulkTurn: Disposable | undefined;
  /** Aborts when the client of a bulk disconnects. */
  #left: AbortController | undefined;
  #isOpen = false;
  #workCount = 0;

  constructor(budget: MemoryBudget, reply: FastifyReply) {
    this.#budget = budget;
    this.#reply = reply;
  }

  /** See {@link Claim.resize}. */
  resize(textBytes: number, parsedBytes = 0): void {
    if (this.#claim === undefined && textBytes + parsedBytes <= UNCOUNTED_BYTES) return;
    this.#claim ??= this.#open();
    this.#claim.resize(textBytes, parsedBytes);
    this.#settle();
  }

  /** @throws AppError resource_exhausted */
  requireBulkRoom(): void {
    this.#budget.bulks.requireRoom(this.caller, "resource_exhausted");
  }

  /** The turn lasts until {@link endBulkTurn}, or the end of the request. @throws AppError resource_exhausted */
  async awaitBulkTurn(itemCount: number, bytes: number): Promise<void> {
    this.#bulkTurn = await this.#budget.bulks.enter({
      caller: this.caller,
      code: "resource_exhausted",
      itemCount,
      bytes,
      signal: this.whenLeft(),
    });
  }

  /** @returns a signal that aborts when the client leaves */
  whenLeft(): AbortSignal {
    this.#claim ??= this.#open();
    this.#left ??= new AbortController();
    if (!this.#isOpen) this.#left.abort();
    return this.#left.signal;
  }

  endBulkTurn(): void {
    this.#bulkTurn?.[Symbol.dispose]();
  }

  during<Result>(work: Promise<Result>): Promise<Result> {
    this.#workCount += 1;
    const end = (): void => {
      this.#workCount -= 1;
      this.#settle();
    };
    work.then(end, end);
    return work;
  }

  #open(): Claim {
    const { request, raw } = this.#reply;
    const { socket } = request.raw;
    const close = (): void => {
      socket.off("close", close);
      this.#isOpen = false;
      this.#left?.abort();
      this.#settle();
    };
    this.#isOpen = !raw.destroyed && !socket.destroyed;
    if (this.#isOpen) {
      raw.once("close", close);
      // When a connection closes, the responses to its pipelined requests get no close event. So the socket is watched too.
      socket.setMaxListeners(0).once("close", close);
    }
    return this.#budget.claim(this.caller, "resource_exhausted");
  }

  /** The caller whose share of the budget the request uses. */
  get caller(): string {
    const { request } = this.#reply;
    // The operations are absent on public routes.
    const operations: Operations | undefined = request.operations;
    return request.claimant ?? operations?.callerName ?? `\n${request.ip}`;
  }

  #settle(): void {
    if (this.#isOpen || this.#workCount > 0) return;
    this.#claim?.resize(0);
    this.endBulkTurn();
  }
}
