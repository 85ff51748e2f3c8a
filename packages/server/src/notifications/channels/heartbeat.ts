/** Posts to a monitoring service that raises an alarm when the posts stop, since a server that is down cannot send a notification. */
import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import { createPost } from "./post.ts";

export function createHeartbeat(url: string, addresses: ChannelAddresses): () => Promise<void> {
  const post = createPost(addresses)(new AbortController().signal);
  return async () => {
    await post(url, "", {});
  };
}
