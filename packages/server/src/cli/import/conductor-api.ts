/** Calls to a server with Conductor's API. */
import { isJsonObject, readJson } from "../../base/json/exact-json.ts";
import { CliError } from "../../base/shell/cli-error.ts";

const TIMEOUT_MS = 30_000;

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

  /** @param url with or without `/api` at its end */
  constructor(url: string, headers: Readonly<Record<string, string>> = {}) {
    this.url = url.replace(/(\/api)?\/*$/, "");
    this.#headers = headers;
  }

  /** @param path below `/api` @throws CliError connection_failed */
  async call(
    method: "GET" | "POST" | "PUT",
    path: string,
    body?: unknown,
  ): Promise<ConductorAnswer> {
    let response: Response;
    let text: string;
    try {
      response = await fetch(`${this.url}/api${path}`, {
        method,
        headers: {
          ...this.#headers,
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
