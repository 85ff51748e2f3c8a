/** What compatibility APIs add to the HTTP and gRPC servers. main.ts passes them in; nothing in api/ knows them. */
import type { TSchema } from "@fastify/type-provider-typebox";

import type { Entrance } from "../app/entrance.ts";
import type { Config } from "../config/config.ts";
import type { Method, MethodContext, WatchCall } from "./grpc/methods.ts";
import type { HttpApp } from "./http/app.ts";
import type { LongRequests } from "./http/long-requests.ts";

export type CompatibilitySettings = Pick<Config, "compatibility" | "access" | "audit"> &
  Partial<Pick<Config, "conductorPayloadBytesMax">>;

/** A part of the OpenAPI document. */
export interface ApiReference {
  readonly tags: readonly { readonly name: string; readonly description: string }[];
  readonly paths: Readonly<Record<string, object>>;
}

export interface CompatibilityWatchOptions extends Pick<MethodContext, "watch" | "logger"> {
  readonly settings: CompatibilitySettings;
}

export interface CompatibilityApis {
  /** Describes those of `ownRoutes` that the API reference page shows. */
  readonly reference: () => ApiReference;
  /** The schemas to which these routes refer by `$id`. */
  readonly schemas: readonly TSchema[];
  /** Routes below `/api` that authenticate their callers themselves. */
  readonly ownRoutes: (
    app: HttpApp,
    options: {
      readonly entrance: Entrance;
      readonly version: string;
      readonly longRequests: LongRequests;
      readonly compatSettings?: CompatibilitySettings | undefined;
    },
  ) => void;
  /** Routes whose callers the HTTP server authenticates, so that their handlers can use `request.operations`. */
  readonly routes: (app: HttpApp, serverId: () => string) => void;
  /** The full names of the gRPC services, for which the health service answers too. */
  readonly grpcServices: readonly string[];
  readonly grpcMethods: (options: {
    readonly context: MethodContext;
    readonly serverId: () => string;
    readonly payloadBytesMax: number;
  }) => readonly Method[];
  /**
   * Wraps the server's watcher of gRPC calls. A call with a bad token is refused before its method runs, so a watcher that only the methods
   * had would miss that call.
   */
  readonly watchGrpcCalls: (options: CompatibilityWatchOptions) => WatchCall | undefined;
}
