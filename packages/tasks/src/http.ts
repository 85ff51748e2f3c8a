import { STATUS_CODES } from "node:http";

import { task, type TaskContext } from "@baton/sdk";
import { stringifyValue } from "@baton/sdk/internal";
import { z } from "zod";

import { exactInput, PASSES_ALL_DIGITS, resultReader, type ReadJson } from "./all-digits.ts";
import { fatal } from "./faults.ts";
import {
  joined,
  reasonOf,
  shown,
  URL_CHARACTERS_MAX,
  USER_AGENT,
  type BoundedResponse,
  type Headers,
  type Network,
} from "./network/network.ts";
import { errorOfStatus } from "./network/response-status.ts";

const METHODS = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"] as const;
/** In any letter case. A pattern of JSON Schema has no flags. */
const METHOD = new RegExp(
  `^(?:${METHODS.join("|").replaceAll(/\w/g, (letter) => `[${letter}${letter.toLowerCase()}]`)})$`,
);
const HEADERS_MAX = 64;
const HEADER_CHARACTERS_MAX = 8_192;
const TIMEOUT_MS_DEFAULT = 30_000;
const TIMEOUT_MS_MAX = 15 * 60_000;
/** Fits, as base64, into a result of the default size. */
const RESPONSE_BYTES_MAX_DEFAULT = 512 * 1024;
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024;
const REDIRECTS_MAX_DEFAULT = 5;
const REDIRECTS_MAX = 20;
// The connection sets these. A job's own values would break the request, or reach another virtual host than the URL names.
const HEADERS_REFUSED: ReadonlySet<string> = new Set([
  "connection",
  "content-length",
  "expect",
  "host",
  "keep-alive",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
]);

const headerName = z
  .string()
  .regex(/^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,128}$/, "expected a header name")
  .refine(
    (name) => !HEADERS_REFUSED.has(name.toLowerCase()),
    "this header is set by the connection",
  );
const headerValue = z
  .string()
  .max(HEADER_CHARACTERS_MAX)
  .regex(/^[\t\x20-\x7e\x80-\xff]*$/, "expected a header value without line breaks, in Latin-1");

const input = z
  .strictObject({
    url: z
      .string()
      .min(1)
      .max(URL_CHARACTERS_MAX)
      .describe("http or https, without user name and password."),
    method: z
      .string()
      .regex(METHOD, `expected one of ${METHODS.join(", ")}`)
      .toUpperCase()
      .default("GET")
      .describe(`${METHODS.join(", ")}, in any letter case.`),
    headers: z
      .record(
        headerName,
        z.union([
          headerValue,
          z.number(),
          z.boolean(),
          z.null(),
          z.array(headerValue).max(HEADERS_MAX),
        ]),
      )
      .refine(
        (headers) => Object.keys(headers).length <= HEADERS_MAX,
        `at most ${HEADERS_MAX} headers`,
      )
      .default({})
      .describe(
        "Request headers, at most 64; null sends none. Those that frame the message, and host, are refused.",
      ),
    body: z
      .json()
      .optional()
      .describe("Request body: a string is sent as is, anything else as JSON."),
    bodyBase64: z.base64().optional().describe("Binary request body, base64-encoded."),
    expectedStatuses: z
      .array(z.union([z.int().min(100).max(599), z.enum(["1xx", "2xx", "3xx", "4xx", "5xx"])]))
      .min(1)
      .max(64)
      .default(["2xx"])
      .describe("Statuses that are a success: numbers, or classes such as 2xx."),
    responseType: z
      .enum(["auto", "json", "text", "base64"])
      .default("auto")
      .describe("How the body is returned; auto goes by the response's content type."),
    headerLists: z
      .boolean()
      .default(false)
      .describe("Return each header as a list under its usual name, such as Date, and statusText."),
    lenient: z
      .boolean()
      .default(false)
      .describe(
        "Drop the body of a GET, imply redirectPostAsGet, retry after any unexpected status, and return JSON if the body is JSON, else text.",
      ),
    allowGetBody: z
      .boolean()
      .default(false)
      .describe("Send the body also with GET, as some search APIs expect."),
    timeoutMs: z
      .int()
      .min(1)
      .max(TIMEOUT_MS_MAX)
      .default(TIMEOUT_MS_DEFAULT)
      .describe(
        "Total timeout, from connect to last byte, redirects included; at most 15 minutes.",
      ),
    readTimeoutMs: z
      .int()
      .min(1)
      .max(TIMEOUT_MS_MAX)
      .optional()
      .describe("How long the server may send nothing; exact to about a second."),
    responseBytesMax: z
      .int()
      .min(0)
      .max(RESPONSE_BYTES_MAX)
      .default(RESPONSE_BYTES_MAX_DEFAULT)
      .describe("Larger bodies fail the job without a retry; at most 16 MiB."),
    redirectsMax: z
      .int()
      .min(0)
      .max(REDIRECTS_MAX)
      .default(REDIRECTS_MAX_DEFAULT)
      .describe("Redirects to follow, at most 20; with 0 the redirect is the response."),
    redirectPostAsGet: z
      .boolean()
      .default(false)
      .describe(
        "Follow a 301 or 302 after a POST with a GET without the body, instead of failing.",
      ),
  })
  .refine(
    ({ body, bodyBase64 }) => body === undefined || bodyBase64 === undefined,
    "expected at most one of body and bodyBase64",
  )
  .refine(
    ({ body, bodyBase64, lenient, ...request }) =>
      lenient || canHaveBody(request) || (body === undefined && bodyBase64 === undefined),
    "GET and HEAD have no body",
  );
