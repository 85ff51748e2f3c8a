import { task, type TaskContext } from "@baton/sdk";

import { exactInput, PASSES_ALL_DIGITS, resultReader, type ReadJson } from "./all-digits.ts";
import { containerInput, START_TIMEOUT_MS_MAX, TIMEOUT_MS_MAX } from "./container/input.ts";
import { permissionCheck, type ContainerOptions } from "./container/permissions.ts";
import { runContainer } from "./container/run-container.ts";
import { containerSpec } from "./container/spec.ts";
import { sweepOrphans } from "./container/sweep-orphans.ts";
import type { Runner } from "./container/runner.ts";
import { fatal } from "./faults.ts";
import { refuseLeftOut } from "./require-library.ts";

const LEASE_MS_DEFAULT = 60_000;
const REQUEST_TIMEOUT_MS_DEFAULT = 30_000;
/** The attempt's timeout is this much longer than the job's own timeouts, whose errors say more and so must come first. */
const OVERHEAD_MS = 10 * 60_000;
/** Enough time to send SIGTERM and SIGKILL and to remove the container, on a busy host. */
const CANCEL_GRACE_MS = 30_000;

/**
 * Runs a container of an allowed image. From this call on, it also removes the containers of dead workers.
 *
 * @throws Error when an option cannot be used
 */
export function containerTask(options: ContainerOptions) {
  const { installation = "default", leaseMs = LEASE_MS_DEFAULT } = options;
  const permitted = permissionCheck(options);
  const client = options.kubernetes === undefined ? "dockerode" : "@kubernetes/client-node";
  refuseLeftOut("The container task", client);
  let loaded: Runner | undefined;
  const runner = async (): Promise<Runner> => (loaded ??= await loadRunner(options));
  void sweepOrphans(runner, { installation, leaseMs, signal: options.signal });
  return task({
    name: "container",
    ...PASSES_ALL_DIGITS,
    // The program may have effects, and its exit code does not say whether another attempt can help.
    maxAttempts: 3,
    description: "Runs a container of an image that the worker allows.",
    attemptTimeoutMs: START_TIMEOUT_MS_MAX + TIMEOUT_MS_MAX + OVERHEAD_MS,
    cancelGraceMs: CANCEL_GRACE_MS,
    input: containerInput,
    async run(request, ctx: TaskContext) {
      ctx.signal.throwIfAborted();
      const input = exactInput(ctx, request.input, "input");
      const spec = containerSpec({ ...permitted(request), input }, ctx, { installation, leaseMs });
      const { bytes, durationMs } = await runContainer(await runner(), spec, ctx);
      const read = resultReader(ctx, "container");
      return { result: bytes === undefined ? null : parseResult(bytes, read), durationMs };
    },
  });
}

async function loadRunner(options: ContainerOptions): Promise<Runner> {
  const { kubernetes, socket, requestTimeoutMs = REQUEST_TIMEOUT_MS_DEFAULT } = options;
  if (kubernetes === undefined) {
    const { dockerRunner } = await import("./container/docker/docker-runner.ts");
    return dockerRunner(socket ?? "/var/run/docker.sock", requestTimeoutMs);
  }
  const { kubernetesRunner } = await import("./container/kubernetes/kubernetes-runner.ts");
  return kubernetesRunner(kubernetes, requestTimeoutMs);
}

/** The container has done its work, so these errors are not retried. */
function parseResult(bytes: Buffer, read: ReadJson): unknown {
  if (bytes.length === 0) {
    throw fatal("result_missing", "The container exited with 0, but wrote no result.");
  }
  try {
    return read(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
  } catch {
    // The parser's error is dropped. It quotes a piece of the result, and a piece of a secret would not be recognised and redacted.
    throw fatal(
      "result_unreadable",
      `The container exited with 0, but its result of ${bytes.length} bytes is not JSON in UTF-8.`,
    );
  }
}
