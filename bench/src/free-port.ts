/** Not the function of the server: this folder also runs in baseline checkouts, which lack it. */
import { once } from "node:events";
import { createServer } from "node:net";

/** A port of loopback that nobody listens on. Nothing holds it until it is used; for a benchmark that is good enough. */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  server.close();
  await once(server, "close");
  return typeof address === "object" && address !== null ? address.port : 0;
}
