/**
 * Renews a worker's lease through `RenewLease` while the worker's stream does not. Any server can do that.
 *
 * Behind a load balancer the worker cannot choose its server, and the one that it reaches may be frozen or cut off from the database.
 * So a call without a quick answer stays open, and the next one goes out on a new connection. The first connection that gets the lease
 * renewed is kept.
 */
import type { ClientUnaryCall } from "@grpc/grpc-js";

import {
  WorkerServiceClient,
  type RenewLeaseRequest,
  type RenewLeaseResponse,
} from "../../gen/baton/v1/worker.ts";
import type { Connection } from "../../transport/connection.ts";
import { AVOIDED_SERVER } from "../../transport/several-servers.ts";
import type { Clock } from "../clock.ts";
import { RenewalChannel } from "./renewal-channel.ts";

/** Between two calls, at least. Half a default lease then has room for eight of them. */
const PAUSE_MS_MIN = 400;
/** Each call that ends without a lease makes the pause this much longer, or a fleet would flood its servers during an outage. */
const PAUSE_GROWTH = 1.5;
const OPEN_CALLS_MAX = 8;

export interface RenewerOptions {
  /** Called for each new connection. */
  readonly connection: () => Connection;
  /** Renewers with the same key share their connections. */
  readonly sharingKey: () => string;
  readonly clock: Clock;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** The request to send now. Undefined: no renewal is needed, and the renewer rests until its next `start`. */
  readonly request: () => RenewLeaseRequest | undefined;
  /** `host:port` of a server to try last. */
  readonly avoidedServer: () => string | undefined;
  /** @param leaseMs counted from `sentAt`; 0 if the server could not renew the lease */
  readonly onAnswer: (sentAt: number, leaseMs: number) => void;
}

export class Renewer {
  readonly #options: RenewerOptions;
  readonly #open = new Map<RenewalChannel, ClientUnaryCall>();
  #tried = new WeakSet<RenewalChannel>();
  /** Has no open call, and is worth using again. */
  #kept: RenewalChannel | undefined;
  #cancelTimer: (() => void) | undefined;
  #failureCount = 0;
  /** A database that stays slow makes every answer late, and further calls would not help. */
  #answerMs = 0;
  #hasOtherServers = true;

  constructor(options: RenewerOptions) {
    this.#options = options;
  }

  /** Calls until `request` says that no renewal is needed. Does nothing if it has started already. */
  start(delayMs = 0): void {
    if (this.#cancelTimer === undefined) this.#plan(delayMs);
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#failureCount = this.#answerMs = 0;
    this.#hasOtherServers = true;
    this.#tried = new WeakSet();
    this.#keep(undefined);
    this.#cancelCalls();
  }

  #plan(delayMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#options.clock.after(delayMs, () => this.#tick());
  }

  #tick(): void {
    const request = this.#options.request();
    if (request === undefined) return this.stop();
    this.#plan(this.#hasOtherServers ? this.#pauseMs(request) : request.leaseMs / 2);
    if (this.#open.size >= OPEN_CALLS_MAX) return;
    try {
      this.#call(request);
    } catch {
      // A file with a certificate or with headers cannot be read, for example while it is replaced.
      this.#failureCount += 1;
    }
  }

  #pauseMs({ leaseMs }: RenewLeaseRequest): number {
    const wantedMs = Math.max(PAUSE_MS_MIN * PAUSE_GROWTH ** this.#failureCount, this.#answerMs);
    return Math.min(wantedMs, leaseMs / 2) * (1 - this.#options.random() / 4);
  }

  #call(request: RenewLeaseRequest): void {
    const { clock, avoidedServer, sharingKey } = this.#options;
    const connection = this.#options.connection();
    const metadata = connection.metadata();
    const open = (): WorkerServiceClient =>
      new WorkerServiceClient(connection.target, connection.credentials, {
        ...connection.channelOptions,
        "grpc.use_local_subchannel_pool": 1,
        [AVOIDED_SERVER]: avoidedServer(),
      });
    const channel = this.#kept ?? RenewalChannel.acquire(sharingKey(), this.#tried, open);
    this.#kept = undefined;
    const sentAt = clock.now();
    // A later answer would grant a lease that is already over.
    const deadline = Date.now() + request.leaseMs;
    const call = channel.client.renewLease(request, metadata, { deadline }, (error, response) => {
      if (this.#open.delete(channel))
        this.#onEnd(channel, request, sentAt, error === null ? response : undefined);
    });
    this.#open.set(channel, call);
  }

  /** @param response absent if the call has failed */
  #onEnd(
    channel: RenewalChannel,
    request: RenewLeaseRequest,
    sentAt: number,
    response: RenewLeaseResponse | undefined,
  ): void {
    const isRenewed = response !== undefined && response.leaseMs > 0;
    this.#hasOtherServers = response?.hasOtherServers ?? true;
    this.#failureCount = isRenewed ? 0 : this.#failureCount + 1;
    if (isRenewed || !this.#hasOtherServers) this.#keep(channel);
    else channel.release();
    const tookMs = this.#options.clock.now() - sentAt;
    if (isRenewed) {
      this.#answerMs = PAUSE_GROWTH * tookMs;
      this.#cancelCalls();
      this.#plan(Math.max(0, request.leaseMs / 4 - tookMs));
    } else if (!this.#hasOtherServers) this.#plan(this.#pauseMs(request));
    if (response !== undefined) this.#options.onAnswer(sentAt, response.leaseMs);
  }

  #keep(channel: RenewalChannel | undefined): void {
    this.#kept?.release();
    this.#kept = channel;
  }

  #cancelCalls(): void {
    const open = [...this.#open];
    this.#open.clear();
    for (const [channel, call] of open) {
      call.cancel();
      channel.release();
    }
  }
}
