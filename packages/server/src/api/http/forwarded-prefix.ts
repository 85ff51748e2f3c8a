import type { FastifyRequest } from "fastify";

import type { TrustedProxies } from "../trusted-proxies.ts";
import type { HttpApp } from "./app.ts";

/** A valid prefix has no empty segments, because a redirect to `//name` would lead to another host. */
const PREFIX = /^((?:\/[\w.~%-]+)+)\/?$/;

/** The path that a trusted proxy has removed, and names in `X-Forwarded-Prefix`. */
export function forwardedPrefix(
  request: FastifyRequest,
  proxies: TrustedProxies | undefined,
): string | undefined {
  const prefix = PREFIX.exec(String(request.headers["x-forwarded-prefix"]))?.[1];
  return prefix !== undefined && proxies?.has(request.socket.remoteAddress ?? "")
    ? prefix
    : undefined;
}

/** Puts the forwarded prefix before the paths in `Location` and `Link`. */
export function restoreForwardedPrefix(app: HttpApp, proxies: TrustedProxies): void {
  app.addHook("onSend", (request, reply, payload, done) => {
    const prefix = forwardedPrefix(request, proxies);
    if (prefix !== undefined) {
      for (const name of ["location", "link"]) {
        const value = reply.getHeader(name);
        if (typeof value === "string")
          void reply.header(
            name,
            value.replace(/^(<?)\//, (_all, start: string) => `${start}${prefix}/`),
          );
      }
    }
    done(null, payload);
  });
}
