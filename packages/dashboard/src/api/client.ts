/** Calls of the public REST API, and what they tell about the server: whether it answers, and its clock. */
import type { Problem as ProblemDocument } from "../gen/api.ts";

/** Address of these pages, wherever a proxy has put them; ends with a slash. */
export const PAGES = new URL(import.meta.env.DEV ? "/ui/" : "../", import.meta.url);
export const MANUAL = new URL("../docs/", PAGES).href;
const API = new URL("../api/v1/", PAGES);

/** The namespace that this document is about. Another one is another document. */
export const NAMESPACE = new URLSearchParams(window.location.search).get("namespace") ?? undefined;

/** An answer that is an error: what went wrong, and the codes to look it up by. */
export class Refusal extends Error {
  readonly code: string;
  readonly status: number;
  readonly requestId: string | undefined;

  constructor(message: string, code: string, status: number, requestId: string | undefined) {
    super(message);
    this.code = code;
    this.status = status;
    this.requestId = requestId;
  }
}

/** Nothing has the id that was asked for. 400: nothing can have it. */
export function isGone(error: Error | null): boolean {
  return error instanceof Refusal && [400, 404].includes(error.status);
}

/** No answer: the server is stopped, or the way to it is broken. */
class Unreachable extends Error {}

/** The address of a route, in the namespace of this document. */
export function addressOf(path: string, query: Query = {}): URL {
  const url = new URL(path, API);
  if (NAMESPACE !== undefined) url.searchParams.set("namespace", NAMESPACE);
  for (const [name, value] of Object.entries(query)) {
    for (const one of [value ?? []].flat()) url.searchParams.append(name, String(one));
  }
  return url;
}

export type Query = Readonly<
  Record<string, string | number | boolean | readonly string[] | undefined>
>;

export interface CallOptions {
  readonly query?: Query;
  readonly body?: string;
  readonly signal?: AbortSignal;
  /** An answer will do that someone else got a moment ago: the server reads such lists once for all viewers. */
  readonly isShared?: boolean;
  /** Of a PUT: the ETag of what it replaces; null when it must not replace anything. */
  readonly replaces?: string | null;
  readonly onTag?: (tag: string | null) => void;
}

/** Lists that the page preloads. A link cannot send headers, and a browser may discard its response for a request with others. */
const PRELOADED: readonly string[] = ["jobs", "jobs/errors", "queues", "workers"];

/** How old a shared answer may be. */
export const SHARED_MS = 4_000;
let wroteAtMs = -Infinity;

/** Who has just changed something wants to see it. */
function hasJustWritten(): boolean {
  return performance.now() - wroteAtMs < 2 * SHARED_MS;
}

export type Method = "GET" | "POST" | "DELETE" | "PUT";

/** Routes that take a POST, and change nothing. */
type Question =
  | "schedules/preview"
  | "workflow-checks"
  | `schedules/${string}/${"plan" | "backfill/preview"}`
  | `runs/${string}/repair-plan`;

/** Reads something. Changes go through `useChange`. @returns the body, as text @throws Refusal, Unreachable */
export function call(
  ...[method, path, options]:
    | readonly [method: "GET", path: string, options?: CallOptions]
    | readonly [method: "POST", path: Question, options: CallOptions]
): Promise<string> {
  return request(method, path, options);
}

/** What a change of many runs would do. @throws Refusal, Unreachable */
export async function dryRunOfRuns<Answer>(fields: object): Promise<Answer> {
  const body = JSON.stringify({ ...fields, isDryRun: true });
  return parse<Answer>(await request("POST", "runs/changes", { body }));
}

