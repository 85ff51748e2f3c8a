/**
 * The life of an attempt's container. Two attempts of a job never run side by side on one daemon or in one Kubernetes
 * namespace: each creates its container, then lists those of the job, and only then starts. So of two attempts at least one
 * sees the other. The later one removes the earlier one's container; the earlier one gives up.
 *
 * Neither create nor start is ever repeated, so a lost answer cannot run anything twice.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { LeaseLost, WorkerStopped, type TaskContext } from "@baton/sdk";
import { backoffMs } from "@baton/sdk/internal";

import { fatal } from "../faults.ts";
import { untilAborted } from "../until-aborted.ts";
import { ContainerOutput } from "./container-output.ts";
import { ContainerFailure, lostError, messageOf, RunnerError } from "./failures.ts";
import type { Container, ContainerStatus, Runner } from "./runner.ts";
import { LABEL, type ContainerSpec } from "./spec.ts";
import { RENEWALS_PER_LEASE } from "./sweep-orphans.ts";

const POLL_MS_MAX = 2_000;

type Exit = Extract<ContainerStatus, { kind: "exited" }>;

interface Run {
  readonly runner: Runner;
  readonly container: Container;
  readonly spec: ContainerSpec;
  readonly ctx: TaskContext;
  readonly startDeadline: AbortSignal;
}

/** Runs a container to its end and removes it. @returns the result, if one is expected */
export async function runContainer(
  runner: Runner,
  spec: ContainerSpec,
  ctx: TaskContext,
): Promise<{ readonly bytes: Buffer | undefined; readonly durationMs: number }> {
  const startedAtMs = performance.now();
  const output = new ContainerOutput(ctx, { keepsStdout: spec.resultFrom === "stdout" });
  const container = runner.container(spec, output);
  const startDeadline = AbortSignal.timeout(spec.startTimeoutMs);
  const run: Run = { runner, container, spec, ctx, startDeadline };
  const finished = new AbortController();
  const warn = (what: string) => (error: unknown) => output.warn(`${what}: ${messageOf(error)}`);
  let mayRun = false;
  try {
    await prepare(run, finished.signal);
    mayRun = true;
    await container.start().catch((error: unknown) => {
      if (!(error instanceof RunnerError) || error.status !== undefined) throw error;
      // The request got no answer, so the container may have started. `waitForExit` finds that out from its status.
      output.warn(error.message);
    });
    const exit = await waitForExit(run);
    mayRun = false;
    await container.drain().catch(warn("The end of the output may be missing"));
    output.flush();
    refuseFailure(spec, exit, output.tail());
    const bytes = await readResult(run, output);
    return { bytes, durationMs: Math.round(performance.now() - startedAtMs) };
  } finally {
    // After these two, the container is killed without a grace period: another attempt may be running, or the process is about to exit.
    const isUrgent =
      ctx.signal.reason instanceof LeaseLost || ctx.signal.reason instanceof WorkerStopped;
    if (mayRun && !isUrgent) await container.stop().catch(warn("The container did not stop"));
    finished.abort();
    // This must not fail a job whose work is done. The container's lease runs out, and a sweep removes it.
    await runner.remove(container.id).catch(warn("The container is left for a later cleanup"));
    container.close();
    output.flush();
  }
}

/** Creates the container, and waits until no earlier attempt has one. */
async function prepare(run: Run, finished: AbortSignal): Promise<void> {
  const { runner, container, spec, ctx, startDeadline } = run;
  const signal = AbortSignal.any([ctx.signal, startDeadline]);
  let obstacle = "its image is still being pulled";
  try {
    await container.create(signal);
    void keepRenewing(run, finished);
    obstacle = "the container of an earlier attempt has not stopped";
    for (let polls = 0; ; polls += 1) {
      const all = await runner.list(spec.jobLabels);
      signal.throwIfAborted();
      if (all.some(({ labels }) => Number(labels[LABEL.attempt]) > ctx.fence.attempt)) {
        throw lostError("a later attempt of the job has begun");
      }
      const earlier = all.filter(({ labels }) => Number(labels[LABEL.attempt]) < ctx.fence.attempt);
      if (earlier.length === 0) return;
      for (const { id } of earlier) await runner.remove(id);
      await pause(backoffMs(polls, runner.pollMsMin, POLL_MS_MAX), signal);
    }
  } catch (error) {
    ctx.signal.throwIfAborted();
    throw error === startDeadline.reason ? notStarted(spec, obstacle) : error;
  }
}

