/**
 * Containers as Kubernetes Jobs. A Job is created suspended, started by resuming it, and renewed in an annotation. Pods are
 * polled: a watch can go silent without an error.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { V1Pod } from "@kubernetes/client-node";

import { fatal } from "../../faults.ts";
import type { ContainerOutput } from "../container-output.ts";
import { createError, ignoring, lostError, resultTooLarge } from "../failures.ts";
import type { KubernetesOptions } from "../permissions.ts";
import type { Container, ContainerStatus, ListedContainer, Runner } from "../runner.ts";
import type { ContainerSpec, Labels } from "../spec.ts";
import { clusterOf, type Cluster } from "./cluster.ts";
import { jobManifest, NAME_LABEL, RENEWAL_ANNOTATION, secretManifest } from "./manifests.ts";
import { PodLog } from "./pod-log.ts";
import { hasEnded, podStatus, resultBytesMaxOf, stateOf } from "./pod-status.ts";

const POLL_MS_MIN = 250;
const REPLACED_BYTES =
  "The container exited with 0, but its result contains U+FFFD, which Kubernetes puts in place of bytes that are not UTF-8. " +
  "Write UTF-8, and that character itself as \\ufffd.";

export function kubernetesRunner(options: KubernetesOptions, requestTimeoutMs: number): Runner {
  const cluster = clusterOf(options, requestTimeoutMs);
  const { namespace, ask } = cluster;
  return {
    pollMsMin: POLL_MS_MIN,
    container: (spec, output) => new JobContainer(cluster, spec, output, options),
    async list(labels) {
      const jobs = await ask("list Jobs", ({ batch }) =>
        batch.listNamespacedJob({ namespace, labelSelector: selectorOf(labels) }),
      );
      const found = new Map<string, ListedContainer>();
      // A pod outlives a Job that was deleted in the background, as kubectl does it.
      for (const pod of await podsOf(cluster, labels)) {
        const { [NAME_LABEL]: id, ...rest } = pod.metadata?.labels ?? {};
        if (id !== undefined && !hasEnded(pod)) found.set(id, { id, labels: rest, renewal: "" });
      }
      for (const {
        metadata: { name: id = "", labels: own = {}, annotations } = {},
      } of jobs.items) {
        found.set(id, { id, labels: own, renewal: annotations?.[RENEWAL_ANNOTATION] ?? "" });
      }
      return [...found.values()];
    },
    remove: (id) => deleteJob(cluster, id),
  };
}

class JobContainer implements Container {
  readonly id: string;
  readonly outputEnded: Promise<void>;
  readonly #cluster: Cluster;
  readonly #spec: ContainerSpec;
  readonly #log: PodLog;
  readonly #options: KubernetesOptions;
  /** The Job's first pod, as last seen. */
  #pod: V1Pod | undefined;
  #failedPull: ContainerStatus | undefined;

  constructor(
    cluster: Cluster,
    spec: ContainerSpec,
    output: ContainerOutput,
    options: KubernetesOptions,
  ) {
    this.id = spec.name;
    this.#cluster = cluster;
    this.#spec = spec;
    this.#log = new PodLog(cluster, output);
    this.outputEnded = this.#log.ended;
    this.#options = options;
  }

  async create(): Promise<void> {
    const { namespace, ask } = this.#cluster;
    try {
      const manifest = jobManifest(this.#spec, this.#options);
      const job = await ask("create the Job", ({ batch }) =>
        batch.createNamespacedJob({ namespace, body: manifest }),
      );
      const body = secretManifest(this.#spec, job.metadata?.uid ?? "");
      await ask("create the Secret", ({ core }) =>
        core.createNamespacedSecret({ namespace, body }),
      );
    } catch (error) {
      throw createError(error);
    }
  }

  start(): Promise<void> {
    return this.#patch("start the Job", "/spec/suspend", false);
  }

  renew(count: number): Promise<void> {
    return this.#patch("renew the Job", `/metadata/annotations/${RENEWAL_ANNOTATION}`, `${count}`);
  }

  async status(): Promise<ContainerStatus> {
    const pods = await podsOf(this.#cluster, { [NAME_LABEL]: this.id });
    const known = this.#pod?.metadata?.uid;
    const pod = pods.find(({ metadata }) => known === undefined || metadata?.uid === known);
    if (pod === undefined) {
      if (known !== undefined || (await this.#isJobOver())) throw lostError("its pod was deleted");
      return { kind: "waiting", reason: "its Job has no pod; see the events of the namespace" };
    }
    this.#pod = pod;
    const status = podStatus(pod, this.#spec.image);
    const { running, waiting } = stateOf(pod);
    if (running) this.#log.follow(pod.metadata?.name ?? "");
    if (waiting?.reason === "ErrImagePull") this.#failedPull = status;
    // The message of a back-off may lack its cause.
    return waiting?.reason === "ImagePullBackOff" ? (this.#failedPull ?? status) : status;
  }

  drain(): Promise<void> {
    return this.#log.drain(this.#pod?.metadata?.name ?? "");
  }

  async readResultFile(): Promise<Buffer> {
    const bytes = Buffer.from(stateOf(this.#pod ?? {}).terminated?.message ?? "");
    const bytesMax = resultBytesMaxOf(this.#pod ?? {});
    if (bytes.length > bytesMax) throw resultTooLarge(bytesMax);
    // Kubernetes puts this character in place of bytes that are not UTF-8. A program that means the character can write it as a JSON escape.
    if (bytes.includes("\uFFFD")) throw fatal("result_unreadable", REPLACED_BYTES);
    return bytes;
  }

  async stop(): Promise<void> {
    await deleteJob(this.#cluster, this.id);
    await this.#cluster.ask("confirm the end of the pod", async ({ signal }) => {
      while (!(await podsOf(this.#cluster, { [NAME_LABEL]: this.id })).every(hasEnded)) {
        await sleep(POLL_MS_MIN, undefined, { signal });
      }
    });
  }

  close(): void {
    this.#log.close();
  }

  async #isJobOver(): Promise<boolean> {
    const { namespace, ask } = this.#cluster;
    const job = await ask("read the Job", ({ batch }) =>
      batch.readNamespacedJob({ namespace, name: this.id }),
    ).catch(ignoring(404));
    if (job === undefined || job.metadata?.deletionTimestamp) return true;
    return (job.status?.failed ?? 0) > 0;
  }

  async #patch(what: string, path: string, value: unknown): Promise<void> {
    const { namespace, ask } = this.#cluster;
    const body = [{ op: "add", path, value }];
    await ask(what, ({ batch }) => batch.patchNamespacedJob({ namespace, name: this.id, body }));
  }
}

/** In the foreground: the Job stays listed until its pod is gone. */
async function deleteJob({ namespace, ask }: Cluster, name: string): Promise<void> {
  await ask("delete the Job", ({ batch }) =>
    batch.deleteNamespacedJob({ namespace, name, propagationPolicy: "Foreground" }),
  ).catch(ignoring(404));
}

async function podsOf({ namespace, ask }: Cluster, labels: Labels): Promise<readonly V1Pod[]> {
  const pods = await ask("list pods", ({ core }) =>
    core.listNamespacedPod({ namespace, labelSelector: selectorOf(labels) }),
  );
  return pods.items;
}

function selectorOf(labels: Labels): string {
  return Object.entries(labels)
    .map((pair) => pair.join("="))
    .join(",");
}
