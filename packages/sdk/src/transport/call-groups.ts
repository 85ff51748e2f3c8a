/**
 * The submits, starts or emits of one turn of the event loop form a group: one call, with one request id, deadline and retry loop. A group
 * that the server declines has had no effect. Its calls are then sent alone, so that each gets its own error. See ADR 21.
 */
// The timers are imported, because users' tests replace the global ones with fake timers.
import { clearTimeout, setImmediate, setTimeout } from "node:timers";

import { BatonError } from "../base/errors.ts";
import { MESSAGE_BYTES } from "./multiplexer.ts";
import type { OutageWait } from "./outage-wait.ts";
import { isServiceError } from "./rpc-error.ts";
import type { Services } from "./services.ts";
import { UNCERTAIN_CODES, type CallLimits } from "./unary.ts";

/** After the server declines a group, calls go alone for this long. The cause, such as a bad input, tends to last. */
const COOLDOWN_MS = 1_000;
/**
 * How long calls wait for the response to an earlier group. If that group is declined and resent, they would otherwise overtake its calls.
 * The wait is limited, because the earlier group may be blocked on a lock.
 */
const WAIT_MS_MAX = 250;
/** As many runs as the server starts in one transaction. */
const MEMBERS_MAX = 200;
/** Below the 1 MiB at which nginx refuses a request by default. */
const GROUP_BYTES_MAX = 1_000 * 1024;
/** Limit of the mean size of a group's calls. Only one group is in flight, and with larger calls it would hold too few of them. */
const MEAN_BYTES_MAX = GROUP_BYTES_MAX / 64;

export interface GroupedMethod<Request, Response> {
  /** The calls of a smaller group are sent one by one. */
  readonly sizeMin: number;
  /** The approximate size of a request; infinite if it must not be grouped. */
  readonly bytesOf: (request: Request) => number;
  /** Requests that share a key go in different groups. */
  readonly keysOf?: (request: Request) => readonly string[];
  readonly alone: (services: Services, request: Request, limits: CallLimits) => Promise<Response>;
  /** @returns no responses if the server declines */
  readonly together: (
    services: Services,
    requests: Request[],
    limits: CallLimits,
  ) => Promise<readonly (Response | Promise<Response>)[]>;
}

interface Member<Request, Response> {
  readonly request: Request;
  readonly waitsOut: OutageWait | undefined;
  readonly resolve: (response: Response | Promise<Response>) => void;
  readonly reject: (error: unknown) => void;
}

interface Group<Request, Response> {
  readonly members: Member<Request, Response>[];
  /** The time of its first call. */
  readonly sinceMs: number;
  readonly keys: Set<string>;
  bytes: number;
}

