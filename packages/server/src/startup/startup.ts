/** What the steps of a start share. */
import type { Logger } from "pino";

import type { Config } from "../config/config.ts";
import type { Seat } from "../db/server-pools.ts";
import type { ForeignGuests } from "../embed/foreign-guests.ts";
import type { Sockets } from "../embed/protocol.ts";
import type { Shutdown } from "./shutdown.ts";

export interface StartOptions {
  readonly config: Config;
  readonly logger: Logger;
  /** Called for each step of a start that takes its time. */
  readonly onStep?: ((step: string) => void) | undefined;
  /** While it returns true, requests are served but `/ready` fails. */
  readonly isStarting?: (() => boolean) | undefined;
  /** Makes the start fail if it has not migrated yet. The migration under way is rolled back. */
  readonly signal?: AbortSignal | undefined;
  /** Of an embedded server, which listens only there, has no compatibility APIs, and installs the outbox. */
  readonly sockets?: Sockets | undefined;
  readonly seat?: Seat | undefined;
  readonly foreignGuests?: ForeignGuests | undefined;
}

export interface Startup extends StartOptions {
  readonly shutdown: Shutdown;
}
