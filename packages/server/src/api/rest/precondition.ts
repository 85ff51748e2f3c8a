/** The headers of conditional requests. */
import type { FastifyRequest } from "fastify";

import { show } from "../../base/names.ts";
import { AppError } from "../../base/errors.ts";
import type { Precondition } from "../../base/precondition.ts";

/** For the description of a route. @param tag what the resource's entity tag is */
export function conditionally(tag: string): string {
  return `With "If-None-Match: *" it only creates. With If-Match it only replaces the state with this ETag, which is ${tag}.`;
}

/** @throws AppError invalid_argument */
export function preconditionOf({ headers }: Pick<FastifyRequest, "headers">): Precondition {
  return {
    ifMatch: tagsOf("If-Match", headers["if-match"]),
    ifNoneMatch: tagsOf("If-None-Match", headers["if-none-match"]),
  };
}

export function setTag(reply: { header(name: string, value: string): unknown }, tag: string): void {
  reply.header("etag", `"${tag}"`);
}

/** Reads the ETags of a header. Weak tags are accepted, because a proxy that compresses a response makes its ETag weak. */
function tagsOf(field: string, header: string | undefined): Precondition["ifMatch"] {
  if (header === undefined || header === "*") return header;
  return header.split(",").map((item) => {
    const [, tag] = /^(?:W\/)?"([^"]*)"$/.exec(item.trim()) ?? [];
    if (tag !== undefined) return tag;
    const message = `${field} must be * or ETags in double quotes, got ${show(header)}`;
    throw new AppError("invalid_argument", message, { field });
  });
}