export class CallGroups<Request, Response> {
  readonly #services: Services;
  readonly #method: GroupedMethod<Request, Response>;
  readonly #limits: CallLimits;
  readonly #waitMsMax: number;
  readonly #waiting: Group<Request, Response>[] = [];
  #unansweredCount = 0;
  #coolsUntilMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    services: Services,
    method: GroupedMethod<Request, Response>,
    limits: CallLimits,
    waitMsMax: number = WAIT_MS_MAX,
  ) {
    this.#services = services;
    this.#method = method;
    this.#limits = limits;
    this.#waitMsMax = Math.min(waitMsMax, limits.timeoutMs / 4);
  }

  /** @throws BatonError as a call that goes alone */
  readonly send = (request: Request): Promise<Response> => {
    const { hasTokenFunction } = this.#services.connection;
    const bytes = hasTokenFunction === true ? Infinity : this.#method.bytesOf(request);
    if (bytes > MESSAGE_BYTES) {
      this.#sendWaiting();
      return this.#method.alone(this.#services, request, this.#limits);
    }
    const keys = this.#method.keysOf?.(request) ?? [];
    const waitsOut = this.#limits.beginOutageWait?.();
    let group = this.#waiting.at(-1);
    if (
      group === undefined ||
      // A web request must fail after its timeout, also beside a handler's call that waits through the outage.
      (group.members[0]?.waitsOut === undefined) !== (waitsOut === undefined) ||
      group.members.length === MEMBERS_MAX ||
      group.bytes + bytes > GROUP_BYTES_MAX ||
      keys.some((key) => group?.keys.has(key))
    ) {
      group = { members: [], sinceMs: performance.now(), keys: new Set(), bytes: 0 };
      if (this.#waiting.push(group) === 1) setImmediate(this.#flush);
    }
    group.bytes += bytes;
    for (const key of keys) group.keys.add(key);
    return new Promise(
      (resolve, reject) => void group.members.push({ request, waitsOut, resolve, reject }),
    );
  };

  readonly #flush = (): void => {
    this.#sendWaiting();
    this.#services.flush();
  };

  #sendWaiting(): void {
    clearTimeout(this.#timer);
    for (let group = this.#waiting[0]; group !== undefined; group = this.#waiting[0]) {
      const nowMs = performance.now();
      const leftMs = group.sinceMs + this.#waitMsMax - nowMs;
      if (this.#unansweredCount > 0 && leftMs > 0) {
        this.#timer = setTimeout(this.#flush, leftMs);
        return;
      }
      this.#waiting.shift();
      const sizeMin = Math.max(this.#method.sizeMin, group.bytes / MEAN_BYTES_MAX);
      if (group.members.length < sizeMin || nowMs < this.#coolsUntilMs) this.#sendAlone(group);
      else void this.#sendTogether(group);
    }
  }

  async #sendTogether(group: Group<Request, Response>): Promise<void> {
    const { members } = group;
    this.#unansweredCount += 1;
    let isDeclined;
    try {
      const requests = members.map(({ request }) => request);
      const responses = await this.#method.together(
        this.#services,
        requests,
        this.#limitsOf(group, members),
      );
      responses.forEach((response, index) => members[index]?.resolve(response));
      isDeclined = responses.length === 0;
    } catch (error) {
      isDeclined = isRefusal(error);
      if (!isDeclined) for (const { reject } of members) reject(copyOf(error));
    }
    this.#unansweredCount -= 1;
    // The flush is deferred, so that the callers that were just answered can add their next calls to the waiting group.
    if (this.#waiting.length > 0) setImmediate(this.#flush);
    if (!isDeclined) return;
    this.#coolsUntilMs = performance.now() + COOLDOWN_MS;
    this.#sendAlone(group);
  }

  #sendAlone(group: Group<Request, Response>): void {
    for (const member of group.members) {
      const limits = this.#limitsOf(group, [member]);
      member.resolve(this.#method.alone(this.#services, member.request, limits));
    }
  }

  #limitsOf(
    { sinceMs }: Group<Request, Response>,
    senders: readonly Member<Request, Response>[],
  ): CallLimits {
    return {
      ...this.#limits,
      timeoutMs: sinceMs + this.#limits.timeoutMs - performance.now(),
      // A group is sent from the async context of any caller, so that context does not tell whose calls it has.
      beginOutageWait: () => (error) => senders.some(({ waitsOut }) => waitsOut?.(error) === true),
    };
  }
}

/** Each caller in a group needs its own error object, because callers and their middleware add context to the error that they catch. */
function copyOf(error: unknown): unknown {
  if (!(error instanceof BatonError)) return error;
  const { code, message, details, cause } = error;
  return new BatonError(code, message, { ...details }, cause === undefined ? {} : { cause });
}

/** Whether a call has surely had no effect: a server has refused it, or it could not be encoded. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof BatonError) || error.details["mayHaveHappened"] === true) return false;
  if (error.code === "internal") return !isServiceError(error.cause);
  // A group that reaches this point after a limit could not be fenced.
  return error.code !== "resource_exhausted" && !UNCERTAIN_CODES.has(error.code);
}
