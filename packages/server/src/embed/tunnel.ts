/**
 * Forwards the sockets of a replica without a server, the guest, to those of a replica that has one.
 *
 * Connections use TLS 1.3 with a pre-shared key, which both ends derive by X25519 from the public keys in the database. The first
 * byte of a connection names its channel. The control channel redeems the guest's ticket, a row that proves that the guest can write to
 * the database, and then carries heartbeats. The server admits new connections of the other channels only while that one is open.
 */
import assert from "node:assert/strict";
import { createHash, createPublicKey, diffieHellman, generateKeyPairSync } from "node:crypto";
import { addAbortListener, once, setMaxListeners } from "node:events";
import net, { type Socket } from "node:net";
import tls from "node:tls";

import { listenPrivately } from "@baton/sdk/internal";

import { runEvery } from "../base/loop.ts";
import type { Sockets } from "./protocol.ts";
import type { Peer } from "./store/seat.ts";

const CHANNELS = ["control", "grpc", "http"] as const;
const TLS = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256" } as const;
const HEARTBEAT_MS = 500;
/** This plus the time to find another server stays below the default lease, so that the guest's workers keep their jobs. */
const SILENCE_MS_MAX = 4_000;
const CONNECTIONS_MAX = 10_000;

export interface KeyPair {
  readonly publicKey: string;
  /** @throws when the other key is malformed */
  readonly secretWith: (publicKey: string) => Buffer;
}

export function makeKeyPair(): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync("x25519");
  return {
    publicKey: String(publicKey.export({ format: "jwk" }).x),
    secretWith: (x) => {
      const other = createPublicKey({ format: "jwk", key: { kty: "OKP", crv: "X25519", x } });
      const shared = diffieHellman({ privateKey, publicKey: other });
      return createHash("sha256").update(shared).digest();
    },
  };
}

interface TunnelEnd {
  readonly keys: KeyPair;
  readonly sockets: Sockets;
  /** Closes listeners and connections. */
  readonly signal: AbortSignal;
}

/** Connects one guest to an API of the server. */
export type GuestDoor = (api: keyof Sockets) => Promise<Socket>;

/** The server's end. @param redeem gives undefined for a guest without a ticket @returns its port */
export async function acceptGuests(
  { keys, signal }: Omit<TunnelEnd, "sockets">,
  address: Pick<Peer, "host" | "port">,
  redeem: (publicKey: string) => Promise<GuestDoor | undefined>,
): Promise<number> {
  const guestOf = new WeakMap<Socket, string>();
  const admitted = new Map<string, { readonly control: Socket; readonly door: GuestDoor }>();
  const serve = async (socket: Socket): Promise<void> => {
    const guest = guestOf.get(socket) ?? "";
    await once(socket, "readable", { signal: AbortSignal.timeout(SILENCE_MS_MAX) });
    const first: unknown = socket.read(1);
    const channel = first instanceof Buffer ? CHANNELS[first.readUInt8()] : undefined;
    const door = channel === "control" ? await redeem(guest) : admitted.get(guest)?.door;
    if (channel === undefined || door === undefined) socket.destroy();
    else if (channel === "control") {
      admitted.set(guest, { control: socket, door });
      await sendHeartbeats(socket);
      // The guest may have opened a newer control connection meanwhile, which stays admitted.
      if (admitted.get(guest)?.control === socket) admitted.delete(guest);
    } else {
      const inner = await door(channel);
      join(socket, inner);
      // If the guest has left while `door` was connecting, `join` has missed the "close" event, and `inner` would leak.
      if (socket.destroyed) inner.destroy();
    }
  };
  const server = tls.createServer({
    ...TLS,
    handshakeTimeout: SILENCE_MS_MAX,
    noDelay: true,
    keepAlive: true,
    pskCallback: (socket, guest) => {
      guestOf.set(socket, guest);
      try {
        return keys.secretWith(guest);
      } catch {
        return null;
      }
    },
  });
  server.maxConnections = CONNECTIONS_MAX;
  server.on("tlsClientError", (_error, socket) => socket.destroy());
  server.on("secureConnection", (socket) => {
    serve(closedBy(signal, socket)).catch(() => socket.destroy());
  });
  await once(server.listen({ ...address, signal }), "listening");
  const bound = server.address();
  assert(typeof bound === "object" && bound !== null, "it listens on a port");
  return bound.port;
}

/**
 * The guest's end. It needs a ticket.
 *
 * @returns a signal that is aborted when the peer is lost. That closes all listeners and connections, and nothing here reconnects
 * @throws when the peer cannot be reached, or does not admit this guest
 */
export async function forwardTo(peer: Peer, end: TunnelEnd): Promise<AbortSignal> {
  const lost = new AbortController();
  const signal = AbortSignal.any([end.signal, lost.signal]);
  const psk = end.keys.secretWith(peer.publicKey);
  const open = (channel: (typeof CHANNELS)[number]): Socket => {
    const socket = tls.connect({
      ...TLS,
      host: peer.host,
      port: peer.port,
      // Only the key identifies the peer: no certificate can stand in for it.
      ca: [],
      rejectUnauthorized: true,
      checkServerIdentity: () => undefined,
      pskCallback: () => ({ psk, identity: end.keys.publicKey }),
    });
    socket.setNoDelay().write(Buffer.of(CHANNELS.indexOf(channel)));
    return closedBy(signal, socket);
  };
  const control = open("control").once("close", () => lost.abort());
  control.setTimeout(SILENCE_MS_MAX, () => control.destroy(new Error("no response")));
  await once(control, "data", { signal });
  for (const channel of ["grpc", "http"] as const) {
    const listener = net.createServer((socket) => join(socket, open(channel)));
    await listenPrivately(listener, end.sockets[channel], signal);
  }
  return signal;
}

/** Resolves when the connection has closed. */
async function sendHeartbeats(socket: Socket): Promise<void> {
  const closed = new AbortController();
  socket.resume();
  await runEvery(
    { signal: closed.signal, intervalMs: HEARTBEAT_MS, onError: () => closed.abort() },
    async () => (socket.destroyed ? closed.abort() : socket.write(".")),
  );
}

function closedBy(signal: AbortSignal, socket: Socket): Socket {
  setMaxListeners(0, signal);
  const listening = addAbortListener(signal, () => socket.destroy());
  return socket.on("error", () => undefined).once("close", () => listening[Symbol.dispose]());
}

/** Pipes two sockets into each other, and closes each with the other. Errors are ignored, because both ends see the connection close. */
function join(one: Socket, other: Socket): void {
  const link = (from: Socket, to: Socket): void => {
    from.on("error", () => undefined).once("close", () => to.destroySoon());
    from.pipe(to);
  };
  link(one, other);
  link(other, one);
}
