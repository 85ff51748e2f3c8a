/** `@baton/server/v2/testing`: all of `@baton/server/testing`, with the current defaults. See docs/defaults.md. */
import { DEFAULTS, versioned } from "@baton/sdk/internal";

import * as original from "./testing.ts";

export * from "./testing.ts";

/** Starts a temporary server, a worker and a client for a test. See docs/testing.md. */
export const startBaton: typeof original.startBaton = versioned(DEFAULTS.v2, original.startBaton);
