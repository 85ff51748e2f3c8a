import { Fatal } from "@baton/sdk";
import type { V1ContainerState, V1Pod } from "@kubernetes/client-node";

import { lostError, notPulledError, pullError, startError } from "../failures.ts";
import type { ContainerStatus } from "../runner.ts";
import { CONTAINER_NAME } from "./manifests.ts";

/** @throws the job's error if the container cannot start or was lost */
export function podStatus(pod: V1Pod, image: string): ContainerStatus {
  const { phase, reason, message, conditions = [], containerStatuses = [] } = pod.status ?? {};
  const { waiting, running, terminated } = stateOf(pod);
  // A disrupted pod is lost whatever its exit code: a program that handles SIGTERM may exit with 0 in the middle of its work.
  const disruption = conditions.find((c) => c.type === "DisruptionTarget" && c.status === "True");
  if (disruption) throw lostError(said(disruption));
  if (pod.metadata?.deletionTimestamp) throw lostError("its pod was deleted");
  if (phase === "Failed" && (reason || !terminated)) throw lostError(said({ reason, message }));

  if (terminated) {
    // Kubernetes reports an eviction only when the pod has ended, so the exit is not trusted before that. A pod with a running sidecar may
    // never end, and is not waited for.
    const hasSidecar = containerStatuses.some(({ state }) => state?.running);
    if (!hasEnded(pod) && !hasSidecar) return { kind: "running" };
    const { exitCode, reason: cause = "" } = terminated;
    if (cause === "ContainerStatusUnknown") throw lostError(said(terminated));
    if (["StartError", "ContainerCannotRun"].includes(cause)) throw startError(said(terminated));
    return { kind: "exited", exitCode, isOutOfMemory: cause === "OOMKilled" };
  }
  if (running) return { kind: "running" };
  if (waiting?.reason === "ErrImageNeverPull") throw notPulledError(image);
  if (waiting?.reason === "ErrImagePull" || waiting?.reason === "ImagePullBackOff") {
    const error = pullError(image, said(waiting));
    if (error instanceof Fatal) throw error;
    // The kubelet retries, and also throttles pulls in this way.
    return { kind: "waiting", reason: said(waiting), pullError: error };
  }
  const unscheduled = conditions.find((c) => c.type === "PodScheduled" && c.status === "False");
  return { kind: "waiting", reason: said(waiting ?? unscheduled ?? { reason: phase }) };
}

/** The kubelet cuts a termination message without a sign: to 4 KiB, and to an equal share of 12 KiB for each container. */
export function resultBytesMaxOf({ spec }: V1Pod): number {
  const all = [spec?.containers, spec?.initContainers, spec?.ephemeralContainers];
  return Math.min(4_096, Math.floor(12_288 / all.flatMap((some) => some ?? []).length)) - 1;
}

export function stateOf(pod: V1Pod): V1ContainerState {
  return pod.status?.containerStatuses?.find(({ name }) => name === CONTAINER_NAME)?.state ?? {};
}

export function hasEnded(pod: V1Pod): boolean {
  return pod.status?.phase === "Succeeded" || pod.status?.phase === "Failed";
}

function said(what: Readonly<Partial<Record<"reason" | "message", string | undefined>>>): string {
  return [what.reason, what.message].filter(Boolean).join(": ") || "no reason given";
}
