/** `@baton/sdk/v2/ai`: all of `@baton/sdk/ai`, with the current defaults. See docs/defaults.md. */
import { DEFAULTS, versioned } from "./base/defaults.ts";
import * as original from "./ai.ts";

export * from "./ai.ts";

/** Defines a chat agent. See docs/chat.md. */
export const durableChat: typeof original.durableChat = versioned(
  DEFAULTS.v2,
  original.durableChat,
);