/** Only for `useChange`. @param requestId the server carries out a change with this id only once */
export async function request(
  method: Method,
  path: string,
  { query = {}, body, signal, isShared = false, replaces, onTag }: CallOptions = {},
  requestId?: string,
): Promise<string> {
  const isChange = requestId !== undefined && method !== "GET";
  const url = addressOf(path, query);
  const isPreloaded = method === "GET" && PRELOADED.includes(path);
  if (isPreloaded) url.searchParams.set("batonValues", "references");
  // As in the links by which the page of a list has started its first reads.
  url.searchParams.sort();
  const askedAtMs = performance.now();
  const { response, text } = await answerTo(url, {
    method,
    ...(body !== undefined && { body }),
    headers: {
      // A value can have 100 MiB. A reference that is sent back stays a reference.
      ...(!isPreloaded && { "baton-values": "references" }),
      ...(body !== undefined && { "content-type": "application/json" }),
      ...(isChange && { "baton-request-id": requestId }),
      ...(isShared && !hasJustWritten() && { "cache-control": `max-age=${SHARED_MS / 1_000}` }),
      ...(replaces === null ? { "if-none-match": "*" } : replaces && { "if-match": replaces }),
    },
    ...(signal !== undefined && { signal }),
  }).catch((error: unknown) => {
    if (isChange) wroteAtMs = performance.now();
    // The signal of a change is its time limit.
    if (signal?.aborted === true && requestId === undefined) throw error;
    lostAtMs = performance.now();
    setConnection({ ...connection, isLost: true });
    throw new Unreachable("The server does not answer.");
  });
  if (isChange) wroteAtMs = performance.now();
  heard(response, askedAtMs);
  if (!response.ok) throw refusalOf(response, text);
  onTag?.(response.headers.get("etag"));
  return text;
}

/** Reads a JSON response that has no payloads to keep exact. @throws Refusal, Unreachable */
export async function get<Answer>(path: string, options: CallOptions): Promise<Answer> {
  return parse<Answer>(await call("GET", path, options));
}

/** The ETag of a resource with this `updatedAt` or version; null for a new one. */
export function tagOf(version: string | number | undefined): string | null {
  return version === undefined ? null : `"${version}"`;
}

async function answerTo(url: URL, init: RequestInit) {
  const response = await fetch(url, init);
  return { response, text: await response.text() };
}

/** The value of a JSON answer, which has the type that was generated from the server's schemas. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- The caller knows what it asked for.
export function parse<Answer>(text: string): Answer {
  // oxlint-disable-next-line typescript/no-unsafe-return -- See above.
  return JSON.parse(text);
}

function refusalOf(response: Response, text: string): Refusal {
  const requestId = response.headers.get("x-request-id") ?? undefined;
  const { status } = response;
  const type = response.headers.get("content-type") ?? "";
  if (!type.startsWith("application/problem+json")) {
    return new Refusal(`The server answered with status ${status}.`, "unknown", status, requestId);
  }
  const { detail, code } = parse<ProblemDocument>(text);
  return new Refusal(detail, code, status, requestId);
}

export interface Connection {
  readonly isLost: boolean;
  /** When the server last answered, by this machine's clock; 0: never. */
  readonly heardAtMs: number;
}

let connection: Connection = { isLost: false, heardAtMs: 0 };
/** When a request last failed. */
let lostAtMs = -Infinity;
let clockAheadMs = 0;
const listeners = new Set<() => void>();

function setConnection(next: Connection): void {
  connection = next;
  for (const listener of listeners) listener();
}

function heard(response: Response, askedAtMs: number): void {
  const now = Date.now();
  const date = Date.parse(response.headers.get("date") ?? "");
  // The header counts whole seconds, and the answer was on its way: smaller differences are noise.
  if (!Number.isNaN(date)) clockAheadMs = Math.abs(now - date) < 3_000 ? 0 : now - date;
  // A slow answer to an earlier request does not mean that the server is back.
  const isLost = connection.isLost && askedAtMs < lostAtMs;
  const isNews = isLost !== connection.isLost || now - connection.heardAtMs > 1_000;
  if (isNews) setConnection({ isLost, heardAtMs: now });
}

export const connectionStore = {
  get: (): Connection => connection,
  subscribe: (listener: () => void): (() => void) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  },
};

/** Milliseconds since 1970 by the server's clock, so that ages are right on a machine whose clock is wrong. */
export function serverNow(): number {
  return Date.now() - clockAheadMs;
}
