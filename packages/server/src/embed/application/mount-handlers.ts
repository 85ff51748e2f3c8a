/** Adapts a mount (see mounts.ts) to a handler of `node:http`, and to one of the Fetch API. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { Server } from "node:net";
import { pipeline, Readable } from "node:stream";

import type { WorkerLogger } from "@baton/sdk";

import { reasonOf } from "../../base/error-reason.ts";
import { bodyUntil } from "./end-streams.ts";
import type { Mount } from "./mounts.ts";
import { problem, type Answer, type Asked } from "./proxy.ts";

const EMPTY_STATUSES: ReadonlySet<number> = new Set([204, 205, 304]);
/** The servers that were seen listening. One that is handed its connections never listens, which must not be taken for a shutdown. */
const listened = new WeakSet<Server>();

export function nodeHandler<Request extends IncomingMessage>(
  mount: Mount<Request>,
  isStopping: () => boolean,
  logger: WorkerLogger,
): (request: Request, response: ServerResponse, next?: (error?: unknown) => void) => void {
  const answer = async (request: Request, signal: AbortSignal): Promise<Answer | undefined> => {
    const { method = "GET", url = "", headers } = request;
    // Express moves the path at which a handler is mounted from `url` to `baseUrl`.
    const target = splitTarget(String(Reflect.get(request, "originalUrl") ?? url));
    const base: unknown = Reflect.get(request, "baseUrl");
    const isWhole = typeof base === "string";
    const routed = { path: (isWhole ? base : "") + splitTarget(url).path, isWhole };
    return mount(request, { method, ...target, routed, headers, body: request, signal });
  };
  return (request, response, next) => {
    const gone = new AbortController();
    response.once("close", () => response.writableFinished || gone.abort());
    const { socket } = request;
    const server: unknown = Reflect.get(Object(socket), "server");
    if (server instanceof Server && server.listening) listened.add(server);
    const hasClosed = (): boolean =>
      server instanceof Server && listened.has(server) && !server.listening;
    const send = (found: Answer): void => {
      const { status, headers, body } = found;
      // `authorize` may have sent a redirect to the login page.
      if (response.headersSent) return void body.destroy();
      response.writeHead(status, headers).flushHeaders();
      pipeline(
        bodyUntil(() => isStopping() || hasClosed(), found),
        response,
        () => {
          // A closed server still serves the connections that were busy, and a dashboard would keep using this one.
          if (hasClosed() && request.httpVersionMajor === 1) socket.destroySoon();
        },
      );
    };
    const serve = async (): Promise<void> => {
      try {
        const found = await answer(request, gone.signal);
        return found === undefined && next !== undefined ? next() : send(found ?? notFound());
      } catch (error) {
        if (next !== undefined) return next(error);
        logger.error("authorize of the dashboard has thrown", { error: reasonOf(error) });
        send(problem(500, "internal", "The application could not check your login."));
      }
    };
    void serve();
  };
}

export function fetchHandler<Given extends Request>(
  mount: Mount<Given>,
  isStopping: () => boolean,
): (request: Given) => Promise<Response> {
  return async (request) => {
    const length =
      request.body === null ? undefined : (request.headers.get("content-length") ?? undefined);
    const found = await mount(request, {
      method: request.method,
      // Some adapters leave `url` as it was sent, and route by that text.
      ...splitTarget(request.url.replace(/^\w+:\/\/[^/?#\\]*/, "")),
      // Next.js drops Content-Encoding from a response, and leaves its body compressed.
      headers: {
        host: new URL(request.url).host,
        ...Object.fromEntries(request.headers),
        "accept-encoding": "identity",
        "content-length": length,
      },
      body: Readable.from(chunksOf(request, length), { objectMode: false }),
      signal: request.signal,
    });
    const answer = found ?? notFound();
    const { status } = answer;
    const headers = { ...answer.headers, ...(isStopping() && { connection: "close" }) };
    const body = bodyUntil(isStopping, answer);
    if (!EMPTY_STATUSES.has(status)) return new Response(Readable.toWeb(body), { status, headers });
    body.resume();
    return new Response(null, { status, headers });
  };
}

/** A Request can differ from its Content-Length. The server would then read a body as the next request of that connection. */
async function* chunksOf(
  { body }: Request,
  length: string | undefined,
): AsyncGenerator<Uint8Array> {
  let leftBytes = Number(length ?? Number.POSITIVE_INFINITY);
  const chunks: AsyncIterable<Uint8Array> | null = body;
  for await (const chunk of chunks ?? []) {
    leftBytes -= Buffer.byteLength(chunk);
    if (leftBytes < 0) break;
    yield chunk;
  }
  if (length !== undefined && leftBytes !== 0)
    throw new Error("the body does not match its Content-Length");
}

/** `URL` gets only the query: it would resolve dot segments and backslashes in the path. */
function splitTarget(target: string): Pick<Asked, "path" | "search"> {
  const [path = ""] = target.split("?", 1);
  return { path, search: new URL(`http://localhost/${target.slice(path.length)}`).search };
}

function notFound(): Answer {
  return problem(404, "route_not_found", "This mount of Baton does not serve this path.");
}
