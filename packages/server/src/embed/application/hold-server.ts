/** Starts or finds this host's embedded server, and restarts it while the application holds it. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

import { BatonError, type WorkerLogger } from "@baton/sdk";
import { connectPrivately, resolverOptions, setOutboxProof } from "@baton/sdk/internal";

import { reasonOf } from "../../base/error-reason.ts";
import { outputTo, relayOutput } from "../../base/host/detached-output.ts";
import { supportedNode } from "../../base/node/node-version.ts";
import {
  PASSWORD_QUESTION,
  type EmbedRequest,
  type Located,
  type Ready,
  type Refusal,
} from "../protocol.ts";
import { answerPasswords } from "./answer-passwords.ts";

/** A server that is just stopping closes the connection without an answer. */
const START_TRIES = 5;
const RESTART_MS_MIN = 50;
const RESTART_MS_MAX = 5_000;
/** A server that ran for this long is restarted without backoff. */
const STABLE_MS = 10_000;
/** Above the server's own limit for its shutdown. */
const RELEASE_MS_MAX = 75_000;
/** How long a new process may take to print the server's directory. */
const LAUNCH_MS_MAX = 60_000;
/** Longer than a server waits for another server's migration. */
const START_MINUTES_MAX = 15;
/** The server inherits only these from NODE_OPTIONS. Debuggers, loaders and preloaded modules are meant for the application. */
const INHERITED_NODE_OPTIONS = /--(?:use-\w+-ca|dns-result-order=\w+)/g;

export interface Hold extends Ready {
  /** Resolves when the server has stopped, or at once if other processes hold it. */
  release(): Promise<void>;
}

interface Attached {
  readonly ready: Ready;
  readonly directory: string;
  readonly socket: Socket;
}

type Launch<Found = Omit<Attached, "ready">> = (
  directory: string | undefined,
) => Promise<Found | undefined>;

/** @param program path of the `baton` command @throws BatonError the reason why the server does not start */
export async function holdServer(
  program: string,
  {
    databasePassword,
    ...request
  }: EmbedRequest & { readonly databasePassword?: (() => unknown) | undefined },
  logger: WorkerLogger,
): Promise<Hold> {
  if (databasePassword !== undefined && typeof databasePassword !== "function")
    throw new BatonError(
      "invalid_argument",
      "option databasePassword must be a function that returns the password",
      { option: "databasePassword" },
    );
  const locate = launcherOf(program, { ...request, asksPassword: databasePassword && true });
  const launch: Launch = async (directory) => {
    const located = await locate(directory);
    if (located === undefined) return undefined;
    const socket = connectPrivately(located.hold);
    if (databasePassword !== undefined) answerPasswords(socket, databasePassword, logger);
    return { ...located, socket };
  };
  const released = new AbortController();
  const { signal } = released;
  let attached = await attach(launch, undefined, signal);
  const supervise = async (): Promise<void> => {
    let failure: string | undefined;
    for (let delayMs = 0; !signal.aborted;) {
      const sinceMs = performance.now();
      await closed(attached.socket.unref());
      if (performance.now() - sinceMs > STABLE_MS) delayMs = 0;
      try {
        await sleep(delayMs, undefined, { signal, ref: false });
        delayMs = Math.min(RESTART_MS_MAX, 2 * delayMs + RESTART_MS_MIN);
        if (failure === undefined) logger.warn("the embedded server has ended; restarting it");
        attached = await attach(launch, attached.directory, signal);
        failure = undefined;
      } catch (error) {
        if (!signal.aborted && failure !== reasonOf(error))
          logger.error("the embedded server did not start; retrying", { error: reasonOf(error) });
        failure = reasonOf(error);
      }
    }
  };
  const supervision = supervise();
  return {
    ...attached.ready,
    release: async () => {
      released.abort();
      await supervision;
    },
  };
}

