/** What clients without Node meet: only web globals, and a network that loses responses. */
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { runInNewContext } from "node:vm";

import { build } from "esbuild";

/** Bundles an entry point of the SDK, and loads it in a new context. An import of Node, or of any package but the parser of events, fails. */
export async function loadWithoutNode<Module>(entry: "fetch" | "browser"): Promise<Module> {
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, `../../../sdk/src/${entry}.ts`)],
    bundle: true,
    packages: "external",
    alias: {
      "eventsource-parser": join(
        import.meta.dirname,
        "../../../../node_modules/eventsource-parser/dist/index.js",
      ),
    },
    platform: "neutral",
    format: "iife",
    globalName: "entry",
    write: false,
  });
  return runInNewContext(`${outputFiles[0]?.text}; entry`, {
    ...{ fetch, AbortController, TextDecoder, TextEncoder, URLSearchParams, crypto, atob, btoa },
    ...{ setTimeout, clearTimeout, console },
    // The tests make such values outside of the context.
    ...{ Date, Uint8Array, Promise },
  }) as Module;
}

/** What happens to a response after the server has begun to send it. */
export const FAULTS = ["close", "cut", "bad_gateway"] as const;
type Fault = (typeof FAULTS)[number] | "silence";

/** @returns its URL, and the faults of the next responses */
export async function anHttpProxy(cleanup: { after(work: () => unknown): void }, port: number) {
  const faults: Fault[] = [];
  const server = createServer((incoming, outgoing) => {
    const { method, url: path, headers } = incoming;
    const fault = faults.shift();
    const target = { host: "127.0.0.1", port, method, path, headers, agent: false };
    const upstream = request(target, (response) => {
      const { statusCode = 500 } = response.on("error", () => outgoing.destroy());
      if (fault === undefined) response.pipe(outgoing.writeHead(statusCode, response.headers));
      else if (fault === "bad_gateway") outgoing.writeHead(502).end("Bad Gateway");
      else if (fault === "cut" && statusCode !== 204) {
        outgoing.writeHead(statusCode, response.headers);
        response.once("data", (bytes: Buffer) =>
          outgoing.write(bytes.subarray(0, bytes.length >> 1), () => outgoing.destroy()),
        );
      } else if (fault !== "silence") outgoing.destroy();
    });
    outgoing.on("close", () => upstream.destroy());
    incoming.pipe(upstream.on("error", () => outgoing.destroy()));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  cleanup.after(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, faults };
}
