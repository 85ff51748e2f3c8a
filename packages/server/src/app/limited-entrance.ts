/** Rate limits on calls: for each identity, for each address, and for the failed authentications of an address. */
import { AppError } from "../base/errors.ts";
import {
  CALLERS_COUNTED_MAX,
  REFUSED_CALLS_BURST,
  REFUSED_CALLS_PER_SECOND,
} from "../base/limits.ts";
import { TokenBuckets, type CallLimits, type CallRate } from "../base/token-bucket.ts";
import { isLoopback } from "../config/config.ts";
import type { Entrance } from "./entrance.ts";

const REFUSED: CallRate = { perSecond: REFUSED_CALLS_PER_SECOND, burst: REFUSED_CALLS_BURST };

/** @param limitsOf asked for each call */
export function limitedEntrance(
  entrance: Entrance,
  limitsOf: () => CallLimits,
  now: () => number = () => performance.now(),
): Entrance {
  const callers = new TokenBuckets(CALLERS_COUNTED_MAX);
  const refused = new TokenBuckets(CALLERS_COUNTED_MAX);

  const count = (whose: keyof CallLimits, key: string, address: string, calls: number): void => {
    const limit = limitsOf()[whose];
    if (limit === undefined || (!limit.includesLoopback && isOnThisMachine(address))) return;
    if (callers.take(`${whose} ${key}`, limit, now(), calls)) return;
    throw new AppError(
      "resource_exhausted",
      `This ${whose} has reached the limit of ${limit.perSecond} calls per second on this server. Try again in a second, ` +
        "or submit many jobs with one call.",
      { perSecond: limit.perSecond },
    );
  };
  /** Bounds how many keys a caller can try from another machine. */
  const noted = (error: unknown, address: string): unknown => {
    if (!(error instanceof AppError) || error.code !== "unauthenticated") return error;
    if (isOnThisMachine(address) || refused.take(address, REFUSED, now())) return error;
    return new AppError(
      "resource_exhausted",
      "Too many failed authentication attempts from this address. Check the API key or token, and try again later.",
    );
  };
  return {
    ...entrance,
    enter: (request) => {
      const { address = "", authorization, certificate } = request.from ?? {};
      // In this order, so that the refused calls of one identity take nothing from the others at its address.
      const identity = authorization ?? certificate?.name ?? `\n${address}`;
      const { calls = 1 } = request;
      count("identity", identity, address, calls);
      try {
        count("address", address, address, calls);
      } catch (error) {
        // The client resends the calls of a refused group one by one, and they count then. So the negative count refunds all but one.
        count("identity", identity, address, 1 - calls);
        throw error;
      }
      try {
        const entered = entrance.enter(request);
        if (!(entered instanceof Promise)) return entered;
        return entered.catch((error: unknown) => {
          throw noted(error, address);
        });
      } catch (error) {
        throw noted(error, address);
      }
    },
  };
}

/** A dual-stack socket reports an IPv4 peer as `::ffff:127.0.0.1`. */
function isOnThisMachine(address: string): boolean {
  return isLoopback(address.replace(/^::ffff:/, ""));
}
