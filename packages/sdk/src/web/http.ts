/** Requests and event streams over `fetch`. Every request must be safe to repeat: it reads, or it has an id. */
import { backoffMs } from "../base/backoff.ts";
import { BatonError, refuse } from "../base/errors.ts";
import { gatewayCause } from "../base/gateway.ts";
import { CALL_TIMEOUT_MS_DEFAULT, RECOVERY_MS_MAX } from "../base/limits.ts";
import { shown } from "../base/shown.ts";
import { checkedTimeoutMs, pause } from "../base/timeout.ts";
import type { Durations } from "../time/duration.ts";
import { clientReader, type ClientReader, type LargeIntegers } from "../values/large-integers.ts";
import { eventParser } from "./event-parser.ts";
import { Watchdog } from "./watchdog.ts";

export interface HttpOptions extends Durations<"timeout"> {
  /** The URL of the server's HTTP port, without `/api/v1`. */
  readonly url: string;
  /** @default the global one */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined;
  /** Time limit of one call, including its retries. @default 30,000 */
  readonly timeoutMs?: number | undefined;
}

interface Credentials {
  headers(): Promise<Readonly<Record<string, string>>>;
  /** Drops a credential that the server has refused, so that the next request gets a new one. Absent if the credential is fixed. */
  readonly renew?: (() => void) | undefined;
}

/** Encrypts the payloads of requests, and decrypts those of responses. */
export interface HttpCodec {
  seal(path: string, body: string, isCompared?: boolean): Promise<string>;
  open(text: string): Promise<string>;
}

type Method = "GET" | "POST" | "PUT" | "DELETE";

interface Call {
  readonly body?: string | Uint8Array<ArrayBuffer>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** How long the server may hold the request. */
  readonly waitMs?: number;
  /** An earlier call has delivered the same request. */
  readonly isSent?: boolean;
  /** False: a request that may have taken effect is not sent again. @default true */
  readonly isRepeatable?: boolean;
  /** The server compares its payloads with those of other calls. @default it has an idempotency key */
  readonly isCompared?: boolean;
}

export interface Watch {
  readonly signal?: AbortSignal | undefined;
  /** How long to reconnect without success. @default the timeout of a call */
  readonly outageMsMax?: number;
  /** Asked when the server closes the stream. @default it is opened again */
  readonly isComplete?: () => boolean;
  readonly onConnect?: (headers?: Headers) => void;
  readonly onDisconnect?: (error: BatonError) => void;
}

/** Response timeout of the first try, doubled after each timeout. A response can be lost without the connection closing. */
const RESPONSE_MS_MAX = 10_000;
/** Extends the timeout of a try by the size of its body, so that an upload at 1 MB/s does not count as lost. */
const UPLOAD_CHARACTERS_PER_MS = 1_000;
/** Servers send a keep-alive every 15 s. */
const SILENCE_MS_MAX = 35_000;
const REPEAT_DELAY_MS = 100;
const REPEAT_DELAY_MS_MAX = 5_000;
/** After an error with one of these codes, the request may have been committed. */
const LOST = ["connection_failed", "deadline_exceeded", "unavailable", "request_timeout"];
const TRANSIENT = [...LOST, "resource_exhausted", "query_timed_out", "internal"];

export class Http {
  codec: HttpCodec | undefined;
  readonly reader: ClientReader;
  readonly #base: string;
  readonly #fetch: NonNullable<HttpOptions["fetch"]>;
  readonly #timeoutMs: number;
  readonly #credentials: Credentials;

