/** How a worker introduces itself, and which answers refuse it for good. */
import { hostname } from "node:os";

import { status as Rpc } from "@grpc/grpc-js";

import { SDK } from "../base/version.ts";
import { codeOf } from "../functions/function-task.ts";
import type { Hello } from "../gen/baton/v1/worker.ts";
import { toWireTaskDefinition } from "../jobs/job-spec.ts";
import { isServiceError } from "../transport/rpc-error.ts";
import type { Attempts } from "./attempts/attempts.ts";
import type { WorkerSettings } from "./options.ts";

export function helloOf(
  settings: WorkerSettings,
  attempts: Attempts,
  {
    workerId,
    connection,
    leaseMs,
    manifest,
    hasDeadline,
  }: Pick<Hello, "hasDeadline" | "manifest" | "workerId" | "connection" | "leaseMs">,
): Hello {
  return {
    workerId,
    name: settings.name,
    tasks: [...settings.tasks.values()].map(toWireTaskDefinition),
    queues: [...settings.queues],
    slots: settings.slots,
    prefetch: settings.prefetch,
    automaticPrefetch: settings.isPrefetchAutomatic ? { lost: [] } : undefined,
    labels: labelsOf(settings),
    codeVersions: codeVersionsOf(settings),
    host: hostname().slice(0, 128),
    pid: process.pid,
    sdk: SDK,
    leaseMs,
    held: attempts.held(),
    heldSecrets: attempts.heldSecrets(),
    connection,
    manifest,
    hasDeadline,
  };
}

/** Whether the server has refused the worker for a reason that connecting again would not change. */
export function isRefusal(error: unknown): boolean {
  return (
    isServiceError(error) &&
    (error.code === Rpc.INVALID_ARGUMENT ||
      error.code === Rpc.FAILED_PRECONDITION ||
      error.code === Rpc.UNIMPLEMENTED ||
      error.code === Rpc.UNAUTHENTICATED ||
      error.code === Rpc.PERMISSION_DENIED)
  );
}

/** The worker's labels, including its version, so that jobs can ask for a version. */
function labelsOf({ labels, version }: WorkerSettings): Record<string, string> {
  return version === "" ? { ...labels } : { version, ...labels };
}

function codeVersionsOf({ tasks, codeVersionOf }: WorkerSettings): Record<string, string> {
  if (codeVersionOf === undefined) return {};
  const functions = [...tasks.values()].flatMap((task) => codeOf(task) ?? []);
  return Object.fromEntries(functions.map(({ name, run }) => [name, codeVersionOf(run)]));
}
