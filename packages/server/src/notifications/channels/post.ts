/** HTTP requests of channels, only to addresses that the server's settings allow. */
import { createNetwork, retryAfterMs, type BoundedResponse } from "@baton/tasks/network";

import { SEND_MS_MAX } from "../../base/limits.ts";
import { VERSION } from "../../base/version.ts";
import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import { networkOptions, sendErrorOf } from "./addresses.ts";
import { SendError } from "./send-error.ts";

/**
 * Posts a body.
 *
 * @param finalStatuses are not retried. @default 410, which means that the receiver wants no more
 * @returns the beginning of the answer's body
 * @throws SendError unless the answer's status is 2xx
 */
export type Post = (
  url: string,
  body: string,
  headers: Readonly<Record<string, string>>,
  finalStatuses?: readonly number[],
) => Promise<string>;

const RESPONSE_BYTES_MAX = 2_000;

/** @returns what makes a `Post` for one message */
export function createPost(addresses: ChannelAddresses): (signal: AbortSignal) => Post {
  const network = createNetwork(networkOptions(addresses));
  return (signal) =>
    async (url, body, headers, finalStatuses = [410]) => {
      const response = await network
        .request({
          url,
          method: "POST",
          headers: { "user-agent": `baton/${VERSION}`, ...headers },
          body: Buffer.from(body),
          timeoutMs: SEND_MS_MAX,
          responseBytesMax: RESPONSE_BYTES_MAX,
          overflow: "truncate",
          // Where a message goes is for its channel to say: a redirect would take it elsewhere.
          redirectsMax: 0,
          signal,
        })
        .catch((error: unknown) => {
          throw sendErrorOf(error);
        });
      if (response.status < 200 || response.status > 299) throw refusalOf(response, finalStatuses);
      return response.body.toString();
    };
}

function refusalOf(
  { status, url, body, headers }: BoundedResponse,
  finalStatuses: readonly number[],
): SendError {
  const said = body.toString().trim().slice(0, 200);
  const message = `${url.origin} answered with status ${status}${said === "" ? "" : `: ${said}`}`;
  return new SendError(message, !finalStatuses.includes(status), {
    retryAfterMs: retryAfterMs(headers["retry-after"]?.toString(), Date.now()),
  });
}
