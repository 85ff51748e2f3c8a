/** Parses JSON request bodies. The body's text is kept, so that numbers in inputs stay exactly as the caller wrote them. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import { AppError } from "../../base/errors.ts";
import { exactJson } from "../../base/json/exact-json.ts";
import { parsedBytesOf } from "../../base/json/json-outline.ts";
import { parseJsonText } from "../../base/json/json-text.ts";
import { asData } from "../../base/json/opaque-json.ts";
import { TEXT_FACTOR } from "../../base/memory/memory-budget.ts";
import { payloadText, type WithPayloads } from "../values/body-payloads.ts";
import { wantsReferences } from "../values/inline-values.ts";

declare module "fastify" {
  interface FastifyRequest {
    /** The text of a JSON body, with placeholders for `payloads`; "" without one. */
    bodyText: string;
  }
}

/** A body is in memory twice: as its text, and as the strings of its parsed value. */
const BODY_COPIES = 2;

/**
 * Makes a scope accept `application/json` and nothing else. Other types are refused even when their
 * content is JSON: a page of a foreign origin can make a browser send text/plain or a form to a
 * server on its user's machine, but not application/json.
 *
 * @param depthAround levels of a body around its input
 */
export function acceptJson(app: FastifyInstance, depthAround: number): void {
  app.removeAllContentTypeParsers();
  const parseAs = { parseAs: "buffer" } as const;
  app.addContentTypeParser<Buffer>("application/json", parseAs, (request, bytes, done) => {
    if (bytes.length === 0) return done(null, undefined);
    const fault = encodingFault(request);
    if (fault !== undefined) return done(fault);
    let textBytes = bytes.length * BODY_COPIES;
    for (const payload of request.payloads?.values() ?? []) textBytes += payload.length;
    try {
      request.memory.resize(textBytes * TEXT_FACTOR, parsedBytesOf(bytes));
    } catch (error) {
      if (error instanceof AppError) return done(error);
      throw error;
    }
    const json = parseJsonText(bytes, { bytesMax: bytes.length, depthAround });
    if (json.kind === "invalid") {
      return done(new AppError(json.code, `the body must be valid JSON: ${json.message}`));
    }
    // The body `null` is refused here, because Fastify also reports a missing body as null.
    if (json.value === null) return done(NULL_BODY);
    request.bodyText = wantsReferences(request) ? json.text : asData(json.text);
    return done(null, request.bodyText === json.text ? json.value : JSON.parse(request.bodyText));
  });
}

/**
 * Makes a scope parse a body as JSON if it has no content type, or the form type that `curl -d` sends. The examples of other systems send
 * such requests. Foreign web pages can send them too, but the check of `Origin` refuses those.
 */
export function takeJsonOfAnyForm(app: FastifyInstance): void {
  app.addHook("onRequest", async ({ raw }) => {
    const type = raw.headers["content-type"] ?? FORM;
    if (type.toLowerCase().startsWith(FORM)) raw.headers["content-type"] = "application/json";
  });
}

const FORM = "application/x-www-form-urlencoded";

const NULL_BODY = new AppError("invalid_argument", "the body must be an object, got null", {
  field: "",
});

const CHARSET = /;\s*charset\s*=\s*"?([^";\s]*)/i;

/**
 * Refuses a body whose headers say that it is compressed or not UTF-8. The JSON parser would only call it malformed, which hides the
 * cause.
 */
function encodingFault({ headers }: FastifyRequest): AppError | undefined {
  const coding = headers["content-encoding"] ?? "identity";
  if (coding.toLowerCase() !== "identity") {
    return new AppError(
      "unsupported_media_type",
      `expected a body without content-encoding, got ${coding}`,
    );
  }
  const charset = CHARSET.exec(headers["content-type"] ?? "")?.[1] ?? "utf-8";
  if (/^utf-?8$/i.test(charset)) return undefined;
  return new AppError("unsupported_media_type", `expected a body in UTF-8, got charset ${charset}`);
}

/** A member of an object or array of unknown shape; `undefined` when there is none. */
export function memberOf(value: unknown, key: string | number): unknown {
  if (typeof value !== "object" || value === null) return undefined;
  return Object.getOwnPropertyDescriptor(value, key)?.value;
}

/** A field of a body as JSON text, with its numbers as they were written. */
export function memberText(
  request: WithPayloads & { readonly body: unknown },
  name: string,
): string | undefined {
  const member = memberOf(exactJson(request.body, request.bodyText), name);
  return member === undefined ? undefined : payloadText(request, member);
}
