/** `@baton/sdk/fetch`: a client for runtimes without gRPC. Nothing that it imports may import Node or a package. See docs/fetch.md. */
import {
  asEmitted,
  encodeEvent,
  type EmitOptions,
  type EmittedAppEvent,
} from "./app-events/emit.ts";
import { refuse } from "./base/errors.ts";
import { checkedGatewayHeaders, withCredential } from "./base/gateway.ts";
import type { JsonOf } from "./base/json-type.ts";
import { SDK } from "./base/version.ts";
import type { EnqueueOptions } from "./jobs/enqueue-options.ts";
import type { JobKey } from "./jobs/job-change.ts";
import type { Task } from "./jobs/task.ts";
import type { Job } from "./jobs/views.ts";
import type { StreamOwner, Streams } from "./streams/streams.ts";
import { readOptions } from "./time/time-options.ts";
import { readCodec, type Codec } from "./values/codec.ts";
import { VALUES_HEADER } from "./values/opaque.ts";
import { enqueue, findJob, jobHandle, type FetchJobHandle } from "./web/fetch-jobs.ts";
import { makeFetchRuns, pathOf, type FetchRuns } from "./web/fetch-runs.ts";
import { withFollowUpKey } from "./web/follow-up-key.ts";
import { httpCodec } from "./web/http-codec.ts";
import { Http, type HttpOptions } from "./web/http.ts";
import type { Named } from "./web/named.ts";
import { listStreams, streamsAt } from "./web/read-stream.ts";
import { bodyOf, segment } from "./web/request-text.ts";
import { makeRunTokens, type RunTokens } from "./workflows/run-tokens.ts";

export { BatonError, JobFailedError } from "./base/errors.ts";
export { secret } from "./base/secret.ts";
export { stream } from "./streams/stream.ts";
export type { FetchRunHandle } from "./web/fetch-runs.ts";
export { named } from "./web/named.ts";
export { RunFailedError } from "./workflows/run-handle.ts";
export type { FetchJobHandle, FetchRuns, Named };

export interface FetchClientOptions extends HttpOptions {
  readonly apiKey?: string | undefined;
  /** Headers for a gateway with its own login. A function is asked before every request, and may be async. */
  readonly gatewayHeaders?:
    | Readonly<Record<string, string>>
    | (() => Readonly<Record<string, string>> | Promise<Readonly<Record<string, string>>>)
    | undefined;
  /** @default "default" */
  readonly namespace?: string | undefined;
  /** Encrypts payloads, as for the gRPC client. @default the environment's BATON_CODEC_KEYS */
  readonly codec?: Codec | string | undefined;
  /** As for the gRPC client. */
  readonly largeIntegers?: "bigint" | "round" | undefined;
}

/** Each method does what that of the gRPC client does. A call is repeated until `timeoutMs`, and takes effect at most once. */
export interface FetchClient {
  enqueue<Input, Output>(
    task: Task<Input, Output> | Named<Task<Input, Output>>,
    input: NoInfer<Input>,
    options?: EnqueueOptions,
  ): Promise<FetchJobHandle<JsonOf<Output>>>;
  enqueue<Output = unknown>(
    task: string,
    input?: unknown,
    options?: EnqueueOptions,
  ): Promise<FetchJobHandle<Output>>;
  emit(name: string, payload?: unknown, options?: EmitOptions): Promise<EmittedAppEvent>;
  job<Output = unknown>(id: string): FetchJobHandle<Output>;
  findJob<Input, Output>(
    task: Task<Input, Output> | Named<Task<Input, Output>>,
    key: JobKey,
  ): Promise<FetchJobHandle<JsonOf<Output>> | undefined>;
  findJob<Output = unknown>(task: string, key: JobKey): Promise<FetchJobHandle<Output> | undefined>;
  getJob<Output = unknown>(id: string): Promise<Job<Output>>;
  readonly runs: FetchRuns;
  readonly streams: Pick<Streams, "read" | "list">;
  readonly tokens: RunTokens;
}

/** Requests nothing until it is used, and needs no closing. @throws BatonError invalid_argument */
export function createFetchClient(given: FetchClientOptions): FetchClient {
  const options = readOptions(given, [
    "url",
    "apiKey",
    "namespace",
    "fetch",
    "gatewayHeaders",
    "timeoutMs",
    "codec",
    "largeIntegers",
  ]);
  const { apiKey = "", namespace = "default" } = options;
  // The error of `fetch` would quote the key.
  if (/[^ -~]/.test(apiKey.trim() + namespace))
    refuse("apiKey and namespace must be printable ASCII");
  const codec = readCodec(options.codec);
  const headers = {
    ...(codec && { [VALUES_HEADER]: "references" }),
    "baton-namespace": namespace,
    // A browser names itself. Some other runtimes send no name, which firewalls refuse.
    ...(!isBrowser() && { "user-agent": SDK }),
  };
  const { gatewayHeaders: gateway = {} } = options;
  if (typeof gateway !== "function") checkedGatewayHeaders(gateway);
  const headersNow = async (): Promise<Readonly<Record<string, string>>> => {
    const own = checkedGatewayHeaders(typeof gateway === "function" ? await gateway() : gateway);
    return { ...headers, ...withCredential(own, apiKey === "" ? undefined : apiKey.trim()) };
  };
  const http = new Http(options, { headers: headersNow });
  http.codec = codec && httpCodec(http, codec);
  const job = <Output>(id: string) =>
    jobHandle<Output>(http, { id, isDuplicate: false, state: undefined });
  return {
    enqueue: <Output>(
      task: Task | Named<unknown> | string,
      input?: unknown,
      own?: EnqueueOptions,
    ) => enqueue<Output>(http, { task, input }, own),
    emit: async (name, value, own = {}) => {
      const { id, payload, tags, retentionMs } = encodeEvent(name, value, own);
      const content = () => bodyOf({ name, tags, retentionMs }, { payload });
      return withFollowUpKey("event", own.id, content, async (key) => {
        const call = {
          body: bodyOf({ name, id: key ?? id, tags, retentionMs }, { payload }),
          isCompared: key !== undefined,
        };
        return asEmitted(await http.call("POST", "/app-events", call), { ...own, id: key });
      });
    },
    job,
    findJob: <Output>(task: Task | Named<unknown> | string, key: JobKey) =>
      findJob<Output>(http, task, key),
    getJob: async <Output>(id: string) => job<Output>(id).get(),
    runs: makeFetchRuns(http),
    streams: {
      read: (owner, name, own) => streamsAt(http, ownerPath(owner))(name, own),
      list: async (owner) => listStreams(http, ownerPath(owner)),
    },
    tokens: makeRunTokens((runId, request) =>
      http.call("POST", `${request.key ? "" : pathOf(runId)}/tokens`, { body: bodyOf(request) }),
    ),
  };
}

function isBrowser(): boolean {
  const agent: unknown = Reflect.get(Object(Reflect.get(globalThis, "navigator")), "userAgent");
  return String(agent).startsWith("Mozilla/");
}

function ownerPath(owner: StreamOwner): string {
  return "runId" in owner ? pathOf(owner.runId) : `/jobs/${segment("jobId", owner.jobId)}`;
}