/** @param released tells the server that this holder leaves */
async function attach(
  launch: Launch,
  directory: string | undefined,
  released: AbortSignal,
): Promise<Attached> {
  for (let tries = 1; tries <= START_TRIES; tries += 1) {
    released.throwIfAborted();
    const located = await launch(directory);
    if (located === undefined) continue;
    const { socket } = located;
    const leave = (): void =>
      void socket
        .ref()
        .setTimeout(RELEASE_MS_MAX, () => socket.destroy())
        .write("\n");
    if (released.aborted) leave();
    released.addEventListener("abort", leave);
    socket.once("close", () => released.removeEventListener("abort", leave));
    const late = new BatonError(
      "connection_failed",
      `the embedded server did not start within ${START_MINUTES_MAX} minutes; run baton doctor, and baton migrate for a long migration`,
    );
    const timer = setTimeout(() => socket.destroy(late), START_MINUTES_MAX * 60_000);
    const ready = await answerOn<Ready>(socket).finally(() => clearTimeout(timer));
    if (socket.errored === late) throw late;
    if (ready === undefined) continue;
    setOutboxProof(ready.address, ready.outboxProof);
    return { ready, directory: located.directory, socket };
  }
  throw new BatonError(
    "connection_failed",
    "the embedded server ended during its start; see standard error for the reason",
  );
}

/** Each launch has the environment and working directory of the first. */
function launcherOf(program: string, request: EmbedRequest): Launch<Located> {
  const isNode = !("bun" in process.versions || "deno" in process.versions);
  const node = isNode ? supportedNode() : "node";
  const words = [...(program.endsWith(".ts") ? ["--conditions=source"] : []), program, "embed"];
  const nodeOptions = [
    ...(process.env["NODE_OPTIONS"]?.match(INHERITED_NODE_OPTIONS) ?? []),
    ...Object.values(resolverOptions()),
  ];
  const surroundings = {
    cwd: process.cwd(),
    // More arenas of glibc cost memory, and the server has few threads.
    env: { MALLOC_ARENA_MAX: "1", ...process.env, NODE_OPTIONS: nodeOptions.join(" ") },
  };
  return async (directory) => {
    // In a session of its own, so that it still takes the worker's outcomes after Ctrl-C.
    const child = spawn(node, words, {
      ...surroundings,
      detached: true,
      stdio: ["pipe", "pipe", outputTo(2)],
    });
    await once(child, "spawn").catch((cause: unknown) => {
      const message = `cannot start Node for the embedded server: ${reasonOf(cause)}`;
      throw new BatonError("connection_failed", message, {}, { cause });
    });
    const { stdin, stdout, stderr } = child;
    assert(stdin !== null && stdout !== null, "both are pipes");
    relayOutput(stderr, process.stderr);
    child.unref();
    stdin.on("error", () => undefined).end(JSON.stringify({ ...request, directory }));
    const timer = setTimeout(() => child.kill("SIGKILL"), LAUNCH_MS_MAX);
    return answerOn<Located>(stdout).finally(() => {
      clearTimeout(timer);
      stdout.destroy();
    });
  };
}

/** Reads one line of JSON. @returns undefined if the stream closes before it @throws BatonError for a refusal */
async function answerOn<Answer extends object>(stream: Readable): Promise<Answer | undefined> {
  const line = await new Promise<string | undefined>((resolve) => {
    let text = "";
    stream.on("error", () => undefined).once("close", () => resolve(undefined));
    stream.setEncoding("utf8").on("data", (chunk: string) => {
      text += chunk.replaceAll(PASSWORD_QUESTION, "");
      if (text.endsWith("\n")) resolve(text);
    });
  });
  if (line === undefined) return undefined;
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- the same package has written it
  const answer: Answer & Partial<Refusal> = JSON.parse(line);
  if (answer.error !== undefined) throw new BatonError(answer.error.code, answer.error.message);
  return answer;
}

function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    if (socket.closed) resolve();
    else socket.once("close", () => resolve());
  });
}
