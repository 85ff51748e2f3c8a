/** A call of a route or a gRPC method that any caller can make about what a busy tenant has. */
import type { EventEmitter } from "node:events";

import { CallServiceService, type CallResults } from "@baton/sdk/contract";
import { Metadata, status as Rpc, type ServiceError } from "@grpc/grpc-js";

import { rpcError } from "../../../../sdk/src/transport/call-stream.ts";
import type { OperationName } from "../../../src/app/operations.ts";
import { PERMISSIONS, type Permission } from "../../../src/base/scope.ts";
import { present } from "../../engine/a-job.ts";
import { openEventStream } from "../../event-stream.ts";
import type { UnaryDefinition } from "../../grpc.ts";
import { textOf, type BusyTenant, type Tenant } from "../two-namespaces.ts";
import type { Doors } from "./doors.ts";

/** What a caller gets. */
export interface Answer {
  /** `broken`: HTTP 500 or its equivalent, or no answer. */
  readonly outcome: "ok" | "refused" | "broken";
  /** The body, the messages, or the error's message. */
  readonly text: string;
  /** Headers or trailers. */
  readonly metadata: string;
}

export type Given<Value> = (theirs: BusyTenant) => Value;

/** Makes again what a call uses up, such as the job that it cancels. @returns what is different then */
export type Renew = (theirs: BusyTenant, doors: Doors) => Promise<Partial<BusyTenant>>;

/** One way to an operation. */
export interface Call {
  /** The route or the method. */
  readonly through: string;
  readonly ask: (as: Tenant, theirs: BusyTenant, doors: Doors) => Promise<Answer>;
  /** What it sends, as far as that depends on the tenant. */
  readonly request?: Given<string>;
  /** What it needs besides the permission of its operation, because it calls others, too. */
  readonly alsoNeeds?: readonly Permission[];
  readonly needsOneOf?: readonly Permission[];
  readonly knowsValueId?: boolean;
  /** Instead of that of its case. */
  readonly renew?: Renew;
  /** It fails for the administrator, too. */
  readonly isRefused?: boolean;
  /** It hands jobs to a worker. */
  readonly isDelivery?: boolean;
  /** Its answer is a new key or token, or the caller's own. */
  readonly isIssuing?: boolean;
}

export interface Case {
  /** Calls that show something: what is theirs must not be in it. */
  readonly shows?: readonly (Call & { readonly sign?: Given<string> })[];
  /** Calls that change something: nothing of theirs may change. */
  readonly changes?: readonly Call[];
  /** Calls that tell everybody the same. */
  readonly same?: readonly Call[];
  /** Calls that say nothing more about isolation. */
  readonly others?: readonly Call[];
  readonly renew?: Renew;
}

export type Cases = Readonly<Partial<Record<OperationName, Case>>>;

export interface RestOptions {
  /** The first id or name in its path, or the first ones. */
  readonly param?: Given<string | readonly string[]>;
  /** The next name in its path. */
  readonly step?: string;
  readonly query?: string;
  /** JSON, a form, or plain text. */
  readonly body?: object | string;
  /** Instead of `body`. */
  readonly bodyOf?: Given<object>;
}

