/** A release, built from git history, and processes of it or of the working tree. Uses only their commands and exports. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { appendFileSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";

import * as Sdk from "@baton/sdk";

import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { commandOf, entryPointsOf, type ReleaseCommit } from "../../scripts/revisions.ts";
import { startProgram, type RunningProgram } from "../child-process.ts";
import { tellLogOnFailure } from "../log-tail.ts";
import type { Stage } from "../stage.ts";
import { PROGRAMS, releaseTree, TODAY } from "./release-tree.ts";
import type { Call } from "./tasks-program.ts";

export { TODAY };
/** Only a failing test waits this long. */
export const WAIT_MS = 120_000;
export const WAIT = { timeoutMs: WAIT_MS };

const CALLS = "calls.jsonl";
const ignore = (): void => undefined;
const SILENT = { debug: ignore, info: ignore, warn: ignore, error: ignore };

type Environment = Readonly<Record<string, string>>;

export interface Server {
  readonly address: string;
  readonly origin: string;
  /** Its present process. */
  program(): RunningProgram;
  stop(): Promise<unknown>;
  /** Stops it, and starts the server of another tree with the same ports and settings. */
  replace(tree: string, settings?: Environment): Promise<void>;
}

/** The path of a file of this folder in a tree. */
export function programIn(tree: string, name: string): string {
  return path.join(tree, PROGRAMS, name);
}

/** The source file of a tree's entry point, such as `@baton/sdk/ai`. */
export function entryOf(tree: string, specifier: string): string {
  return entryPointsOf(tree).get(specifier) ?? assert.fail(specifier);
}

/** `durable` for today's SDK, and the older form, `workflow({ run })`, for that of a release. */
export function functionFormOf(sdk: typeof Sdk): typeof Sdk.durable {
  return sdk === Sdk ? sdk.durable : Object(sdk.workflow);
}

export class Release {
  readonly directory: string;
  /** For the logs, calls and data of this instance. */
  readonly folder: string;
  /** Typed as today's, of which it has a part. */
  readonly sdk: typeof Sdk;
  readonly #stage: Stage;
  readonly #environment: Environment;
  /** The process of a killed worker, whose halted calls are left out. */
  #killedPid: number | undefined;

  /** @param environment for all its processes */
  static async build(
    stage: Stage,
    commit: ReleaseCommit,
    environment: Environment = {},
  ): Promise<Release> {
    const directory = await releaseTree(commit);
    const sdk: typeof Sdk = await import(entryOf(directory, "@baton/sdk"));
    return new Release(stage, { directory, folder: await aFolder(stage), sdk }, environment);
  }

  /** The working tree in place of a release. */
  static async today(stage: Stage, environment: Environment = {}): Promise<Release> {
    return new Release(
      stage,
      { directory: TODAY, folder: await aFolder(stage), sdk: Sdk },
      environment,
    );
  }

  private constructor(
    stage: Stage,
    parts: Pick<Release, "directory" | "folder" | "sdk">,
    environment: Environment,
  ) {
    this.#stage = stage;
    this.directory = parts.directory;
    this.folder = parts.folder;
    this.sdk = parts.sdk;
    this.#environment = environment;
  }

  /** @param first the tree that it starts with */
  async server(settings: Environment, first = this.directory): Promise<Server> {
    const [httpPort, grpcPort] = await freePorts(2);
    const start = async (tree: string, more: Environment = {}): Promise<RunningProgram> => {
      const ports = { BATON_HTTP_PORT: String(httpPort), BATON_GRPC_PORT: String(grpcPort) };
      const started = this.#start(tree, ["server"], { ...ports, ...settings, ...more });
      // An embedded PostgreSQL outlives a server that is killed.
      this.#stage.after(() => started.end("SIGTERM"));
      await started.message();
      return started;
    };
    let program = await start(first);
    return {
      address: `127.0.0.1:${grpcPort}`,
      origin: `http://127.0.0.1:${httpPort}`,
      program: () => program,
      stop: () => program.end("SIGTERM"),
      replace: async (tree, more) => {
        await program.end("SIGTERM");
        program = await start(tree, { BATON_METRICS_PORT: "off", ...more });
      },
    };
  }

