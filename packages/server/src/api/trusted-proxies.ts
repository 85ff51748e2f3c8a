/** Reads client addresses from the headers of reverse proxies. Any client can send these headers, so only listed proxies are trusted. */
import { BlockList, isIP, isIPv6 } from "node:net";

import type { Entrance } from "../app/entrance.ts";

export class TrustedProxies {
  readonly #list = new BlockList();

  /** @param ranges addresses and CIDR ranges */
  constructor(ranges: readonly string[]) {
    for (const range of ranges) {
      const [address = "", bits] = range.split("/");
      if (bits === undefined) this.#list.addAddress(address, familyOf(address));
      else this.#list.addSubnet(address, Number(bits), familyOf(address));
    }
  }

  has(address: string): boolean {
    return this.#list.check(address, familyOf(address));
  }

  /** Each proxy appends its peer to `X-Forwarded-For`. The client is the last one that is no trusted proxy. */
  clientOf(peer: string, forwardedFor: string | undefined): string {
    let client = peer;
    for (const entry of forwardedFor?.split(",").reverse() ?? []) {
      // Some proxies add the port.
      const address = entry.trim().replace(/^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$/, "$1$2");
      if (!this.has(client) || isIP(address) === 0) break;
      client = address;
    }
    return client;
  }
}

/** An entrance whose rate limits and audit log get the addresses of the proxies' clients. */
export function proxiedEntrance(entrance: Entrance, proxies: TrustedProxies): Entrance {
  return {
    ...entrance,
    enter: ({ from = {}, ...request }) => {
      const address = from.address && proxies.clientOf(from.address, from.forwardedFor);
      return entrance.enter({ ...request, from: { ...from, address } });
    },
  };
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIPv6(address) ? "ipv6" : "ipv4";
}
