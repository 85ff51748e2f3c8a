/** Reaches a server by its port file. Port and secret are read for each connection, because a restart changes both. */
import { once } from "node:events";

import type { ChannelCredentials } from "@grpc/grpc-js";

import { connectPrivately } from "../platform/private-socket.ts";
import { portFileTarget } from "./several-servers.ts";
import { TunnelCredentials } from "./tunnel.ts";

export function loopbackTo(file: string): { target: string; credentials: ChannelCredentials } {
  return {
    target: portFileTarget(file),
    credentials: new TunnelCredentials(async (socket) => {
      const secured = connectPrivately(file, socket);
      await once(secured, "secureConnect");
      return secured;
    }),
  };
}
