/**
 * Makes every change safe to send twice, with the header Baton-Request-Id. docs/rest.md#lost-responses has the rules.
 *
 * A request claims its id before its handler runs. A repeat finds the id taken, and is answered from the record. The handler runs for a
 * repeat only if the change has a receipt, which then keeps it from being made twice.
 */
import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import type { FastifyReply, FastifyRequest } from "fastify";

import type { RequestRecord } from "../../app/dispatch/request-record.ts";
import type { FirstRequest } from "../../app/domain/request-record.ts";
import { AppError } from "../../base/errors.ts";
import { isUuid, type RequestId } from "../../base/job-id.ts";
import { contentOf } from "../../base/json/fingerprints.ts";
import { HTTP_CLOSE_MS_MAX, REQUEST_RUNNING_MS_MAX } from "../../base/limits.ts";
import { show } from "../../base/names.ts";
import { bodyContent } from "../values/body-payloads.ts";
import type { HttpApp } from "./app.ts";
import { memberOf } from "./json-body.ts";
import type { LongRequests } from "./long-requests.ts";
import { TAKES_REQUEST_ID } from "./openapi.ts";
import { refusalOf } from "./refuse-first.ts";

/** What a route declares if the default, which is to store its response for a repeat, does not suit it. */
export interface RepeatConfig {
  /** The route changes nothing although its method is not GET, so it ignores the header. */
  readonly isReadOnly?: true;
  /** The response holds a secret, and is never stored. The text tells a caller who has lost that response what to do. */
  readonly lostSecretAdvice?: string;
  /** The handler makes its change with `writeOnce` or `changeOnce`, so it can run again if the outcome is unknown. */
  readonly hasReceipt?: true;
  /** A request with `isDryRun` stores a report, so it uses its id as any other change does. */
  readonly storesDryRuns?: true;
}

declare module "fastify" {
  interface FastifyContextConfig {
    readonly repeat?: RepeatConfig;
  }
}

/** A request whose handler is running, and whose response is to be recorded. */
interface Running {
  readonly record: RequestRecord;
  readonly receiptId: RequestId;
  /** Resolves when the outcome is recorded, or cannot be. */
  readonly recorded: PromiseWithResolvers<void>;
}

const HEADER = "Baton-Request-Id";
const COMPARED_HEADERS = ["if-match", "if-none-match", "idempotency-key"] as const;
const STORED_HEADERS = ["etag", "location"] as const;
const POLL_MS_FIRST = 10;
const POLL_MS_MAX = 500;

const running = new WeakMap<object, Running>();

/** The id under which the handler of a request with the header commits its receipt. */
export function receiptIdOfHeader(request: object): RequestId | undefined {
  return running.get(request)?.receiptId;
}

/** The repeats of one HTTP server. */
export class Repeats {
  readonly #longRequests: LongRequests;
  readonly #unrecorded = new Set<Promise<void>>();

