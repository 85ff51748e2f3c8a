/**
 * Completes a test cluster: Kubernetes' own controllers for Jobs and garbage collection, and a node whose scheduler and
 * kubelet the test plays. No container runs.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";

import {
  BatchV1Api,
  CoreV1Api,
  KubeConfig,
  type V1ContainerState,
  type V1Pod,
} from "@kubernetes/client-node";

import type { Kubernetes } from "../a-kubernetes.ts";
import { condaProgram } from "../conda-program.ts";
import type { Stage } from "../stage.ts";
import { until } from "../until.ts";

const NODE = "node";
const namespace = "default";

export interface TestNode {
  readonly core: CoreV1Api;
  readonly batch: BatchV1Api;
  podsOf(jobId: string): Promise<readonly V1Pod[]>;
  /** Waits for the pod of an attempt, and binds it to the node. */
  schedule(jobId: string, attempt?: number): Promise<TestPod>;
}

export interface TestPod {
  readonly manifest: V1Pod;
  /** Answers the requests for its log. @default an empty log */
  serveLog: (response: ServerResponse, query: URLSearchParams) => void;
  report(state: V1ContainerState, status?: object): Promise<void>;
  /** Reports the end of the container and of the pod. */
  exit(terminated: NonNullable<V1ContainerState["terminated"]>, status?: object): Promise<void>;
  /** Waits until the pod is being deleted. */
  terminating(): Promise<void>;
  /** Completes the deletion. */
  vanish(): Promise<void>;
}

export async function aNode(stage: Pick<Stage, "after">, cluster: Kubernetes): Promise<TestNode> {
  const controllers = spawn(
    condaProgram("kube-controller-manager"),
    [
      `--kubeconfig=${cluster.kubeconfig}`,
      "--controllers=job,garbagecollector,serviceaccount",
      "--leader-elect=false",
      "--secure-port=0",
    ],
    { stdio: "ignore" },
  );
  const exited = once(controllers, "exit");
  stage.after(() => (controllers.kill("SIGKILL") ? exited : undefined));

  const pods = new Map<string, TestPod>();
  const cert = readFileSync(cluster.certificateFile);
  const key = readFileSync(cluster.certificateFile.replace(/crt$/, "key"));
  const kubelet = createServer({ cert, key }, (request, response) => {
    // /containerLogs/namespace/pod/container
    const { pathname, searchParams } = new URL(request.url ?? "", cluster.origin);
    pods.get(pathname.split("/")[3] ?? "")?.serveLog(response, searchParams);
  });
  await once(kubelet.listen(0, "127.0.0.1"), "listening");
  stage.after(() => kubelet.close().closeAllConnections());

  const config = new KubeConfig();
  config.loadFromFile(cluster.kubeconfig);
  const core = config.makeApiClient(CoreV1Api);
  const address: AddressInfo | string | null = kubelet.address();
  const status = {
    addresses: [{ type: "InternalIP", address: "127.0.0.1" }],
    daemonEndpoints: { kubeletEndpoint: { Port: typeof address === "object" && address?.port } },
  };
  const node = { apiVersion: "v1", kind: "Node", metadata: { name: NODE }, status };
  cluster.kubectl(["create", "--filename=-"], JSON.stringify(node));

  const podsOf = async (jobId: string, more = "") => {
    const labelSelector = `baton.job-id=${jobId}${more}`;
    return (await core.listNamespacedPod({ namespace, labelSelector })).items;
  };
  const schedule = async (jobId: string, attempt = 1): Promise<TestPod> => {
    const manifest = await until("a pod", 120_000, async () =>
      (await podsOf(jobId, `,baton.attempt=${attempt}`)).at(0),
    );
    const name = manifest.metadata?.name ?? "";
    const body = { metadata: { name }, target: { name: NODE } };
    await core.createNamespacedPodBinding({ namespace, name, body });
    const pod = testPod(core, manifest);
    pods.set(name, pod);
    return pod;
  };
  return { core, batch: config.makeApiClient(BatchV1Api), podsOf, schedule };
}

function testPod(core: CoreV1Api, manifest: V1Pod): TestPod {
  const at = { namespace, name: manifest.metadata?.name ?? "" };
  const report: TestPod["report"] = async (state, status) => {
    const container = { name: "main", image: "a", imageID: "", ready: false, restartCount: 0 };
    const phase = state.waiting ? "Pending" : "Running";
    const value = { phase, containerStatuses: [{ ...container, state }], ...status };
    await core.patchNamespacedPodStatus({ ...at, body: [{ op: "add", path: "/status", value }] });
  };
  return {
    manifest,
    serveLog: (response) => response.end(),
    report,
    exit: (terminated, status) =>
      report(
        { terminated },
        { phase: terminated.exitCode === 0 ? "Succeeded" : "Failed", ...status },
      ),
    async terminating() {
      await until("the deletion of the pod", 120_000, async () => {
        return (await core.readNamespacedPod(at)).metadata?.deletionTimestamp;
      });
    },
    vanish: async () => void (await core.deleteNamespacedPod({ ...at, gracePeriodSeconds: 0 })),
  };
}
