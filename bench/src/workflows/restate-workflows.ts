/** Restate with its TypeScript SDK. It is no dependency, so the types here declare the little that is used of it. */
import { once } from "node:events";
import { createServer, type Http2ServerRequest, type Http2ServerResponse } from "node:http2";
import { createRequire } from "node:module";
import { resolve } from "node:path";

import { freePort } from "../free-port.ts";
import { postAdmin, unfinishedCount, type RestateTarget } from "./restate-server.ts";
import {
  runShape,
  type Durable,
  type Mark,
  type ShapedRun,
  type WorkflowEngine,
} from "./workflow-engine.ts";

interface Context {
  run(name: string, work: () => Promise<void>): PromiseLike<unknown>;
  sleep(durationMs: number): PromiseLike<unknown>;
}

interface Sdk {
  service(definition: {
    name: string;
    handlers: { run: (context: Context, input: ShapedRun) => Promise<void> };
  }): object;
  createEndpointHandler(options: {
    services: object[];
  }): (request: Http2ServerRequest, response: Http2ServerResponse) => void;
  RestatePromise: Pick<Durable, "all">;
}

interface Clients {
  connect(options: { url: string }): {
    serviceSendClient(service: object): {
      run(input: ShapedRun, options: object): Promise<unknown>;
    };
  };
  rpc: { sendOpts(options: { idempotencyKey: string | undefined }): object };
}

/** A service in this process, which Restate's server invokes over HTTP/2. */
export async function openRestate(
  [directory, ingressUrl, adminUrl]: RestateTarget,
  mark: Mark,
): Promise<WorkflowEngine> {
  // By default it logs lines for each invocation.
  process.env["RESTATE_LOGGING"] = "ERROR";
  const load: {
    (name: "@restatedev/restate-sdk"): Sdk;
    (name: "@restatedev/restate-sdk-clients"): Clients;
  } = createRequire(resolve(directory, "package.json"));
  const sdk = load("@restatedev/restate-sdk");
  const clients = load("@restatedev/restate-sdk-clients");
  const run = (context: Context, input: ShapedRun): Promise<void> => {
    const durable: Durable = {
      step: (name, work) => context.run(name, work),
      all: (steps) => sdk.RestatePromise.all(steps),
      sleep: (durationMs) => context.sleep(durationMs),
    };
    return runShape(input, durable, mark);
  };
  const service = sdk.service({ name: "bench", handlers: { run } });
  const port = await freePort();
  const endpoint = createServer(sdk.createEndpointHandler({ services: [service] }));
  await once(endpoint.listen(port, "127.0.0.1"), "listening");
  await postAdmin(`${adminUrl}/deployments`, { uri: `http://127.0.0.1:${port}` });
  const client = clients.connect({ url: ingressUrl }).serviceSendClient(service);
  return {
    start: async (shape, number, idempotencyKey) => {
      await client.run({ shape, run: number }, clients.rpc.sendOpts({ idempotencyKey }));
    },
    idle: async () => {
      while ((await unfinishedCount(adminUrl)) > 0);
    },
    close: () => Promise.resolve(void endpoint.close()),
  };
}
