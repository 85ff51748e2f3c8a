/** `@baton/sdk/v2/fetch`: all of `@baton/sdk/fetch`, with the current defaults. See docs/defaults.md. */
import { DEFAULTS, versioned } from "./base/defaults.ts";
import * as original from "./fetch.ts";

export * from "./fetch.ts";

/** Makes a client for runtimes without gRPC. See docs/fetch.md. */
export const createFetchClient: typeof original.createFetchClient = versioned(
  DEFAULTS.v2,
  original.createFetchClient,
);
