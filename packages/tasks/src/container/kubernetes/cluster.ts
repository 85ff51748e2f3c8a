import http, { type IncomingMessage } from "node:http";
import https from "node:https";

import {
  ApiException,
  BatchV1Api,
  CoreV1Api,
  createConfiguration,
  KubeConfig,
  ServerConfiguration,
} from "@kubernetes/client-node";
import { z } from "zod";

import { messageOf, RunnerError, withTimeout } from "../failures.ts";
import type { KubernetesOptions } from "../permissions.ts";

/** One namespace of a cluster. Requests have the timeout, and fail with `RunnerError`. */
export interface Cluster {
  readonly namespace: string;
  /** @param what completes "Cannot …" */
  readonly ask: <Answer>(what: string, send: (apis: Apis) => Promise<Answer>) => Promise<Answer>;
  /** Opens the log of a pod. The library's `Log` can neither time out nor report a broken stream. */
  readonly openLog: (pod: string, query: URLSearchParams) => Promise<IncomingMessage>;
}

interface Apis {
  readonly batch: BatchV1Api;
  readonly core: CoreV1Api;
  readonly signal: AbortSignal;
}

const statusBody = z.object({ message: z.string() });

/** @throws RunnerError if there are no credentials */
export function clusterOf(options: KubernetesOptions, timeoutMs: number): Cluster {
  const config = loadConfig(options.kubeconfig);
  const server = config.getCurrentCluster()?.server.replace(/\/$/, "");
  if (server === undefined) throw new RunnerError("The kubeconfig has no current cluster.");
  const context = config.getContextObject(config.getCurrentContext());
  const namespace = options.namespace ?? context?.namespace ?? "default";

  const apis = (signal: AbortSignal): Apis => {
    const configuration = createConfiguration({
      baseServer: new ServerConfiguration(server, {}),
      authMethods: { default: config },
      promiseMiddleware: [
        {
          pre: async (request) => {
            request.setSignal(signal);
            return request;
          },
          post: async (response) => response,
        },
      ],
    });
    return { batch: new BatchV1Api(configuration), core: new CoreV1Api(configuration), signal };
  };
  const ask: Cluster["ask"] = (what, send) =>
    withTimeout(timeoutMs, (signal) => send(apis(signal))).catch((error: unknown) => {
      const status = error instanceof ApiException ? error.code : undefined;
      throw new RunnerError(`Cannot ${what} in Kubernetes: ${reasonOf(error)}`, status);
    });
  const openLog: Cluster["openLog"] = (pod, query) =>
    ask("read the log", async ({ signal }) => {
      const url = `${server}/api/v1/namespaces/${namespace}/pods/${pod}/log?${query.toString()}`;
      const request: https.RequestOptions = { signal };
      await config.applyToHTTPSOptions(request);
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        (url.startsWith("https:") ? https : http).get(url, request, resolve).on("error", reject);
      });
      if (response.statusCode === 200) return response;
      response.destroy();
      throw new Error(`status ${response.statusCode}`);
    });
  return { namespace, ask, openLog };
}

/** Never `~/.kube/config` unasked: its current context may be any cluster. */
function loadConfig(file: string | undefined): KubeConfig {
  const config = new KubeConfig();
  if (file === undefined && process.env["KUBERNETES_SERVICE_HOST"] === undefined) {
    throw new RunnerError("The worker is not in a pod. Set BATON_TASKS_CONTAINER_KUBECONFIG.");
  }
  try {
    if (file === undefined) config.loadFromCluster();
    else config.loadFromFile(file);
  } catch (error) {
    // Only the first line is shown: the others quote the file, which holds credentials.
    throw new RunnerError(`Cannot read the kubeconfig: ${messageOf(error).split("\n")[0]}`);
  }
  return config;
}

function reasonOf(error: unknown): string {
  if (!(error instanceof ApiException)) {
    // The message of fetch says only that it failed.
    return messageOf((error instanceof Error ? error.cause : undefined) ?? error);
  }
  try {
    const body: unknown = error.body;
    return statusBody.parse(typeof body === "string" ? JSON.parse(body) : body).message;
  } catch {
    return `status ${error.code}`;
  }
}
