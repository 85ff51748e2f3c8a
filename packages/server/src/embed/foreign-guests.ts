/**
 * A forwarding replica is foreign to a server that has none of the replica's secrets keys, as when two applications share a database. The
 * server would encrypt that replica's secrets with its own key, and the replica could not read them once it runs a server itself. So the
 * connections of such replicas are marked, and the calls that encrypt are refused on them.
 */
import type { Socket } from "node:net";

import { socketPair } from "@baton/sdk/internal";

import type { Sockets } from "./protocol.ts";

/** The mark is a fake `remotePort`, because a gRPC handler sees only the address and the port of its connection. */
const FOREIGN_PORT = "foreign";

type Api = keyof Sockets;

export class ForeignGuests {
  readonly #apis = new Map<Api, (socket: Socket) => void>();

  /** Registers what takes the connections for an API. */
  serve(api: Api, accept: (socket: Socket) => void): void {
    this.#apis.set(api, accept);
  }

  /** Refuses further connections, when the server stops. */
  close(): void {
    this.#apis.clear();
  }

  /** Opens a marked connection to an API of this process. */
  async connect(api: Api): Promise<Socket> {
    const [near, far] = await socketPair();
    Object.defineProperties(near, {
      remoteAddress: { value: "127.0.0.1" },
      remotePort: { value: FOREIGN_PORT },
    });
    const accept = this.#apis.get(api);
    if (accept === undefined) near.destroy();
    else accept(near);
    return far;
  }
}

/** During a key rotation, replicas have different lists with a key in common. A side without keys has nothing to confuse. */
export function areForeignKeys(own: readonly string[], other: readonly string[]): boolean {
  return own.length > 0 && other.length > 0 && !own.some((id) => other.includes(id));
}

/** @param peer the address and port of a call */
export function isForeignPeer(peer: string | undefined): boolean {
  return peer?.endsWith(`:${FOREIGN_PORT}`) === true;
}
