/** Which addresses channels may connect to. Link-local and metadata addresses are never among them. */
export const CHANNEL_ADDRESSES = ["public", "private", "local"] as const;
export type ChannelAddresses = (typeof CHANNEL_ADDRESSES)[number];
