/** The dashboard's proxy as a handler of `node:http`, and as one of the Fetch API. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline, Readable } from "node:stream";

import type { WorkerLogger } from "@baton/sdk";

import { reasonOf } from "../../base/error-reason.ts";
import {
  dashboardProxy,
  problem,
  type Answer,
  type Mount,
  type Upstream,
} from "./dashboard-proxy.ts";

const EMPTY_STATUSES: ReadonlySet<number> = new Set([204, 205, 304]);

export function nodeHandler<Request extends IncomingMessage>(
  upstream: Upstream,
  mount: Mount<Request>,
  logger: WorkerLogger,
): (request: Request, response: ServerResponse, next?: (error?: unknown) => void) => void {
  const proxy = dashboardProxy(upstream, mount);
  const answer = async (request: Request, signal: AbortSignal): Promise<Answer | undefined> => {
    // Express removes the path at which a handler is mounted from `url`.
    const path = String(Reflect.get(request, "originalUrl") ?? request.url);
    if (!path.startsWith("/")) return undefined;
    const { method = "GET", headers } = request;
    const url = new URL(`http://localhost${path}`);
    return proxy(request, { method, url, headers, body: request, signal });
  };
  return (request, response, next) => {
    const gone = new AbortController();
    response.once("close", () => response.writableFinished || gone.abort());
    const send = ({ status, headers, body }: Answer): void => {
      // `authorize` may have sent a redirect to the login page.
      if (response.headersSent) return void body.destroy();
      response.writeHead(status, headers).flushHeaders();
      pipeline(body, response, () => undefined);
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
  upstream: Upstream,
  mount: Mount<Given>,
): (request: Given) => Promise<Response> {
  const proxy = dashboardProxy(upstream, mount);
  return async (request) => {
    const url = new URL(request.url);
    const found = await proxy(request, {
      method: request.method,
      url,
      // Next.js drops Content-Encoding from a response, and leaves its body compressed.
      headers: {
        host: url.host,
        ...Object.fromEntries(request.headers),
        "accept-encoding": "identity",
      },
      body: Readable.from(request.body ?? [], { objectMode: false }),
      signal: request.signal,
    });
    const { status, headers, body } = found ?? notFound();
    if (!EMPTY_STATUSES.has(status)) return new Response(Readable.toWeb(body), { status, headers });
    body.resume();
    return new Response(null, { status, headers });
  };
}

function notFound(): Answer {
  return problem(404, "route_not_found", "This address is not below the dashboard's path.");
}
