/** A sign of life for a service that raises an alarm when none comes: what has stopped cannot say so itself. */
import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import { createPost } from "./post.ts";

export function createHeartbeat(url: string, addresses: ChannelAddresses): () => Promise<void> {
  const post = createPost(addresses)(new AbortController().signal);
  return async () => {
    await post(url, "", {});
  };
}
