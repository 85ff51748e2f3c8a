/** A proxy in front of a daemon's socket that loses requests or answers. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import path from "node:path";

import type { Stage } from "../stage.ts";

/** `cut` passes the request on and closes the connection instead of the answer. `hang` swallows the request. */
type Fault = "cut" | "hang" | undefined;

/** @param faultOf gets a request line, such as `POST /containers/create?name=a` @returns the path of the proxy's socket */
export async function aFaultySocket(
  stage: Stage,
  target: string,
  faultOf: (request: string) => Fault,
): Promise<string> {
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    const daemon = connect(target);
    let fault: Fault;
    client.on("data", (chunk) => {
      const [request] = /^[A-Z]+ \S+(?= HTTP)/.exec(chunk.toString("latin1")) ?? [];
      if (request !== undefined) fault = faultOf(request);
      if (fault !== "hang") daemon.write(chunk);
    });
    daemon.on("data", (chunk) => (fault === "cut" ? client.destroy() : client.write(chunk)));
    daemon.on("close", () => client.end());
    client.on("close", () => daemon.destroy());
    for (const socket of [client, daemon]) sockets.add(socket.on("error", () => {}));
  });
  const socket = path.join(path.dirname(target), `${randomUUID()}.sock`);
  await once(server.listen(socket), "listening");
  stage.after(() => {
    for (const open of sockets) open.destroy();
    server.close();
  });
  return socket;
}
