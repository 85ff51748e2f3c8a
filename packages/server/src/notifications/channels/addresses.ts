/** Which addresses channels may connect to, and what is said of the others. */
import { AddressRefused, type NetworkOptions } from "@baton/tasks/network";

import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import { SendError } from "./send-error.ts";

export function networkOptions(addresses: ChannelAddresses): NetworkOptions {
  return {
    allowPrivateAddresses: addresses !== "public",
    allowLoopbackAddresses: addresses === "local",
  };
}

/** Why no connection came about, or why it broke. */
export function sendErrorOf(error: unknown): SendError {
  const refused = [error, error instanceof Error ? error.cause : undefined].find(
    (one) => one instanceof AddressRefused,
  );
  if (refused !== undefined) {
    const { hostname, kind } = refused;
    return new SendError(
      `Channels may not connect to ${hostname}, which is a ${kind.replace("_", "-")} address. ` +
        "BATON_CHANNEL_ADDRESSES sets the allowed addresses.",
      false,
      { cause: error },
    );
  }
  const message = error instanceof Error ? error.message : String(error);
  return new SendError(message, true, { cause: error });
}
