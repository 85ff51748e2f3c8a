import type { FastifyRequest } from "fastify";

import type { SharedRead } from "../../engine/background/dispatch/shared-reads.ts";

const MAX_AGE = /(?:^|[\s,])max-age=(\d{1,2})(?:$|[\s,])/;

/** Reads `Cache-Control: max-age=N` of a request (RFC 9111), by which the caller accepts a response that is up to N seconds old. */
export function sharedRead({ headers, url }: FastifyRequest): SharedRead | undefined {
  const [, seconds = "0"] = MAX_AGE.exec(headers["cache-control"] ?? "") ?? [];
  return seconds === "0" ? undefined : { asked: url, ageMsMax: Number(seconds) * 1_000 };
}
