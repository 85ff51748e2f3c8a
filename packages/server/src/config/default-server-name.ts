/** The name of a server that was given none. */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";

/** That of `BATON_SERVER_NAME`. */
const NAME_CHARACTERS_MAX = 128;

/**
 * Identical containers, such as the instances on Cloud Run, have the same host name and process id. Without the random suffix, the second
 * one would be refused with `server_name_in_use`. The suffix is drawn once per process, so a reload of the settings keeps the name.
 *
 * @example "web-1-4711-9f3c01ab"
 */
export const DEFAULT_SERVER_NAME: string =
  `${hostname()}-${process.pid}-${randomBytes(4).toString("hex")}`.slice(-NAME_CHARACTERS_MAX);
