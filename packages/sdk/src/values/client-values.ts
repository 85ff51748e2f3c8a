/** The opaque values of a gRPC client: seals its requests and opens its responses. */
import { addAbortListener } from "node:events";

import { BatonError } from "../base/errors.ts";
import { RESULT_BYTES_MAX_DEFAULT } from "../base/limits.ts";
import { SECRET_BEGIN, withoutEscapes } from "../base/secret.ts";
import type { Job } from "../gen/baton/v1/job.ts";
import type { GetChildInputRequest } from "../gen/baton/v1/value.ts";
import { fromBase64 } from "./bytes.ts";
import type { Codec } from "./codec.ts";
import {
  copyOf,
  escapeFields,
  hasMarker,
  markedFields,
  openFields,
  payloadFields,
  setField,
  type PayloadField,
} from "./message-payloads.ts";
import { hasOpaqueForm, opaqueValuesIn } from "./opaque.ts";
import { openerFor, storedBytesOf, type Opening } from "./open.ts";
import { placeEncoded, seal, type Sealing, type ValueLimits } from "./seal.ts";
import type { PartStore } from "./stored-parts.ts";
import { mayHaveName } from "./type-notes.ts";

export interface PartOptions {
  readonly signal?: AbortSignal | undefined;
  /** Set by workers: the job that produces the value. */
  readonly jobId?: string;
  /** A read is not retried. */
  readonly isImpatient?: boolean;
}

export type OpenOptions = Pick<Opening, "known"> & PartOptions;

export interface ValueCalls {
  limits(): Promise<ValueLimits>;
  childInput(call: GetChildInputRequest): Promise<string | undefined>;
  store(options: PartOptions): PartStore;
}

/** A request, or an item of one. */
interface Sent {
  readonly input?: string | Buffer | undefined;
  /** If set, the input counts with its size in base64. */
  readonly inputContentType?: string | undefined;
  readonly payload?: string | Buffer | undefined;
}

/** How long the server's limits are cached. */
const LIMITS_MS = 10_000;
/** Larger payloads are downloaded one at a time. */
const CONCURRENT_BYTES_MAX = 8 * 1024 * 1024;

export class ClientValues {
  readonly calls: ValueCalls;
  /**
   * Set by an outbox relay. Writers have already encoded the entries and respelled their data (type-notes.ts), so both stay as they are.
   */
  keepsEncoded = false;
  /** The inputs of jobs are shown as they were submitted, without the escapes of their stored form. */
  unescapesInputs = false;
  readonly #unescaped = new WeakSet<object>();
  readonly #codec: Codec | undefined;
  #payloadBytesMax = RESULT_BYTES_MAX_DEFAULT;
  #limits: Promise<ValueLimits> | undefined;
  #askedAtMs = 0;
  #encoding: Promise<void> = Promise.resolve();
  #downloading: Promise<void> = Promise.resolve();

  constructor(calls: ValueCalls, codec: Codec | undefined) {
    this.calls = calls;
    this.#codec = codec;
  }

