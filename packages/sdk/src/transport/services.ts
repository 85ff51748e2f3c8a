/** The services of the gRPC API on one channel, with their methods as plain functions. */
import type { Client, ClientReadableStream, Metadata, MethodDefinition } from "@grpc/grpc-js";

import type { ExplainWait } from "../jobs/explain-wait.ts";
import { ClientValues } from "../values/client-values.ts";
import { clientReader, type ClientReader } from "../values/large-integers.ts";
import { noteMarker } from "../values/message-payloads.ts";
import * as wire from "../wire.ts";
import type { JobHandle } from "../jobs/job-handle.ts";
import type { Connection } from "./connection.ts";
import { Multiplexer } from "./multiplexer.ts";
import { OpenCalls } from "./open-calls.ts";
import { SERVER_SWITCH, ServerSwitch } from "./several-servers.ts";
import { REPEATED, type CallLimits, type CallTarget, type UnaryMethod } from "./unary.ts";
import { valueCalls } from "./value-calls.ts";

const SERVICES = {
  access: wire.AccessServiceService,
  bulkChanges: wire.BulkChangeServiceService,
  appEvents: wire.AppEventServiceService,
  calendars: wire.CalendarServiceService,
  channels: wire.ChannelServiceService,
  deployments: wire.DeploymentServiceService,
  holds: wire.HoldServiceService,
  jobs: wire.JobServiceService,
  limits: wire.LimitServiceService,
  namespaces: wire.NamespaceServiceService,
  queues: wire.QueueServiceService,
  runs: wire.RunServiceService,
  schedules: wire.ScheduleServiceService,
  secrets: wire.SecretServiceService,
  servers: wire.ServerServiceService,
  streams: wire.StreamServiceService,
  tasks: wire.TaskServiceService,
  valueParts: wire.ValueServiceService,
  webhooks: wire.WebhookServiceService,
  workers: wire.WorkerServiceService,
  workflows: wire.WorkflowServiceService,
};

type Stubs = {
  readonly [Service in keyof typeof SERVICES]: {
    readonly [Name in keyof (typeof SERVICES)[Service]]: Stub<(typeof SERVICES)[Service][Name]>;
  };
};

/** Methods that take a stream have no stub. */
type Stub<Method> = Method extends MethodDefinition<infer Request, infer Response> & {
  readonly requestStream: false;
}
  ? Method["responseStream"] extends true
    ? (request: Request, metadata: Metadata) => ClientReadableStream<Response>
    : UnaryMethod<Request, Response>
  : never;

export interface Services extends CallTarget, Stubs, ClientReader {
  readonly values: ClientValues;
  /** See {@link Multiplexer.flush}. */
  readonly flush: () => void;
  readonly close: () => void;
}

type Call = <Request extends object, Response>(
  method: UnaryMethod<Request, Response>,
  request: Request,
) => Promise<Response>;

/** What the parts of a client share: `ask` for calls that may be retried, `once` for those that may not. */
export interface Calls {
  readonly explainWait: ExplainWait;
  readonly services: Services;
  readonly ask: Call;
  readonly once: Call;
  readonly job: (id: string) => JobHandle;
}

/** Makes the stubs; the channel connects with the first call. */
export function openServices(
  connection: Connection,
  reader: ClientReader = clientReader({}),
  limits: CallLimits = REPEATED,
): Services {
  const { target, credentials, channelOptions } = connection;
  const serverSwitch = new ServerSwitch();
  const raw = new wire.JobServiceClient(target, credentials, {
    ...channelOptions,
    [SERVER_SWITCH]: serverSwitch,
  });
  const calls = new OpenCalls();
  const multiplexer = new Multiplexer(raw);
  // Asks have their own multiplexer. They can wait long, and would use up the limit of unanswered calls that submits need.
  const asks = new Multiplexer(raw);
  const stubs = stubsOf(raw);
  const parts = valueCalls({ connection, calls, serverSwitch }, stubs.valueParts, limits);
  const values = new ClientValues(parts, connection.codec);
  const jobs = { ...stubs.jobs, submit: multiplexer.submit, submitGroup: multiplexer.submitGroup };
  const runs = {
    ...stubs.runs,
    start: multiplexer.start,
    startGroup: multiplexer.startGroup,
    ask: asks.ask,
  };
  const close = (): void => {
    calls.close();
    multiplexer.close();
    asks.close();
    raw.close();
  };
  const flush = (): void => multiplexer.flush();
  return { ...stubs, jobs, runs, connection, ...reader, calls, serverSwitch, values, flush, close };
}

/** Makes the stubs of all services from one client. A grpc-js client only wraps a channel, so it can call any method. */
function stubsOf(client: Client): Stubs {
  const stub = (method: AnyMethod): unknown => {
    const { path, requestSerialize } = method;
    const responseDeserialize = (bytes: Buffer): object =>
      noteMarker(bytes, method.responseDeserialize(bytes));
    const call: (...parameters: never[]) => unknown = method.responseStream
      ? client.makeServerStreamRequest.bind(client)
      : client.makeUnaryRequest.bind(client);
    return (...parameters: readonly unknown[]): unknown =>
      Reflect.apply(call, undefined, [path, requestSerialize, responseDeserialize, ...parameters]);
  };
  const stubs = Object.entries(SERVICES).map(([service, methods]: [string, Methods]) => [
    service,
    Object.fromEntries(Object.entries(methods).map(([name, method]) => [name, stub(method)])),
  ]);
  // Object.fromEntries forgets which key has which type.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return Object.fromEntries(stubs) as Stubs;
}

type AnyMethod = Omit<MethodDefinition<never, object>, "requestDeserialize" | "responseSerialize">;
type Methods = Readonly<Record<string, AnyMethod>>;
