/** Reads from a gRPC call who its caller is and which namespace it names. The entrance authenticates the caller from these facts. */
import { EventEmitter } from "node:events";
import type { IncomingHttpHeaders } from "node:http";

import type { Metadata } from "@grpc/grpc-js";

import type { EntranceRequest } from "../../app/entrance.ts";
import { credentialHeaderOf } from "../credential-header.ts";
import { forwardingSignOf } from "../direct-entrance.ts";

/** The parts that unary calls, streams and multiplexed calls have in common. */
export interface IncomingCall {
  readonly metadata: Metadata;
  getPeer(): string;
  /** Absent in a multiplexed call. */
  getHost?(): string;
  /** A multiplexed call has no headers of its own. This is what the headers of its stream say. */
  readonly entering?: EntranceRequest;
  /** The request id of a multiplexed call, which is in its message. Other calls send it as a header. */
  readonly requestId?: string | undefined;
}

/** Returns the namespace that a call names, and the credential and address of its caller. */
export function requestOf(call: IncomingCall): EntranceRequest {
  if (call.entering !== undefined) return call.entering;
  // Only the peer of a call through a WebSocket has a second and a third line. See tunnelledPort.
  const [peer = "", tunnelForwardedFor, tunnelSign = ""] = call.getPeer().split("\n");
  const text = (name: string): string | undefined => call.metadata.get(name)[0]?.toString();
  return {
    namespace: text("baton-namespace"),
    from: {
      authorization: credentialHeaderOf(text("authorization"), text("x-api-key")),
      address: hostOf(peer),
      peer,
      // A client can send this header itself, and a proxy then adds a second one. With only the first, the client could choose its
      // address.
      forwardedFor: tunnelForwardedFor ?? call.metadata.get("x-forwarded-for").join(","),
      forwardingSign: () =>
        tunnelSign || forwardingSignOf(call.metadata.getMap(), call.getHost?.()),
    },
  };
}

/**
 * Packs two facts of a WebSocket's handshake into the `remotePort` of the connection that it carries.
 *
 * When gRPC travels in a WebSocket, a proxy sees only the handshake. So only the handshake has the proxy's `X-Forwarded-For`, and shows
 * that the connection was forwarded. The headers of the calls inside come from the client alone, and must not be believed in their place.
 *
 * grpc-js tells a call nothing about its connection except `getPeer()`, which is the socket's `remoteAddress:remotePort`. So tunnel.ts
 * gives the socket this text as its port, and {@link requestOf} splits it again. A header cannot contain a line break.
 *
 * @returns three lines: the real port, the `X-Forwarded-For`, and the result of `forwardingSignOf`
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

/** Aborts when the caller cancels the call or disconnects. A multiplexed call cannot be cancelled by itself. */
export function cancellationOf(call: IncomingCall): AbortSignal {
  const left = new AbortController();
  if ("cancelled" in call && call.cancelled === true) left.abort();
  else if (call instanceof EventEmitter) call.once("cancelled", () => left.abort());
  return left.signal;
}

/** The caller's span, by W3C Trace Context. */
export function traceParentOf(call: IncomingCall): string | undefined {
  return call.metadata.get("traceparent")[0]?.toString();
}

/** Removes the port from a peer such as `10.0.0.1:5000` or `::1:5000`. */
function hostOf(peer: string): string {
  return peer.slice(0, peer.lastIndexOf(":"));
}
