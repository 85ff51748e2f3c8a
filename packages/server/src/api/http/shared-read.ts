import type { FastifyRequest } from "fastify";

import type { SharedRead } from "../../engine/background/dispatch/shared-reads.ts";

const MAX_AGE = /(?:^|[\s,])max-age=(\d{1,2})(?:$|[\s,])/;

/** The header `cache-control: max-age=…` of a request (RFC 9111): its caller accepts an answer that is so many seconds old. */
export function sharedRead({ headers, url }: FastifyRequest): SharedRead | undefined {
  const [, seconds = "0"] = MAX_AGE.exec(headers["cache-control"] ?? "") ?? [];
  return seconds === "0" ? undefined : { asked: url, ageMsMax: Number(seconds) * 1_000 };
}