/** Every request accepts a shared answer, so that one which was made for another caller would show. */
const ACCEPTS_SHARED = { "cache-control": "max-age=60" };
const METHODS = ["GET", "HEAD", "POST", "PUT", "DELETE"] as const;
/** How compatibility APIs report a failure in a successful response. */
const FAILURE = /"bulkErrorResults":\{"|^\{"success":false|"status":"error"|"found":false/;

export const nothing: Given<object> = () => ({});

/** The most that a role can have without these permissions. `runs:change` includes `runs:signal`. */
export function allExcept(missing: readonly Permission[]): readonly Permission[] {
  return PERMISSIONS.filter(
    (one) => !missing.includes(one) && !(one === "runs:change" && missing.includes("runs:signal")),
  );
}

export function named(name: string): RestOptions {
  return { param: () => name };
}

export function refused(call: Call): Call {
  return { ...call, isRefused: true };
}

export function issuing(call: Call): Call {
  return { ...call, isIssuing: true };
}

/** For a `renew` that makes something under the same name. */
export async function again(work: Promise<unknown>): ReturnType<Renew> {
  await work;
  return {};
}

/** @param route such as `GET /api/v1/jobs/{id}` */
export function rest(route: string, options: RestOptions = {}): Call {
  const { param = () => "", step = "", query = "", bodyOf } = options;
  const [verb, path = ""] = route.split(" ");
  const method = present(METHODS.find((one) => one === verb));
  const urlOf: Given<string> = (theirs) => {
    const names = [param(theirs), step].flat();
    return path.replaceAll(/\{\w+\}/g, () => names.shift() ?? "") + query;
  };
  return {
    through: route,
    request: (theirs) => `${urlOf(theirs)} ${textOf(bodyOf?.(theirs) ?? "")}`,
    ask: async (as, theirs, { app }) => {
      const body = bodyOf?.(theirs) ?? options.body;
      const [type, payload] = body === undefined ? [] : encoded(body);
      const headers = {
        ...headersOf(as),
        "baton-namespace": as.namespace,
        ...(type && { "content-type": type }),
      };
      const response = await app.inject({
        method,
        url: urlOf(theirs),
        headers,
        ...(payload && { payload }),
      });
      return httpAnswer(response.statusCode, response.body, response.headers);
    },
  };
}

/** A request that has the caller's credential in its body. */
export function withOwnKey(route: string, bodyOf: (key: string) => object): Call {
  return issuing({
    through: route,
    ask: (as, theirs, doors) =>
      rest(route, { body: bodyOf(as.authorization ?? "none") }).ask(as, theirs, doors),
  });
}

/** Gives the text of the last message of a stream that is read. */
type Last = (as: Tenant) => Promise<string>;

const first: Last = async () => "";

/** Server-sent events, by the query parameter, as EventSource names its namespace. */
export function events(route: string, url: Given<string>, last = first): Call {
  return {
    through: route,
    request: url,
    ask: async (as, theirs, { origin }) => {
      const end = await last(as);
      const address = `${origin}${url(theirs)}namespace=${as.namespace}`;
      // It is closed below.
      const stream = await openEventStream({ after: () => undefined }, address, headersOf(as));
      let text = "";
      do {
        const event = await stream.nextEvent();
        text += event ?? (await stream.rest());
        if (event === undefined) break;
      } while (!text.includes(end));
      stream.close();
      return httpAnswer(stream.status, text, Object.fromEntries(stream.headers));
    },
  };
}

export function rpc<Request, Response>(
  method: UnaryDefinition<Request, Response>,
  request: Given<Request>,
): Call {
  const { path, requestSerialize, responseDeserialize } = method;
  return {
    through: path,
    request: (theirs) => textOf(request(theirs)),
    ask: (as, theirs, { client }) =>
      new Promise((resolve) => {
        client.makeUnaryRequest(
          path,
          requestSerialize,
          responseDeserialize,
          request(theirs),
          metadataOf(as),
          (error, response) => resolve(grpcAnswer(error, response)),
        );
      }),
  };
}

/** The same as a multiplexed call. */
export function multiplexed<Request, Response>(
  $case: "submit" | "start",
  method: UnaryDefinition<Request, Response>,
  request: Given<Request>,
): Call {
  const { path, requestSerialize, responseDeserialize } = CallServiceService.multiplex;
  return {
    ...rpc(method, request),
    through: path,
    ask: async (as, theirs, { client }) => {
      const stream = client.makeBidiStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        metadataOf(as),
      );
      stream.end({
        calls: [{ id: 1, request: { $case, value: method.requestSerialize(request(theirs)) } }],
      });
      const batches = await Array.fromAsync<CallResults>(stream).catch(
        (refusal: ServiceError) => refusal,
      );
      // A caller without a valid credential cannot open the stream.
      if (batches instanceof Error) return grpcAnswer(batches, undefined);
      const [result] = batches.flatMap(({ results }) => results);
      const { response, status, message, error } = present(result);
      if (response !== undefined) return grpcAnswer(null, method.responseDeserialize(response));
      return grpcAnswer(rpcError(status, `${status} ${Rpc[status]}: ${message}`, error), undefined);
    },
  };
}

/** A method that answers with a stream. */
export function watch<Request, Response>(
  method: UnaryDefinition<Request, Response>,
  request: Given<Request>,
  last = first,
): Call {
  const { path, requestSerialize, responseDeserialize } = method;
  return {
    ...rpc(method, request),
    ask: async (as, theirs, { client }) => {
      const end = await last(as);
      return readUntil(
        client.makeServerStreamRequest(
          path,
          requestSerialize,
          responseDeserialize,
          request(theirs),
          metadataOf(as),
        ),
        end,
      );
    },
  };
}

/** The messages of a stream up to the one that contains `end`, or why there is none. Cancels the stream. */
export function readUntil(call: EventEmitter & { cancel(): void }, end: string): Promise<Answer> {
  const messages: unknown[] = [];
  return new Promise((resolve) => {
    call.on("data", (message: unknown) => {
      messages.push(message);
      if (!textOf(message).includes(end)) return;
      resolve(grpcAnswer(null, messages));
      call.cancel();
    });
    // Also when it is cancelled above.
    call.on("error", (error: ServiceError) => resolve(grpcAnswer(error, messages)));
    call.on("end", () => resolve(grpcAnswer(null, messages)));
  });
}

export function grpcAnswer(error: ServiceError | null, response: unknown): Answer {
  const text = textOf(response ?? "");
  if (error === null) return { outcome: FAILURE.test(text) ? "refused" : "ok", text, metadata: "" };
  return {
    outcome: [Rpc.INTERNAL, Rpc.UNKNOWN, Rpc.DEADLINE_EXCEEDED].includes(error.code)
      ? "broken"
      : "refused",
    text: `${error.message} ${text}`,
    metadata: textOf(error.metadata.getMap()),
  };
}

export function metadataOf({ namespace, authorization }: Tenant): Metadata {
  const metadata = new Metadata();
  metadata.set("baton-namespace", namespace);
  if (authorization !== undefined) metadata.set("authorization", authorization);
  return metadata;
}

export function httpAnswer(status: number, text: string, headers: object): Answer {
  const outcome = status >= 400 || FAILURE.test(text) ? "refused" : "ok";
  return { outcome: status >= 500 ? "broken" : outcome, text, metadata: textOf(headers) };
}

function headersOf({ authorization }: Tenant): Record<string, string> {
  return { ...ACCEPTS_SHARED, ...(authorization !== undefined && { authorization }) };
}

function encoded(body: object | string): readonly [type: string, text: string] {
  if (typeof body === "string") return ["text/plain", body];
  if (body instanceof URLSearchParams) return ["application/x-www-form-urlencoded", String(body)];
  return ["application/json", JSON.stringify(body)];
}
