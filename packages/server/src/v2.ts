/** `@baton/server/v2`: all of `@baton/server`, with the current defaults. See docs/defaults.md. */
import { DEFAULTS, versioned } from "@baton/sdk/internal";

import * as original from "./index.ts";

export * from "./index.ts";

/** Starts a server as a child process, and a worker in this process. See docs/embedding.md. */
export const embedBaton: typeof original.embedBaton = versioned(DEFAULTS.v2, original.embedBaton);