async function keepRenewing({ container, spec, ctx }: Run, finished: AbortSignal): Promise<void> {
  for (let count = 1; ; count += 1) {
    await pause(spec.leaseMs / RENEWALS_PER_LEASE, finished);
    if (finished.aborted) return;
    await container.renew(count).catch((error: unknown) => {
      if (!finished.aborted) ctx.log.warn(messageOf(error));
    });
  }
}

/** Looks at the container before the signal: work that is done counts, even if the job was cancelled meanwhile. */
async function waitForExit(run: Run): Promise<Exit> {
  const { runner, container, spec, ctx, startDeadline } = run;
  const outputEnded = new AbortController();
  void container.outputEnded.then(() => outputEnded.abort());
  let hint = [outputEnded.signal];
  let deadline: AbortSignal | undefined;
  let hasWarned = false;
  for (let polls = 0; ; polls += 1) {
    const status = await throughOutage(run, ctx.signal, () => container.status());
    if (status.kind === "exited") return status;
    ctx.signal.throwIfAborted();
    if (status.kind === "running") deadline ??= AbortSignal.timeout(spec.timeoutMs);
    else if (deadline === undefined && startDeadline.aborted) {
      throw status.pullError ?? notStarted(spec, status.reason);
    } else if (status.pullError !== undefined && !hasWarned) {
      hasWarned = true;
      ctx.log.warn(status.pullError.message);
    }
    if (deadline?.aborted === true) {
      const message = `The container ran for more than ${spec.timeoutMs} ms.`;
      throw new ContainerFailure("container_timed_out", message);
    }
    const pollMs = backoffMs(polls, runner.pollMsMin, POLL_MS_MAX);
    await pause(pollMs, AbortSignal.any([ctx.signal, deadline ?? startDeadline, ...hint]));
    // The end of the output suggests an exit. It cuts one pause short, and the backoff starts again from its shortest pause.
    if (hint.length > 0 && outputEnded.signal.aborted) [hint, polls] = [[], -1];
  }
}

function refuseFailure(spec: ContainerSpec, exit: Exit, tail: string): void {
  const end = `exited with ${exit.exitCode}${tail === "" ? "." : `: ${tail}`}`;
  // Also with exit code 0: a shell goes on after one process of a pipeline was killed.
  if (exit.isOutOfMemory) {
    const limit = spec.memoryMegabytes === undefined ? "" : ` (limit ${spec.memoryMegabytes} MiB)`;
    const message = `The container ran out of memory${limit} and ${end}`;
    throw new ContainerFailure("container_out_of_memory", message);
  }
  if (exit.exitCode === 0) return;
  const hint = exit.hint === undefined ? "" : `\n${exit.hint}`;
  throw new ContainerFailure("container_exited", `The container ${end}${hint}`);
}

async function readResult(run: Run, output: ContainerOutput): Promise<Buffer | undefined> {
  switch (run.spec.resultFrom) {
    case "none":
      return undefined;
    case "stdout": {
      const bytes = output.stdout();
      // A broken stream looks like its end, and only a number is still JSON when it is cut.
      if (!/\d/.test(bytes.subarray(-1).toString())) return bytes;
      throw fatal("result_unreadable", "A result on stdout that ends in a digit needs a newline.");
    }
    case "file":
      try {
        return await throughOutage(run, run.ctx.signal, () => run.container.readResultFile());
      } catch (error) {
        if (!(error instanceof RunnerError)) throw error;
        // A retry would repeat work that is known to be done.
        throw fatal("result_unreadable", `The container exited with 0. ${error.message}`);
      }
  }
}

/** Repeats a read for as long as a lease lasts: a restart of the daemon or the API server need not end containers. */
async function throughOutage<Answer>(
  { spec }: Run,
  signal: AbortSignal,
  read: () => Promise<Answer>,
): Promise<Answer> {
  const giveUpAtMs = performance.now() + spec.leaseMs;
  for (;;) {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof RunnerError) || performance.now() > giveUpAtMs) throw error;
      await untilAborted(pause(POLL_MS_MAX / 2, signal), signal);
    }
  }
}

function notStarted({ startTimeoutMs }: ContainerSpec, reason: string): Error {
  const message = `The container did not start within ${startTimeoutMs} ms: ${reason}`;
  return new ContainerFailure("container_not_started", message);
}

/** Ends early, and without an error, when the signal aborts. */
async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch(() => {});
}
