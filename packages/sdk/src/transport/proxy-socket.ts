/** Opens a connection by the first route that works. */
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import { unescape } from "node:querystring";

import { SDK } from "../base/version.ts";
import { DIRECT, type Route } from "./proxy-rules.ts";

/** A firewall often drops packets without an answer, so the next route starts after this time. It is far below a lease. */
const HEAD_START_MS = 500;
/** A proxy can accept a connection and never answer. */
const ATTEMPT_MS_MAX = 10_000;

export interface Attempt<Opened> {
  /** `host:port` */
  readonly server: string;
  readonly routes: readonly Route[];
  /** Such as TLS. A route has worked only once this has succeeded, because a firewall may accept TCP and then refuse. */
  readonly handshake: (socket: Socket) => Promise<Opened>;
  readonly signal?: AbortSignal;
}

/** @throws Error with the reason of each route, and without a password */
export async function openByFirstRoute<Opened>(
  attempt: Attempt<Opened>,
): Promise<{ readonly route: Route; readonly opened: Opened }> {
  const { server, routes, handshake } = attempt;
  const sockets = new Set<Socket>();
  const end = (reason: string): void => {
    for (const socket of sockets) socket.destroy(new Error(reason));
  };
  const abort = (): void => end("the channel was closed");
  attempt.signal?.addEventListener("abort", abort);
  const timers = [setTimeout(end, ATTEMPT_MS_MAX, "the connection timed out").unref()];
  let isDecided = false;
  let turn: Promise<unknown> = Promise.resolve();
  const tries = routes.map((route) => {
    const started = turn;
    const tried = started.then(async () => {
      if (isDecided || attempt.signal?.aborted) throw new Error("the channel was closed");
      const socket = connect({ ...addressOf(route, server), noDelay: true });
      sockets.add(socket.on("error", () => undefined));
      await once(socket, "connect");
      if (route !== DIRECT) await askProxy(socket, new URL(route), server);
      return { route, socket, opened: await handshake(socket) };
    });
    turn = new Promise((resolve) => {
      void started.then(() => isDecided || timers.push(setTimeout(resolve, HEAD_START_MS)));
      tried.catch(resolve);
    });
    return tried;
  });
  try {
    const first = await Promise.any(tries);
    sockets.delete(first.socket);
    return first;
  } catch (error) {
    const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [];
    const reasons = routes.map((route, index) => `${nameOf(route)}: ${reasonOf(errors[index])}`);
    throw new Error(reasons.join("; "), { cause: error });
  } finally {
    isDecided = true;
    for (const timer of timers) clearTimeout(timer);
    attempt.signal?.removeEventListener("abort", abort);
    end("another route was faster");
  }
}

function addressOf(route: Route, server: string): { host: string; port: number } {
  const address = route === DIRECT ? server : route.replace(/^.*[@/]/, "");
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon).replaceAll(/[[\]]/g, "");
  return { host, port: Number(address.slice(colon + 1)) };
}

/** Asks for a tunnel (RFC 9110, section 9.3.6). The proxy resolves the server's name. */
async function askProxy(socket: Socket, proxy: URL, server: string): Promise<void> {
  const { request } = await import("node:http");
  const login = unescape(`${proxy.username}:${proxy.password}`);
  const headers = {
    host: server,
    "user-agent": SDK,
    connection: "keep-alive",
    ...(login !== ":" && {
      "proxy-authorization": `Basic ${Buffer.from(login).toString("base64")}`,
    }),
  };
  const { statusCode: status = 0 } = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ method: "CONNECT", path: server, headers, createConnection: () => socket })
      .on("error", reject)
      .once("connect", (response, _, head) => {
        // A gRPC server speaks first, so its first bytes can arrive together with the proxy's answer.
        if (head.length > 0) socket.unshift(head);
        resolve(response);
      })
      .end();
  });
  if (status < 200 || status >= 300) throw new Error(`HTTP ${status}, ${refusalOf(status)}`);
}

function refusalOf(status: number): string {
  // Tinyproxy answers a wrong password with 401.
  if (status === 407 || status === 401)
    return "the proxy asks for a login; its URL needs the right user and password, percent-encoded, for Basic authentication";
  return status >= 500
    ? "the proxy cannot reach the server"
    : "the proxy does not allow CONNECT to this host and port";
}

function nameOf(route: Route): string {
  return route === DIRECT ? "directly" : `through the proxy ${new URL(route).hostname}`;
}

function reasonOf(error: unknown): string {
  // If a name has several addresses, Node's own message is empty.
  if (error instanceof AggregateError) return reasonOf(error.errors.at(-1));
  if (!(error instanceof Error)) return String(error);
  const code = "code" in error ? String(error.code) : "";
  return error.message.includes(code) ? error.message : `${error.message} (${code})`;
}