type Input = z.output<typeof input>;

/** Makes an HTTP request. What the server says of trying again is followed. */
export function httpTask(network: Network) {
  return task({
    name: "http",
    ...PASSES_ALL_DIGITS,
    description: "Makes an HTTP request and returns the response.",
    input,
    async run(request, ctx) {
      let isAccepted = false;
      try {
        return await exchange(network, request, ctx, () => (isAccepted = true));
      } catch (cause) {
        if (!isAccepted || isIdempotent(request) || request.lenient || ctx.signal.aborted)
          throw cause;
        // A retry would send the request again, and only some servers know the header `idempotency-key`.
        const message = `The server has accepted the ${request.method}, but its answer could not be read. ${reasonOf(cause)}`;
        throw fatal("result_unreadable", message, { cause });
      }
    },
  });
}

function isIdempotent({ method }: Input): boolean {
  return method !== "POST" && method !== "PATCH";
}

/** @param onAccepted called when the server has answered with success, or with a redirect that changes the method to GET */
async function exchange(
  network: Network,
  request: Input,
  ctx: TaskContext,
  onAccepted: () => void,
) {
  const startedAtMs = performance.now();
  const response = await network.request({
    url: request.url,
    method: request.method,
    headers: requestHeaders(request, ctx),
    body: requestBody(request, ctx),
    timeoutMs: request.timeoutMs,
    readTimeoutMs: request.readTimeoutMs,
    responseBytesMax: request.responseBytesMax,
    redirectsMax: request.redirectsMax,
    redirectPostAsGet: request.redirectPostAsGet || request.lenient,
    signal: ctx.signal,
    beforeHop: (_url, method) => {
      if (method !== request.method) onAccepted();
    },
  });
  if (!isExpected(response.status, request.expectedStatuses)) {
    const error = errorOfStatus(response);
    throw request.lenient ? new Error(error.message, { cause: error }) : error;
  }
  if (response.status < 300) onAccepted();
  const read = resultReader(ctx, "http");
  return {
    status: response.status,
    url: response.url.href,
    redirectCount: response.redirectCount,
    ...(request.headerLists
      ? { statusText: STATUS_CODES[response.status], headers: headerLists(response.headers) }
      : { headers: response.headers }),
    ...(request.lenient && request.responseType === "auto"
      ? jsonOrText(response, read)
      : responseBody(response, request.responseType, read)),
    bodyBytes: response.body.length,
    durationMs: Math.round(performance.now() - startedAtMs),
  };
}