  /** @throws BatonError invalid_argument */
  constructor(
    options: HttpOptions & { readonly largeIntegers?: LargeIntegers },
    credentials: Credentials,
  ) {
    const { url, fetch: given, timeoutMs = CALL_TIMEOUT_MS_DEFAULT } = options;
    if (typeof url !== "string" || !/^(?:https?:\/\/[^/?#@\s]+)?(?:\/[^?#]*)?$/i.test(url))
      refuse("url must be an address such as https://baton.example.com, without user or query");
    this.#base = `${url.replace(/\/$/, "")}/api/v1`;
    // Browsers refuse `fetch` as a method of another object.
    this.#fetch = (address, init) => (given ?? fetch)(address, init);
    this.#timeoutMs = checkedTimeoutMs(timeoutMs);
    this.#credentials = credentials;
    this.reader = clientReader({ largeIntegers: options.largeIntegers });
  }

  /** The shape is trusted. */
  #parse(text: string): never {
    try {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- See above.
      return this.reader.parseJson(text) as never;
    } catch (cause) {
      const isPage = text.trimStart().startsWith("<");
      const message = `expected JSON from ${this.#base}, got ${isPage ? `a web page; ${gatewayCause(200)}` : shown(text)}`;
      throw new BatonError("connection_failed", message, {}, { cause });
    }
  }

  /** @throws BatonError with `details.mayHaveHappened` if a try of a change got no answer; the reason of the signal */
  async call<Answer>(method: Method, path: string, given: Call = {}): Promise<Answer> {
    const { codec } = this;
    const isSealed = codec !== undefined && method === "POST" && typeof given.body === "string";
    const call = isSealed
      ? { ...given, body: await codec.seal(path, given.body, given.isCompared) }
      : given;
    const [text, answer] = await this.exchange(method, path, call, async (response) => {
      const read = response.status === 204 ? "null" : await response.text();
      return [read, this.#parse(read)] as const;
    });
    return codec === undefined ? answer : this.#parse(await codec.open(text));
  }

  /** Sends a request with retries, like `call`, but without the codec. `read` consumes the response. */
  async exchange<Answer>(
    method: Method,
    path: string,
    call: Call,
    read: (response: Response) => Promise<Answer>,
  ): Promise<Answer> {
    const { signal, waitMs = 0, body = "" } = call;
    // The wall clock, which also counts the time for which the runtime is frozen.
    const startMs = Date.now();
    const leftMs = (): number => startMs + this.#timeoutMs + waitMs - Date.now();
    let tryMs =
      call.isRepeatable === false
        ? this.#timeoutMs
        : Math.min(this.#timeoutMs / 3, RESPONSE_MS_MAX) + body.length / UPLOAD_CHARACTERS_PER_MS;
    let isInDoubt = call.isSent === true;
    let isRenewed = false;
    let earlier: BatonError | undefined;
    for (let failures = 0; ; failures += 1) {
      const watchdog = new Watchdog(signal);
      try {
        return await watchdog.within(Math.ceil(Math.min(tryMs + waitMs, leftMs())), async () =>
          read(await this.#open(method, path, call, watchdog.signal)),
        );
      } catch (cause) {
        signal?.throwIfAborted();
        const error = withEarlierCause(this.#errorOf(cause), earlier);
        if (error.code === "deadline_exceeded") tryMs *= 2;
        else earlier = error;
        isInDoubt ||= LOST.includes(error.code);
        isRenewed = this.#renews(error, isRenewed);
        const delayMs = repeatDelayMs(failures);
        const mayRepeat =
          isInDoubt && call.isRepeatable !== false && TRANSIENT.includes(error.code);
        if ((isRenewed || mayRepeat) && delayMs < leftMs()) {
          await pause(delayMs, signal);
          // No retry after `RECOVERY_MS_MAX`: the receipt of the first try may have expired, and the request would take effect twice.
          if (leftMs() > 0 && Math.abs(Date.now() - startMs) < RECOVERY_MS_MAX) continue;
        }
        if (!isInDoubt || method === "GET" || error.code === "no_reply") throw error;
        const details = { ...error.details, mayHaveHappened: true };
        throw new BatonError(error.code, error.message, details, { cause });
      } finally {
        watchdog.close();
      }
    }
  }

  /** The data of events, through reconnects, until the reader leaves or the signal aborts. @param path for each connection */
  async *events<Data>(path: () => string, watch: Watch): AsyncGenerator<Data, void, undefined> {
    const { signal, outageMsMax = this.#timeoutMs } = watch;
    let failures = 0;
    let lostAtMs: number | undefined = Date.now();
    let isRenewed = false;
    for (;;) {
      const watchdog = new Watchdog(signal);
      try {
        const open = () => this.#openEvents(path(), watchdog.signal);
        const { reader, headers } = await watchdog.within(
          Math.min(SILENCE_MS_MAX, outageMsMax),
          open,
        );
        isRenewed = false;
        watch.onConnect?.(headers);
        const openedAtMs = Date.now();
        const parse = eventParser();
        for (;;) {
          const { value } = await watchdog.within(SILENCE_MS_MAX, () => reader.read());
          if (value === undefined && watch.isComplete?.() === true) return;
          if (value === undefined) throw new Error("the stream was closed");
          // A connection that fails at once does not end an outage.
          if (Date.now() - openedAtMs > REPEAT_DELAY_MS_MAX) [failures, lostAtMs] = [0, undefined];
          for (const { event, data } of parse(value)) {
            if (event === "problem") throw this.#problemOf(data);
            const parsed: Data = this.#parse(this.codec ? await this.codec.open(data) : data);
            signal?.throwIfAborted();
            [failures, lostAtMs] = [0, undefined];
            yield parsed;
          }
        }
      } catch (cause) {
        if (signal?.aborted === true) return;
        const error = this.#errorOf(cause);
        isRenewed = this.#renews(error, isRenewed);
        lostAtMs ??= Date.now();
        const isTransient = isRenewed || TRANSIENT.includes(error.code);
        if (!isTransient || Date.now() - lostAtMs >= outageMsMax) throw error;
        watch.onDisconnect?.(error);
      } finally {
        watchdog.close();
      }
      await pause(repeatDelayMs(failures), signal);
      failures += 1;
    }
  }

  async #openEvents(
    path: string,
    signal: AbortSignal,
  ): Promise<{
    readonly reader: { read(): Promise<{ readonly value?: Uint8Array | undefined }> };
    readonly headers: Headers;
  }> {
    const accept = "text/event-stream";
    const { body, headers } = await this.#open("GET", path, { headers: { accept } }, signal);
    if (body && headers.get("content-type")?.startsWith(accept))
      return { reader: body.getReader(), headers };
    throw new Error("the response is no event stream");
  }

  async #open(method: string, path: string, call: Call, signal: AbortSignal): Promise<Response> {
    const { body = null } = call;
    const headers = {
      ...(await this.#credentials.headers()),
      ...(body !== null && { "content-type": "application/json" }),
      ...call.headers,
    };
    // A redirect can turn a POST into a GET, which then succeeds.
    const init = { method, headers, body, signal, redirect: "manual" } as const;
    const response = await this.#fetch(this.#base + path, init);
    if (response.ok) return response;
    if (response.headers.get("content-type")?.startsWith("application/problem+json"))
      throw this.#problemOf(await response.text());
    const { status } = response;
    const code = CODE_BY_STATUS[status] ?? (status >= 500 ? "unavailable" : "route_not_found");
    const cause =
      gatewayCause(status, response.headers.get("location")) ?? "check the url and your proxy";
    const message = `${this.#base} answered with the status ${status}, but not as Baton does; ${cause}`;
    throw new BatonError(code, message, { status });
  }

  #problemOf(text: string): BatonError {
    const problem: Pick<BatonError, "code" | "details"> & { detail: string } = this.#parse(text);
    return new BatonError(problem.code, problem.detail, problem.details);
  }

  #errorOf(cause: unknown): BatonError {
    if (cause instanceof BatonError) return cause;
    const message = `the request to ${this.#base} failed: ${String(cause)}`;
    return new BatonError("connection_failed", message, {}, { cause });
  }

  /** Whether to try again with a new credential: not if a new one has just been refused. */
  #renews({ code }: BatonError, wasRenewed: boolean): boolean {
    const { renew } = this.#credentials;
    if (code !== "unauthenticated" || renew === undefined) return false;
    renew();
    return !wasRenewed;
  }
}

/** Error codes for responses that come from a proxy, and so have no problem document. */
const CODE_BY_STATUS: Readonly<Record<number, string>> = {
  401: "unauthenticated",
  403: "permission_denied",
  408: "request_timeout",
  413: "payload_too_large",
  429: "resource_exhausted",
};

/** Exponential with jitter, so that readers do not all return at once after a restart. */
function repeatDelayMs(failures: number): number {
  return (backoffMs(failures, REPEAT_DELAY_MS, REPEAT_DELAY_MS_MAX) * (1 + Math.random())) / 2;
}

/** A call's last try may have had only a millisecond left. Its timeout alone would hide why the tries before it have failed. */
function withEarlierCause(error: BatonError, earlier: BatonError | undefined): BatonError {
  if (earlier === undefined || error.code !== "deadline_exceeded") return error;
  const message = `${error.message}; an earlier try has failed: ${earlier.message}`;
  return new BatonError(error.code, message, error.details, { cause: error });
}