  /** Create it before any other `onSend` hook is added, because it must see responses while they are still text. */
  constructor(app: HttpApp, longRequests: LongRequests) {
    this.#longRequests = longRequests;
    // The response does not wait for its record, because a repeat that arrives meanwhile does. Fastify also calls this hook if the client
    // has disconnected.
    app.addHook("onSend", (request, reply, body, done) => {
      const own = running.get(request);
      if (own !== undefined) {
        running.delete(request);
        void recordOutcome(own.record, reply, body)
          .catch((error: unknown) =>
            request.log.warn({ err: error }, "cannot record the outcome of a request"),
          )
          .then(own.recorded.resolve);
      }
      done(null, body);
    });
    // Closing waits only for connections. Without this, a restart would leave the outcome of a request unknown if its client has left.
    app.addHook("onClose", async () => {
      const timeout = sleep(HTTP_CLOSE_MS_MAX, undefined, { ref: false });
      await Promise.race([Promise.all(this.#unrecorded), timeout]);
    });
  }

  /**
   * Lets all changing routes that are added to `app` afterwards take the header. Their requests must have `operations`.
   *
   * @param holderOf for routes whose callers share a name: tells them apart, and throws if this one may not make the request
   */
  cover(app: HttpApp, holderOf?: (request: FastifyRequest) => string): void {
    const answer = this.#answer.bind(this);
    app.addHook("onRoute", (route) => {
      if (route.method === "GET" || route.config?.repeat?.isReadOnly) return;
      const schema = { ...route.schema, [TAKES_REQUEST_ID]: true };
      const hasDryRuns =
        route.config?.repeat?.storesDryRuns !== true &&
        memberOf(memberOf(schema.body, "properties"), "isDryRun") !== undefined;
      const { handler } = route;
      route.schema = schema;
      route.handler = function (request, reply) {
        const handle = (): unknown => handler.call(this, request, reply);
        const header = request.headers["baton-request-id"];
        // A dry run must not use up the id, because the form that has asked for it sends the real change next.
        if (header === undefined || (hasDryRuns && memberOf(request.body, "isDryRun") === true))
          return handle();
        const asked = { requestId: requestIdOf(header), holder: holderOf?.(request) };
        return request.memory.during(answer(reply, asked, handle));
      };
    });
  }

  async #answer(
    reply: FastifyReply,
    asked: { readonly requestId: string; readonly holder: string | undefined },
    handle: () => unknown,
  ): Promise<unknown> {
    const { request } = reply;
    const refusal = refusalOf(request);
    if (refusal !== undefined) throw refusal;
    const config: RepeatConfig = request.routeOptions.config.repeat ?? {};
    // An id in the body takes the place of the header in the receipt. That receipt expires long before the record, so it cannot be relied on.
    const hasReceipt =
      config.hasReceipt === true && typeof memberOf(request.body, "requestId") !== "string";
    const digest = await digestOf(request, asked.requestId);
    const fingerprint = digest.toString("base64url");
    const record = request.operations.requestRecord({ ...asked, fingerprint, hasReceipt });

    const first = await this.#claim(record, reply);
    if (first !== undefined) {
      if (first.state === "done" && first.fingerprint !== fingerprint) throw conflict();
      if (first.response !== undefined) {
        const { status, headers, body } = first.response;
        return reply.code(status).headers(headers).send(body);
      }
      if (!hasReceipt || !first.hasReceipt)
        throw first.state === "done" ? alreadyDone(config) : outcomeUnknown();
    }

    const recorded = Promise.withResolvers<void>();
    this.#unrecorded.add(recorded.promise);
    void recorded.promise.then(() => this.#unrecorded.delete(recorded.promise));
    // A receipt of version 8 outlasts the record. Its first digit is fixed, because a receipt that starts with ffffffff would never expire.
    const receiptId = { id: `e${record.id.slice(1)}`, fingerprint: digest.readUIntBE(0, 6) };
    running.set(request, { record, receiptId, recorded });
    return handle();
  }

  /** Claims the id, and waits while another request with that id is running. @returns that request, unless this one has got the id */
  async #claim(record: RequestRecord, reply: FastifyReply): Promise<FirstRequest | undefined> {
    let first = await record.claim();
    if (first?.state !== "running") return first;
    using wait = this.#longRequests.open(reply.raw);
    const signal = AbortSignal.any([wait.signal, AbortSignal.timeout(REQUEST_RUNNING_MS_MAX)]);
    let pollMs = POLL_MS_FIRST;
    while (first?.state === "running" && !signal.aborted) {
      await sleep(pollMs);
      pollMs = Math.min(2 * pollMs, POLL_MS_MAX);
      first = await record.claim();
    }
    return first;
  }
}

async function recordOutcome(
  record: RequestRecord,
  reply: FastifyReply,
  body: unknown,
): Promise<void> {
  const { statusCode: status, request } = reply;
  // After a failure of the server or its database, the change may have been committed all the same.
  if (status >= 500) return record.abandon();
  if (status >= 400 && !isErrorAfterEffect(body)) return record.release();
  const isText = typeof body === "string";
  const isStorable = isText || body === undefined || body === null;
  if (!isStorable || request.routeOptions.config.repeat?.lostSecretAdvice !== undefined)
    return record.finish(undefined);
  // Fastify serialises the `null` of a 204, and drops it with its content type only after this hook.
  const hasBody = isText && status !== 204;
  const headers = [...STORED_HEADERS, ...(hasBody ? ["content-type"] : [])].flatMap((name) => {
    const value = reply.getHeader(name);
    return typeof value === "string" ? [[name, value] as const] : [];
  });
  return record.finish({
    status,
    headers: Object.fromEntries(headers),
    body: hasBody ? body : undefined,
  });
}

/** An ask fails with `no_reply` after its message has been delivered. Every other error below 500 refuses a request. */
function isErrorAfterEffect(problem: unknown): boolean {
  return typeof problem === "string" && memberOf(JSON.parse(problem), "code") === "no_reply";
}

/** @throws AppError invalid_argument */
function requestIdOf(header: string | readonly string[]): string {
  const id = String(header).toLowerCase();
  if (isUuid(id)) return id;
  const message = `the header ${HEADER} must be a UUID, got ${show(String(header))}`;
  throw new AppError("invalid_argument", message, { field: HEADER });
}

/**
 * A hash of all that a request asks for. It includes the request id, which is stored nowhere. Otherwise a reader of the database could test
 * guesses at a secret in the body.
 */
async function digestOf(request: FastifyRequest, requestId: string): Promise<Buffer> {
  const { method, routeOptions, params, query, headers, body, bodyText } = request;
  const compared = COMPARED_HEADERS.map((name) => headers[name]);
  const head = JSON.stringify([requestId, method, routeOptions.url, params, query, compared]);
  const hash = createHash("sha256").update(contentOf(head));
  if (Buffer.isBuffer(body)) hash.update(body);
  else if (bodyText === "") hash.update("{}");
  else for await (const piece of bodyContent(request)) hash.update(piece);
  return hash.digest();
}

function conflict(): AppError {
  return new AppError(
    "idempotency_conflict",
    "An earlier, different request had the same request id, and was carried out. This one has had no effect. Check what the earlier one has changed before you send this one with a new id.",
    { field: HEADER },
  );
}

function alreadyDone({ lostSecretAdvice }: RepeatConfig): AppError {
  const rest =
    lostSecretAdvice === undefined
      ? "Its response is not available any more. Look at the current state to see the result."
      : `Its response held a secret, so it was not stored. ${lostSecretAdvice}`;
  return new AppError("already_done", `This request has already been carried out. ${rest}`);
}

function outcomeUnknown(): AppError {
  return new AppError(
    "outcome_unknown",
    "An earlier request with the same request id was interrupted or is still running, so it may or may not have been carried out. This one has had no effect. Check the current state before you send the change with a new id.",
  );
}