  /** `baton worker`, by default with tasks-program.ts, and with a lease that outlasts a restart of the server on a busy machine. */
  worker(environment: Environment, ...args: readonly string[]): RunningProgram {
    return this.workerOf(this.directory, environment, ...args);
  }

  /** The same with the SDK of another tree. */
  workerOf(tree: string, environment: Environment, ...args: readonly string[]): RunningProgram {
    const flags = ["--no-built-in", "--slots=100", `--lease-ms=${WAIT_MS}`];
    if (!args.some((one) => one.startsWith("--tasks=")))
      flags.push(`--tasks=${programIn(tree, "tasks-program.ts")}`);
    return this.#start(tree, ["worker", ...flags, ...args], environment);
  }

  client(options: Sdk.ClientOptions, sdk = this.sdk): Sdk.Client {
    const client = sdk.createClient({
      ...WAIT,
      connectTimeoutMs: WAIT_MS,
      logger: SILENT,
      ...options,
    });
    this.#stage.after(() => client.close());
    return client;
  }

  /** Runs `baton … --json`. @returns what it prints */
  async command(environment: Environment, ...args: readonly string[]): Promise<unknown> {
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ["--conditions=source", commandOf(this.directory), ...args, "--json"],
      {
        cwd: this.folder,
        env: { ...this.#environmentOf(this.directory), ...environment },
        timeout: WAIT_MS,
      },
    );
    return JSON.parse(stdout);
  }

  /** Every call of a handler so far. */
  calls(): readonly Call[] {
    return this.recordedCalls()
      .filter(({ haltedIn }) => haltedIn === undefined || haltedIn !== this.#killedPid)
      .map(({ haltedIn: _pid, ...call }) => call);
  }

  /** The same with the processes of the halted calls. */
  recordedCalls(): readonly Call[] {
    const lines = readFileSync(path.join(this.folder, CALLS), "utf8").split("\n");
    const calls: readonly Call[] = JSON.parse(`[${lines.slice(0, -1).join()}]`);
    return calls;
  }

  addCalls(calls: readonly Call[]): void {
    for (const call of calls)
      appendFileSync(path.join(this.folder, CALLS), `${JSON.stringify(call)}\n`);
  }

  /** Leaves the halted calls of a killed worker out of {@link calls}. They have had no effect, and their jobs run again. */
  voidHaltedCalls(pid: number): void {
    this.#killedPid = pid;
  }

  /** What its processes have logged so far. */
  logs(): string {
    const files = globSync(path.join(this.folder, "*.log"));
    return files.map((file) => readFileSync(file, "utf8")).join("");
  }

  /** Lets halted handlers return, and failing ones succeed. */
  proceed(): void {
    writeFileSync(path.join(this.folder, "proceed"), "");
  }

  #environmentOf(tree: string): Environment {
    // Compiled code of temporary files does not belong in the user's cache.
    const cache = { NODE_COMPILE_CACHE: path.join(tree, "compiled") };
    return { ...(tree !== TODAY && cache), ...this.#environment };
  }

  #start(tree: string, args: readonly string[], environment: Environment): RunningProgram {
    const logFile = path.join(this.folder, `${randomUUID()}.log`);
    const program = startProgram({
      program: commandOf(tree),
      arguments: args,
      environment: {
        ...this.#environmentOf(tree),
        BATON_LOG_LEVEL: "warn",
        BATON_TEST_FOLDER: this.folder,
        ...environment,
      },
      logFile,
    });
    this.#stage.after(async () => {
      await program.end("SIGKILL");
      await tellLogOnFailure(this.#stage, logFile);
    });
    return program;
  }
}

async function aFolder(stage: Stage): Promise<string> {
  const folder = await mkdtemp(path.join(tmpdir(), "baton-upgrade-"));
  stage.after(() => rm(folder, { recursive: true, force: true }));
  // As root, PostgreSQL's account must be able to pass.
  await chmod(folder, 0o711);
  writeFileSync(path.join(folder, CALLS), "");
  return folder;
}