/** `{ "content-type": "a" }` as `{ "Content-Type": ["a"] }`. */
function headerLists(
  headers: BoundedResponse["headers"],
): Readonly<Record<string, readonly string[]>> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [
      name.replaceAll(/(^|-)[a-z]/g, (found) => found.toUpperCase()),
      [value].flat(),
    ]),
  );
}

function requestHeaders(request: Input, ctx: TaskContext): Headers {
  const given = Object.entries(request.headers)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => {
      const exact =
        typeof value === "number" ? JSON.stringify(exactInput(ctx, value, "headers", name)) : value;
      return [name.toLowerCase(), Array.isArray(exact) ? exact : String(exact)] as const;
    });
  return {
    "user-agent": USER_AGENT,
    accept: "*/*",
    // A job may run more than once; a server that knows this header does the work only once.
    ...(!isIdempotent(request) && { "idempotency-key": ctx.idempotencyKey ?? ctx.job.id }),
    ...(request.body !== undefined && {
      "content-type":
        typeof request.body === "string" ? "text/plain; charset=utf-8" : "application/json",
    }),
    ...Object.fromEntries(given),
  };
}

function canHaveBody(request: {
  readonly method: string;
  readonly allowGetBody: boolean;
}): boolean {
  return request.method === "GET" ? request.allowGetBody : request.method !== "HEAD";
}

function requestBody(request: Input, ctx: TaskContext): Buffer | undefined {
  const { body, bodyBase64 } = request;
  if (!canHaveBody(request)) return undefined;
  if (bodyBase64 !== undefined) return Buffer.from(bodyBase64, "base64");
  if (body === undefined) return undefined;
  return Buffer.from(
    typeof body === "string" ? body : stringifyValue(exactInput(ctx, body, "body")),
  );
}

function isExpected(status: number, expected: Input["expectedStatuses"]): boolean {
  return expected.some((entry) => entry === status || entry === `${Math.floor(status / 100)}xx`);
}

type ResponseBody =
  | { readonly bodyType: "json"; readonly body: unknown }
  | { readonly bodyType: "text" | "base64"; readonly body: string };

function responseBody(
  response: BoundedResponse,
  wanted: Input["responseType"],
  read: ReadJson,
): ResponseBody {
  const contentType = joined(response.headers["content-type"])?.toLowerCase() ?? "";
  switch (wanted) {
    case "json":
      return jsonBody(response, read);
    case "text":
      return { bodyType: "text", body: decoded(response.body, contentType) };
    case "base64":
      return { bodyType: "base64", body: response.body.toString("base64") };
    case "auto":
      return guessedBody(response, contentType, read);
  }
}

function guessedBody(response: BoundedResponse, contentType: string, read: ReadJson): ResponseBody {
  const [mediaType = ""] = contentType.split(";", 1);
  const isJson = /^application\/([a-z0-9.+-]+\+)?json$/.test(mediaType.trim());
  const isText = /^(text\/|application\/(xml|javascript|x-www-form-urlencoded)|[^;]*\+xml)/.test(
    mediaType,
  );
  if (response.body.length === 0) return { bodyType: "text", body: "" };
  if (isJson) return jsonBody(response, read);
  return responseBody(response, isText ? "text" : "base64", read);
}

function jsonOrText(response: BoundedResponse, read: ReadJson): ResponseBody {
  if (response.body.length === 0) return { bodyType: "json", body: null };
  try {
    return jsonBody(response, read);
  } catch {
    return responseBody(response, "text", read);
  }
}

function jsonBody(response: BoundedResponse, read: ReadJson): ResponseBody {
  try {
    const body = read(new TextDecoder().decode(response.body));
    return { bodyType: "json", body };
  } catch (cause) {
    // This is retried, because the body may be a proxy's error page during an outage.
    throw new Error(`Expected JSON from ${shown(response.url)}: ${String(cause)}`, { cause });
  }
}

function decoded(body: Buffer, contentType: string): string {
  const charset = /charset\s*=\s*"?([\w.:-]+)/.exec(contentType)?.[1] ?? "utf-8";
  try {
    return new TextDecoder(charset).decode(body);
  } catch {
    // A charset that nobody knows: UTF-8 is the best guess there is.
    return new TextDecoder().decode(body);
  }
}
