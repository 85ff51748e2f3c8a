import type { IncomingHttpHeaders } from "node:http";

import type { Metadata } from "@grpc/grpc-js";

import type { EntranceRequest } from "../../app/entrance.ts";
import { credentialHeaderOf } from "../credential-header.ts";
import { forwardingSignOf } from "../direct-entrance.ts";

/** What all kinds of calls have. */
export interface IncomingCall {
  readonly metadata: Metadata;
  getPeer(): string;
  /** Absent in a multiplexed call. */
  getHost?(): string;
  /** Of a multiplexed call: what its stream's headers say, and its own request id. */
  readonly entering?: EntranceRequest;
  readonly requestId?: string | undefined;
}

/** Where a call wants to go, and who calls. */
export function requestOf(call: IncomingCall): EntranceRequest {
  if (call.entering !== undefined) return call.entering;
  const [peer = "", ofTunnel, signOfTunnel = ""] = call.getPeer().split("\n");
  const text = (name: string): string | undefined => call.metadata.get(name)[0]?.toString();
  return {
    namespace: text("baton-namespace"),
    from: {
      authorization: credentialHeaderOf(text("authorization"), text("x-api-key")),
      address: hostOf(peer),
      peer,
      // All of them: the first may be the client's own.
      forwardedFor: ofTunnel ?? call.metadata.get("x-forwarded-for").join(","),
      forwardingSign: () =>
        signOfTunnel || forwardingSignOf(call.metadata.getMap(), call.getHost?.()),
    },
  };
}

/**
 * The `remotePort` of a connection through a WebSocket, since a call can learn nothing else of its connection. Proxies cannot see the
 * headers inside, so their `X-Forwarded-For` must replace that of the calls, and only the handshake shows that they have forwarded it.
 */
export function tunnelledPort(port: number | undefined, headers: IncomingHttpHeaders): string {
  const forwardedFor = headers["x-forwarded-for"]?.toString() ?? "";
  return `${port}\n${forwardedFor}\n${forwardingSignOf(headers, headers.host) ?? ""}`;
}

/** The id by which the caller of a submit or a run start can recover a lost answer. */
export function requestIdOf(call: IncomingCall): string | undefined {
  if (call.entering !== undefined) return call.requestId;
  return call.metadata.get("baton-request-id")[0]?.toString();
}

/** The caller's span, by W3C Trace Context. */
export function traceParentOf(call: IncomingCall): string | undefined {
  return call.metadata.get("traceparent")[0]?.toString();
}

/** `10.0.0.1:5000` and `::1:5000` without the port. */
function hostOf(peer: string): string {
  return peer.slice(0, peer.lastIndexOf(":"));
}
