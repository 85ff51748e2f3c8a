/**
 * A connection for `RenewLease`, which the workers of one thread share.
 *
 * A process can have hundreds of workers, and a slow server makes all of them renew at once. If each opened connections of its own, the
 * handshakes would block the event loop until the leases expired.
 */
import type { WorkerServiceClient } from "../../gen/baton/v1/worker.ts";
import type { ConnectionOptions } from "../../transport/connection.ts";

/** The most recently opened channel for each key of {@link sharingKeyOf}. An entry is removed when no worker uses its channel. */
const newest = new Map<string, RenewalChannel>();

/** Equal for workers that may use each other's connections. Undefined if functions or objects decide who connects. */
export function sharingKeyOf(options: ConnectionOptions): string | undefined {
  const { address, namespace, apiKey, token, tls, credentials, proxy, gatewayHeaders } = options;
  const hasFunction = typeof token === "function" || typeof gatewayHeaders === "function";
  if (credentials !== undefined || hasFunction) return undefined;
  return JSON.stringify([address, namespace, apiKey, token, tls, proxy, gatewayHeaders]);
}

export class RenewalChannel {
  readonly client: WorkerServiceClient;
  readonly #key: string | undefined;
  #userCount = 0;

  private constructor(client: WorkerServiceClient, key: string | undefined) {
    this.client = client;
    this.#key = key;
    if (key !== undefined) newest.set(key, this);
  }

  /**
   * Gives the newest channel of this key. If the caller has already tried that one, this opens another, which may reach another server.
   * The caller must {@link release} the channel.
   */
  static acquire(
    key: string | undefined,
    tried: WeakSet<RenewalChannel>,
    open: () => WorkerServiceClient,
  ): RenewalChannel {
    const shared = key === undefined ? undefined : newest.get(key);
    const channel = shared && !tried.has(shared) ? shared : new RenewalChannel(open(), key);
    tried.add(channel);
    channel.#userCount += 1;
    return channel;
  }

  release(): void {
    this.#userCount -= 1;
    if (this.#userCount > 0) return;
    if (this.#key !== undefined && newest.get(this.#key) === this) newest.delete(this.#key);
    this.client.close();
  }
}
