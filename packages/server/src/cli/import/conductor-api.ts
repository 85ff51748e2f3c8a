/** Calls to a server with Conductor's API. */
import http from "node:http";
import https from "node:https";
import { text as textOf } from "node:stream/consumers";

import { httpRouteTo, SDK } from "@baton/sdk/internal";

import { isJsonObject, readJson } from "../../base/json/exact-json.ts";
import { CliError } from "../../base/shell/cli-error.ts";

const TIMEOUT_MS = 30_000;
/** As many as `fetch` follows. */
const REDIRECTS_MAX = 20;

export interface ConductorAnswer {
  readonly status: number;
  /** JSON; undefined when the answer has none. */
  readonly value: unknown;
  /** Of an error. */
  readonly message: string;
}

export class ConductorApi {
  readonly url: string;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #proxy: string | undefined;

  /** @param url with or without `/api` at its end @param proxy as the flag `--proxy` */
  constructor(url: string, headers: Readonly<Record<string, string>> = {}, proxy?: string) {
    this.#proxy = proxy || undefined;
    this.url = url.replace(/(\/api)?\/*$/, "");
    this.#headers = headers;
  }

  /** @param path below `/api` @throws CliError connection_failed */
  async call(
    method: "GET" | "POST" | "PUT",
    path: string,
    body?: unknown,
  ): Promise<ConductorAnswer> {
    let response: Pick<Response, "status" | "text">;
    let text: string;
    try {
      response = await send(new URL(`${this.url}/api${path}`), this.#proxy, {
        method,
        headers: {
          ...this.#headers,
          "user-agent": SDK,
          accept: "application/json",
          "content-type": "application/json",
        },
        ...(body !== undefined && { body: JSON.stringify(body) }),
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      text = await response.text();
    } catch (error) {
      throw new CliError("connection_failed", `Cannot reach ${this.url}.`, {}, { cause: error });
    }
    const value = parse(text);
    return { status: response.status, value, message: messageOf(value) ?? text.slice(0, 200) };
  }
}

interface Sent {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal: AbortSignal;
  /** The number of redirects so far. */
  readonly hops?: number;
}

/** Node's `fetch` takes no proxy. Where one may be needed, this uses `node:http`, and follows redirects itself. */
async function send(
  url: URL,
  proxy: string | undefined,
  sent: Sent,
): Promise<Pick<Response, "status" | "text">> {
  const route = httpRouteTo(url, proxy);
  if (route.createConnection === undefined) return fetch(url, sent);
  const { body, ...options } = sent;
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    const { request } = url.protocol === "https:" ? https : http;
    request(url, { ...options, ...route }, resolve)
      .on("error", reject)
      .end(body);
  });
  const {
    statusCode: status = 0,
    headers: { location = "" },
  } = response;
  const next = new URL(location, url);
  const hop = { ...sent, hops: (sent.hops ?? 0) + 1 };
  if (location === "" || status < 300 || status > 399 || hop.hops > REDIRECTS_MAX)
    return { status, text: () => textOf(response) };
  response.destroy();
  // Credentials are only for the origin that they were given for.
  return send(
    next,
    proxy,
    next.origin === url.origin
      ? hop
      : {
          ...hop,
          headers: {
            "user-agent": SDK,
            accept: "application/json",
            "content-type": "application/json",
          },
        },
  );
}

function parse(text: string): unknown {
  try {
    return readJson(text);
  } catch {
    return undefined;
  }
}

/** All that is wrong, when the server lists it. */
function messageOf(value: unknown): string | undefined {
  if (!isJsonObject(value)) return undefined;
  const { validationErrors: errors, message } = value;
  const listed = Array.isArray(errors) ? errors.filter(isJsonObject) : [];
  if (listed.length > 0) return listed.map((error) => String(error["message"])).join("; ");
  return typeof message === "string" ? message : undefined;
}
