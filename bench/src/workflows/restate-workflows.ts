/** Restate with its TypeScript SDK. It is no dependency, so the types here declare the little that is used of it. */
import { once } from "node:events";
import { Agent, request as httpRequest } from "node:http";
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
  type Start,
  type WorkflowEngine,
} from "./workflow-engine.ts";

interface Context {
  run(name: string, work: () => Promise<void>): PromiseLike<unknown>;
  serviceClient(service: { name: string }): { noop(run: number): PromiseLike<unknown> };
  sleep(durationMs: number): PromiseLike<unknown>;
}

interface ObjectContext {
  get(name: string): Promise<number | null>;
  set(name: string, value: number): void;
}

interface Sdk {
  object(definition: {
    name: string;
    handlers: { add: (context: ObjectContext, amount: number) => Promise<number> };
  }): object;
  service(definition: {
    name: string;
    handlers: {
      run: (context: Context, input: ShapedRun) => Promise<void>;
      noop: (context: Context, run: number) => Promise<void>;
    };
  }): object;
  createEndpointHandler(options: {
    services: object[];
  }): (request: Http2ServerRequest, response: Http2ServerResponse) => void;
  RestatePromise: Pick<Durable, "all">;
}

const SERVICE = "bench";

/** Starts runs over a pool of HTTP connections. Restate's own client uses `fetch`, which is slower. */
export function restateStarter(ingressUrl: string): Start {
  const agent = new Agent({ keepAlive: true });
  const { hostname, port } = new URL(ingressUrl);
  const options = { agent, hostname, port, method: "POST", path: `/${SERVICE}/run/send` };
  return (shape, run, key) =>
    new Promise((done, fail) => {
      const headers = {
        "content-type": "application/json",
        ...(key !== undefined && { "idempotency-key": key }),
      };
      const call = httpRequest({ ...options, headers }, (response) => {
        const { statusCode = 0 } = response;
        if (statusCode >= 300) fail(new Error(`Restate answered a start with ${statusCode}`));
        response.resume().once("end", done);
      });
      call.once("error", fail).end(JSON.stringify({ shape, run }));
    });
}

/** A service in this process, which Restate's server invokes over HTTP/2. */
export async function openRestate(
  [directory, , adminUrl]: RestateTarget,
  mark: Mark,
): Promise<WorkflowEngine> {
  const sdk = loadRestate(directory);
  const run = (context: Context, input: ShapedRun): Promise<void> => {
    const durable: Durable = {
      step: (name, work) => context.run(name, work),
      call: (_name, number) => context.serviceClient({ name: SERVICE }).noop(number),
      all: (steps) => sdk.RestatePromise.all(steps),
      sleep: (durationMs) => context.sleep(durationMs),
    };
    return runShape(input, durable, mark);
  };
  const noop = (_context: Context, number: number) => Promise.resolve(mark(number));
  const service = sdk.service({ name: SERVICE, handlers: { run, noop } });
  const endpoint = await deployService(sdk, service, adminUrl);
  return {
    isIdle: async () => (await unfinishedCount(adminUrl)) === 0,
    close: () => Promise.resolve(void endpoint.close()),
  };
}

/** The SDK that is installed in a directory. */
export function loadRestate(directory: string): Sdk {
  // By default it logs lines for each invocation.
  process.env["RESTATE_LOGGING"] = "ERROR";
  const load: (name: "@restatedev/restate-sdk") => Sdk = createRequire(
    resolve(directory, "package.json"),
  );
  return load("@restatedev/restate-sdk");
}

/** Serves a service or a virtual object on loopback, and registers it. @returns its HTTP/2 server */
export async function deployService(sdk: Sdk, service: object, adminUrl: string) {
  const port = await freePort();
  const endpoint = createServer(sdk.createEndpointHandler({ services: [service] }));
  await once(endpoint.listen(port, "127.0.0.1"), "listening");
  await postAdmin(`${adminUrl}/deployments`, { uri: `http://127.0.0.1:${port}` });
  return endpoint;
}