  /**
   * Calls `send` with copies of the items whose payloads are sealed. Ordinary items are sent at once, as they are.
   *
   * @throws BatonError as {@link seal}, and those of `send`
   */
  send<Item extends Sent, Response>(
    items: Item[],
    send: (items: Item[]) => Promise<Response>,
    signal?: AbortSignal,
  ): Promise<Response> {
    const assumed = this.#payloadBytesMax;
    const fits = (content: string | Buffer, bytesMax: number): boolean =>
      Buffer.byteLength(content) <= bytesMax &&
      !hasMarker(content) &&
      !(this.keepsEncoded && mayHaveName(content));
    const areSmall = items.every((item) =>
      "to" in item
        ? payloadFields(item).every(({ content }) => fits(content, assumed))
        : fits(item.input ?? item.payload ?? "", item.inputContentType ? assumed * 0.74 : assumed),
    );
    if (!areSmall) return this.#sealAll(items, signal).then(send);
    if (this.#codec?.keyId !== undefined) {
      // Concurrent calls keep their order, however long each takes to encode.
      const sealed = this.#sealAll(items, signal);
      this.#encoding = Promise.allSettled([this.#encoding, sealed]).then(() => undefined);
      return this.#encoding.then(() => sealed).then(send);
    }
    return send(items).catch(async (error: unknown) => {
      // The server's limit may be lower than assumed.
      const limits = isTooLarge(error) ? await this.limits().catch(() => undefined) : undefined;
      if (!limits?.valueBytesMax || limits.payloadBytesMax >= assumed) throw error;
      return send(await this.#sealAll(items, signal));
    });
  }

  /** The same for a request of one item. */
  sendOne<Item extends Sent, Response>(
    item: Item,
    send: (item: Item) => Promise<Response>,
  ): Promise<Response> {
    return this.send([item], ([sealed = item]) => send(sealed));
  }

  /** Opens the payloads of a response in place. @throws BatonError those of reading values */
  open(response: unknown, { known, ...options }: OpenOptions): Promise<void> {
    const opening = { store: this.calls.store(options), codec: this.#codec, known };
    const open = openerFor(response);
    // Large and encrypted values are stored without escapes, so their text must not lose a dollar after they are opened.
    for (const { holder } of this.unescapesInputs ? payloadFields(response) : [])
      if (isJob(holder)) this.asSubmitted(holder);
    return openFields(markedFields(response), (payload) =>
      storedBytesOf(payload) > CONCURRENT_BYTES_MAX
        ? this.#openInTurn(() => open(payload, opening), options.signal)
        : open(payload, opening),
    );
  }

  /** Changes the input of a received job as {@link unescapesInputs} says, unless {@link open} has done so. */
  asSubmitted(job: Job): Job {
    if (!this.unescapesInputs || this.#unescaped.has(job)) return job;
    this.#unescaped.add(job);
    const isJson = !job.inputContentType || job.inputContentType === "application/json";
    if (isJson && job.input.includes(`$${SECRET_BEGIN}`))
      job.input = Buffer.from(withoutEscapes(String(job.input)));
    return job;
  }

  /** Opens one large payload at a time. Concurrent downloads end together, and parsing them all at once can outlast a worker's lease. */
  #openInTurn(open: () => Promise<string>, signal?: AbortSignal): Promise<string> {
    const before = this.#downloading;
    const opened = new Promise<unknown>((resolve) => {
      // An abort ends the wait, and `open` then throws at once.
      const listener = signal && addAbortListener(signal, resolve);
      void before.then(() => resolve(listener?.[Symbol.dispose]()));
    }).then(open);
    this.#downloading = Promise.allSettled([before, opened]).then(() => undefined);
    return opened;
  }

  async limits(): Promise<ValueLimits> {
    if (this.#limits === undefined || performance.now() - this.#askedAtMs > LIMITS_MS) {
      this.#askedAtMs = performance.now();
      this.#limits = this.calls.limits();
      this.#limits.catch(() => (this.#limits = undefined));
    }
    const limits = await this.#limits;
    this.#payloadBytesMax = limits.payloadBytesMax;
    return limits;
  }

  async #sealAll<Item extends Sent>(given: Item[], signal?: AbortSignal): Promise<Item[]> {
    const items = given.map(copyOf);
    const limits = await this.limits();
    const store = this.calls.store({ signal });
    for (const [index, item] of items.entries()) {
      const sealing = {
        ...limits,
        store,
        codec: this.#codec,
        keepsNotes: this.keepsEncoded,
      };
      await this.#seal(item, sealing).catch((error: unknown) => {
        throw items.length > 1 ? asItemError(error, index) : error;
      });
    }
    return items;
  }

  async #seal(item: Sent, sealing: Sealing): Promise<void> {
    for (const field of payloadFields(item)) {
      const text = this.keepsEncoded && hasMarker(field.content) ? String(field.content) : "";
      const [own] = hasOpaqueForm(text) ? opaqueValuesIn(text) : [];
      if (own !== undefined && own.stored === undefined) {
        setField(field, await placeEncoded(fromBase64(own.base64), own, sealing));
      } else await sealField(field, sealing);
    }
  }
}

/** A copy of a request whose payloads are encoded in place, for an outbox. It needs no server. */
export async function encoded<Item extends Sent>(
  given: Item,
  codec: Codec | undefined,
): Promise<Item> {
  if (codec?.keyId === undefined) return given;
  const item = copyOf(given);
  const unused = (): Promise<never> =>
    Promise.reject(new Error("nothing is stored without a limit"));
  const sealing = {
    payloadBytesMax: Infinity,
    valueBytesMax: 0,
    store: { put: unused, get: unused },
  };
  for (const field of payloadFields(item))
    await sealField(field, { ...sealing, codec, isCompared: true });
  return item;
}

async function sealField(field: PayloadField, sealing: Sealing): Promise<void> {
  const { holder, name, content, isBytes } = field;
  // The decision of an approval is not sealed, because the server reads it.
  if (content === "" || String(Reflect.get(holder, "name")).startsWith("approval:")) return;
  const bytes = typeof content === "string" ? Buffer.from(content) : content;
  const json = isBytes ? Buffer.from(`"${bytes.toString("base64")}"`) : bytes;
  const isPlain = sealing.codec?.keyId === undefined;
  if (isBytes && isPlain && json.length - 2 <= sealing.payloadBytesMax) return escapeFields(holder);
  const isCompared = Boolean(Reflect.get(holder, "idempotencyKey")) || "event" in holder;
  setField(
    field,
    await seal(name, json, { isCompared, namesSecrets: "task" in holder, ...sealing }),
  );
}

function isJob(message: object): message is Job {
  return "inputContentType" in message && "attempts" in message;
}

function isTooLarge(error: unknown): boolean {
  if (!(error instanceof BatonError)) return false;
  return JSON.stringify([error.code, error.details["items"]]).includes('"payload_too_large"');
}

/** Whether sealing has failed because of the payload, and so would fail again. */
export function isOfPayload(error: unknown): error is BatonError {
  const codes = ["payload_too_large", "malformed_json", "opaque_value"];
  return error instanceof BatonError && codes.includes(error.code);
}

/** Turns an item's error into the `bulk_rejected` that the server would send. */
function asItemError(error: unknown, index: number): unknown {
  if (!isOfPayload(error)) return error;
  const { code, message } = error;
  const details = { items: [{ index, code, message }], itemCount: 1 };
  return new BatonError(
    "bulk_rejected",
    `Nothing was accepted. Item ${index}: ${message}`,
    details,
  );
}
