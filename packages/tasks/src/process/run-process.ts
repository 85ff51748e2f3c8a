/**
 * Runs one command. Guarantees that nothing of it is left when this returns or throws: the command and what it has
 * started share a process group of their own, which gets SIGTERM, then SIGKILL. (A descendant that makes itself a group
 * of its own has left; only a container could hold it.) The exception is `keepsBackground`.
 */
import { spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

import { AS_TREE, signalTree } from "@baton/sdk/internal";

import { fatal } from "../faults.ts";
import { untilAborted } from "../until-aborted.ts";

export interface ProcessRequest {
  readonly command: string;
  readonly args: readonly string[];
  readonly stdin: string;
  readonly env: Readonly<Record<string, string>>;
  /** Absent: an empty folder, removed afterwards. */
  readonly cwd: string | undefined;
  /** Of stdout and of stderr. */
  readonly outputBytesMax: number;
  readonly timeoutMs: number;
  /** From SIGTERM to SIGKILL. */
  readonly killAfterMs: number;
  /** If the command ends by itself, the processes that it has started keep running. */
  readonly keepsBackground: boolean;
  readonly signal: AbortSignal;
  readonly onOutput: () => void;
}

export interface ProcessOutcome {
  /** Null when a signal ended it. */
  readonly exitCode: number | null;
  /** The name of that signal, or null. */
  readonly endedBy: string | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly stdoutIsTruncated: boolean;
  readonly stderrIsTruncated: boolean;
  readonly durationMs: number;
}

/** A descendant may hold the output open after the command has ended; it is not waited for longer than this. */
const OUTPUT_GRACE_MS = 500;
/** A process that is stuck in a system call can survive SIGKILL. The job waits no longer than this for its exit. */
const KILL_GRACE_MS = 2_000;
const GROUP_POLL_MS = 20;
const SPAWN_FAULTS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such command on this worker",
  EACCES: "the worker may not execute it",
  E2BIG: "its arguments and environment are too long",
  ENOEXEC: "it is not a valid executable for this machine",
};

/**
 * @throws Fatal when the command cannot be started
 * @throws Error when it takes too long
 * @throws the signal's reason when it aborts
 */
export async function runProcess(request: ProcessRequest): Promise<ProcessOutcome> {
  request.signal.throwIfAborted();
  if (request.cwd !== undefined) return runIn(request.cwd, request);
  const cwd = await mkdtemp(join(tmpdir(), "baton-shell-"));
  try {
    return await runIn(cwd, request);
  } finally {
    // The command may have left a read-only folder. Failing for that would run a command again that has done its work.
    await rm(cwd, { recursive: true, force: true }).catch(() => {});
  }
}

async function runIn(cwd: string, request: ProcessRequest): Promise<ProcessOutcome> {
  const startedAtMs = performance.now();
  const child = spawn(request.command, request.args, {
    cwd,
    env: request.env,
    stdio: ["pipe", "pipe", "pipe"],
    ...AS_TREE,
  });
  await once(child, "spawn").catch(refuseToStart(request.command));
  using _ = killWithWorker(child);
  const stdout = collect(child.stdout, request);
  const stderr = collect(child.stderr, request);
  // A command that ends without reading its input breaks the pipe.
  child.stdin.on("error", () => {}).end(request.stdin);
  const deadline = AbortSignal.timeout(request.timeoutMs);
  const stop = AbortSignal.any([request.signal, deadline]);
  const hasEndedByItself = await untilEnded(child, stop, request);
  request.signal.throwIfAborted();
  if (!hasEndedByItself) {
    throw new Error(`"${request.command}" took longer than ${request.timeoutMs} ms and was ended.`);
  }
  return {
    exitCode: child.exitCode,
    endedBy: child.signalCode,
    stdout: stdout.text(),
    stderr: stderr.text(),
    stdoutIsTruncated: stdout.isTruncated(),
    stderrIsTruncated: stderr.isTruncated(),
    durationMs: Math.round(performance.now() - startedAtMs),
  };
}

/** Waits for the end of the command, or brings it about when `stop` aborts. Then nothing of its group is left, unless it is kept. */
async function untilEnded(
  child: ChildProcessWithoutNullStreams,
  stop: AbortSignal,
  { killAfterMs, keepsBackground }: ProcessRequest,
): Promise<boolean> {
  const exited = once(child, "exit");
  const closed = once(child, "close");
  const hasEndedByItself = await untilAborted(exited, stop).then(
    () => true,
    () => false,
  );
  if (!hasEndedByItself) {
    signalTree(child, "SIGTERM");
    await untilGroupEnded(child, killAfterMs);
  }
  const isKept = hasEndedByItself && keepsBackground;
  if (!isKept) signalTree(child, "SIGKILL");
  await within(KILL_GRACE_MS, exited);
  await within(OUTPUT_GRACE_MS, closed);
  for (const output of [child.stdout, child.stderr]) {
    // A kept process would die of SIGPIPE at its next write, so its output is read and dropped.
    if (isKept && output instanceof Socket) output.removeAllListeners("data").resume().unref();
    else output.destroy();
  }
  return hasEndedByItself;
}

/** A shell dies of SIGTERM at once, while the program that it has started may still be cleaning up. So the whole group gets the time. */
async function untilGroupEnded({ pid }: ChildProcess, limitMs: number): Promise<void> {
  if (pid === undefined) return;
  const untilMs = performance.now() + limitMs;
  try {
    while (performance.now() < untilMs && process.kill(-pid, 0)) await sleep(GROUP_POLL_MS);
  } catch {
    // No process of the group is left.
  }
}

/**
 * Kills the command's group if the worker dies, until the result is disposed of. Otherwise the command would run on without a timeout,
 * beside its retry. The watchdog is a shell that reads from a pipe, which the system closes at the worker's death.
 */
function killWithWorker({ pid }: ChildProcess): Disposable | undefined {
  if (!AS_TREE.detached) return undefined;
  const script = 'read -r line || kill -s KILL -- "-$0"';
  const watchdog = spawn("/bin/sh", ["-c", script, String(pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    env: {},
    ...AS_TREE,
  });
  // An image without a shell can still run commands.
  watchdog.on("error", () => {}).stdin?.on("error", () => {});
  return { [Symbol.dispose]: () => void watchdog.stdin?.end("\n") };
}

async function within(limitMs: number, event: Promise<unknown>): Promise<void> {
  const timer = new AbortController();
  const limit = sleep(limitMs, undefined, { signal: timer.signal }).catch(() => {});
  await Promise.race([event, limit]);
  timer.abort();
}

/** Reads a stream to its end, so that the command never blocks, and keeps its start. */
function collect(stream: Readable, { outputBytesMax, onOutput }: ProcessRequest) {
  const chunks: Buffer[] = [];
  let bytes = 0;
  stream.on("data", (chunk: Buffer) => {
    const room = outputBytesMax - bytes;
    if (room > 0) chunks.push(chunk.subarray(0, room));
    bytes += chunk.length;
    onOutput();
  });
  stream.on("error", () => {});
  return {
    text: () => Buffer.concat(chunks).toString("utf8"),
    isTruncated: () => bytes > outputBytesMax,
  };
}

function refuseToStart(command: string): (error: unknown) => never {
  return (error) => {
    const code = error instanceof Error && "code" in error ? String(error.code) : "";
    const fault = SPAWN_FAULTS[code];
    // Other errors, such as too many processes or open files, are transient and are retried.
    if (fault === undefined) throw error;
    throw fatal("command_unusable", `${JSON.stringify(command)} cannot be started: ${fault}.`, {
      cause: error,
    });
  };
}
