/**
 * The standard health service, `grpc.health.v1.Health`. The server has one status, which it reports for `""` and for each of its services.
 * The library's handlers are not used, because they keep an entry for every name that a caller watches, and callers need no credential.
 */
import { createRequire } from "node:module";
import {
  type MethodDefinition,
  type sendUnaryData,
  type Server,
  type ServiceDefinition,
  type ServerUnaryCall,
  type ServerWritableStream,
  status as Rpc,
} from "@grpc/grpc-js";
import type { service as healthService, ServingStatus } from "grpc-health-check";

const require = createRequire(import.meta.url);

/** Stands in for a request that cannot be decoded, so that its caller gets NOT_FOUND. grpc-js would report a failure of the server. */
const MALFORMED = { service: "(a malformed request)" };

interface HealthRequest {
  readonly service: string;
}
interface HealthResponse {
  readonly status: ServingStatus | "SERVICE_UNKNOWN";
}

export interface Health {
  /** Tells watchers when the status changes. A closed health service stays NOT_SERVING. */
  setServing(isServing: boolean): void;
  /** Says NOT_SERVING for the last time and ends the watchers' streams. */
  close(): void;
}

/** Adds the health service, NOT_SERVING until told otherwise. */
export function addHealth(server: Server, serviceNames: readonly string[]): Health {
  const known = new Set(["", ...serviceNames]);
  const watchers = new Set<ServerWritableStream<HealthRequest, HealthResponse>>();
  let status: ServingStatus = "NOT_SERVING";
  let isClosed = false;

  // oxlint-disable-next-line typescript/no-unsafe-assignment -- loaded only where it is used
  const library: { service: typeof healthService } = require("grpc-health-check");
  server.addService(strict(library.service), {
    check(
      call: ServerUnaryCall<HealthRequest, HealthResponse>,
      callback: sendUnaryData<HealthResponse>,
    ): void {
      const { service } = call.request;
      if (known.has(service)) callback(null, { status });
      else callback({ code: Rpc.NOT_FOUND, details: unknownService(service) });
    },
    watch(call: ServerWritableStream<HealthRequest, HealthResponse>): void {
      const isKnown = known.has(call.request.service);
      call.write({ status: isKnown ? status : "SERVICE_UNKNOWN" });
      if (isClosed) {
        call.end();
        return;
      }
      watchers.add(call);
      call.once("cancelled", () => watchers.delete(call));
    },
    list(_call: unknown, callback: sendUnaryData<object>): void {
      callback(null, {
        statuses: Object.fromEntries([...known].map((service) => [service, { status }])),
      });
    },
  });

  const setServing = (isServing: boolean): void => {
    const next = isServing && !isClosed ? "SERVING" : "NOT_SERVING";
    if (next === status) return;
    status = next;
    for (const watcher of watchers) {
      if (known.has(watcher.request.service)) watcher.write({ status });
    }
  };
  return {
    setServing,
    close() {
      isClosed = true;
      setServing(false);
      for (const watcher of watchers) watcher.end();
      watchers.clear();
    },
  };
}

/** The same service, with deserializers that return {@link MALFORMED} instead of throwing. */
function strict(service: ServiceDefinition): ServiceDefinition {
  const read = new Map<string, MethodDefinition<unknown, unknown>>();
  for (const [name, method] of Object.entries<MethodDefinition<unknown, unknown>>(service)) {
    const requestDeserialize = (bytes: Buffer): unknown => {
      try {
        return method.requestDeserialize(bytes);
      } catch {
        return MALFORMED;
      }
    };
    read.set(name, { ...method, requestDeserialize });
  }
  return Object.fromEntries<MethodDefinition<unknown, unknown>>(read);
}

function unknownService(service: string): string {
  return `Expected the name of a service of this server, got ${JSON.stringify(service.slice(0, 80).toWellFormed())}.`;
}
