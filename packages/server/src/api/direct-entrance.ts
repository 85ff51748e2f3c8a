/**
 * Without access control, a server relies on listening only on loopback. A proxy or a tunnel on the same machine would undo that, and
 * give everyone who reaches it full access.
 */
import type { Entrance } from "../app/entrance.ts";
import { cutText } from "../base/cut-text.ts";
import { AppError } from "../base/errors.ts";
import { FORWARDING_HEADER } from "../base/forwarding-header.ts";
import { isLoopback } from "../config/config.ts";

const SHOWN_CHARACTERS_MAX = 200;
/** `::ffff:127.0.0.1` and the rest of 127.0.0.0/8, as the URL parser spells them. */
const MAPPED_LOOPBACK = /^::ffff:7f[\da-f]{2}:[\da-f]{1,4}$/;

/** An entrance that refuses forwarded calls, unless they have a credential of their own: a certificate, a signature or a run token. */
export function directEntrance(entrance: Entrance): Entrance {
  return {
    ...entrance,
    enter: (request) => {
      const { as, from } = request;
      const sign = (as ?? from?.certificate) === undefined ? from?.forwardingSign?.() : undefined;
      if (sign === undefined) return entrance.enter(request);
      throw new AppError(
        "permission_denied",
        `Access control is off, so this server accepts only direct requests on loopback, but this request has ${sign}. ` +
          "Set BATON_ACCESS=on. If your proxy authenticates every caller, you can set BATON_ALLOW_UNAUTHENTICATED=true instead.",
        { reason: "forwarded" },
      );
    },
  };
}

/**
 * What shows that a request was not sent directly to loopback, such as `the header via`; undefined if nothing does.
 *
 * @param headers by their names in lower case
 * @param host the header `Host`, or the authority of a gRPC call
 */
export function forwardingSignOf(headers: object, host: string | undefined): string | undefined {
  const header = Object.keys(headers).find((name) => FORWARDING_HEADER.test(name));
  if (header !== undefined) return `the header ${cutText(header, SHOWN_CHARACTERS_MAX)}`;
  if (host === undefined || isLocalHost(host)) return undefined;
  return `the host name ${JSON.stringify(cutText(host, SHOWN_CHARACTERS_MAX))}`;
}

/** gRPC libraries send the target as it was dialled, which can be a percent-encoded list, or lack a host. */
function isLocalHost(host: string): boolean {
  const decoded = host.replaceAll(/%([\da-f]{2})/gi, (_all, hex: string) =>
    String.fromCodePoint(Number.parseInt(hex, 16)),
  );
  return decoded.split(",").every((one) => {
    // The parser turns other spellings, such as 127.1, into the usual ones.
    const url = URL.parse(`http://${one.replace(/^(?=:\d+$)/, "localhost")}`);
    const name = url?.hostname.replaceAll(/^\[|\]$|\.$/g, "") ?? "";
    if (isLoopback(name) || MAPPED_LOOPBACK.test(name)) return true;
    return name.endsWith(".localhost") || name === "0.0.0.0" || name === "::";
  });
}
