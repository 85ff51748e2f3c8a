import type { WorkerLogger } from "@baton/sdk";
import type { Logger } from "pino";

/** A log as the SDK and plugins call it: with the message before the fields. */
export function sdkLogger(logger: Logger): WorkerLogger {
  return {
    debug: (message, fields = {}) => logger.debug(fields, message),
    info: (message, fields = {}) => logger.info(fields, message),
    warn: (message, fields = {}) => logger.warn(fields, message),
    error: (message, fields = {}) => logger.error(fields, message),
  };
}
