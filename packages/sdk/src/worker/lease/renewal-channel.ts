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

/** Equal for workers that may use each other's connections. @param options without functions */
export function sharingKeyOf(options: ConnectionOptions, environment: NodeJS.ProcessEnv): string {
  return JSON.stringify([options, environment]);
}

export class RenewalChannel {
  readonly client: WorkerServiceClient;
  readonly #key: string;
  #userCount = 0;

  private constructor(client: WorkerServiceClient, key: string) {
    this.client = client;
    this.#key = key;
    newest.set(key, this);
  }

  /**
   * Gives the newest channel of this key. If the caller has already tried that one, this opens another, which may reach another server.
   * The caller must {@link release} the channel.
   */
  static acquire(
    key: string,
    tried: WeakSet<RenewalChannel>,
    open: () => WorkerServiceClient,
  ): RenewalChannel {
    const shared = newest.get(key);
    const channel = shared && !tried.has(shared) ? shared : new RenewalChannel(open(), key);
    tried.add(channel);
    channel.#userCount += 1;
    return channel;
  }

  release(): void {
    this.#userCount -= 1;
    if (this.#userCount > 0) return;
    if (newest.get(this.#key) === this) newest.delete(this.#key);
    this.client.close();
  }
}
