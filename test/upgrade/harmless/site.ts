/** What one execution of a harmless program works with: the SDK of one tree, and a namespace of its own on the server of another. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import type * as Sdk from "@baton/sdk";

import { aPool } from "../../../packages/server/test/a-pool.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../../packages/server/test/database.ts";
import { logger } from "../../../packages/server/test/values/a-site.ts";
import { commandOf, isAtLeast, type ReleaseCommit } from "../../../scripts/revisions.ts";
import { pythonEnvironment } from "../../python-environment.ts";
import type { Stage } from "../../stage.ts";
import { until } from "../../until.ts";
import { entryOf, programIn, Release, TODAY, WAIT, WAIT_MS, type Server } from "../release.ts";
import { ADMIN_KEY, SETTINGS } from "../upgrade.ts";

type Strings = Readonly<Record<string, string>>;
type Variables = Readonly<Record<string, string | undefined>>;

export interface Installation extends Server {
  readonly tree: string;
  readonly databaseUrl: string;
}

interface SiteOptions {
  readonly t: TestContext;
  readonly stage: Stage;
  /** The release for which the program was written. */
  readonly commit: ReleaseCommit;
  /** The tree that has the SDK and the CLI. */
  readonly tree: string;
  readonly server: Installation;
}

/** Starts the server of a tree, with access control if the release has it, and on a new database unless the settings name one. */
export async function install(
  { stage, commit, tree }: Pick<SiteOptions, "stage" | "commit" | "tree">,
  settings: Strings = {},
): Promise<Installation> {
  const url = settings["DATABASE_URL"] ?? databaseUrl(await anEmptyDatabaseConnection(stage));
  const release = await Release.build(stage, commit);
  const all = {
    DATABASE_URL: url,
    ...(tree === TODAY && { BATON_METRICS_PORT: "off" }),
    ...(isAtLeast(commit, "7599a007") && SETTINGS),
    ...settings,
  };
  return { ...(await release.server(all, tree)), tree, databaseUrl: url };
}

export class Site {
  readonly t: TestContext;
  readonly stage: Stage;
  readonly commit: ReleaseCommit;
  readonly tree: string;
  readonly server: Installation;
  readonly sdk: typeof Sdk;
  readonly namespace: string;
  /** Has all permissions. The task `idle` is defined, and has no worker. */
  readonly client: Sdk.Client;
  /** What the program's handlers and steps have done, in order. */
  readonly effects: string[] = [];
  readonly #folder: string;
  #deployed: Sdk.Worker | undefined;

  static async open(options: SiteOptions): Promise<Site> {
    const sdk: typeof Sdk = await import(entryOf(options.tree, "@baton/sdk"));
    const { folder } = await Release.build(options.stage, options.commit);
    const site = new Site(options, sdk, folder);
    await site.client.tasks.put({ name: "idle" });
    return site;
  }

  private constructor(options: SiteOptions, sdk: typeof Sdk, folder: string) {
    this.t = options.t;
    this.stage = options.stage;
    this.commit = options.commit;
    this.tree = options.tree;
    this.server = options.server;
    this.sdk = sdk;
    this.#folder = folder;
    this.namespace = isAtLeast(this.commit, "7599a007")
      ? `n${randomUUID().slice(0, 8)}`
      : "default";
    this.client = this.connect(ADMIN_KEY);
  }

  /** The options with which a client, worker or relay reaches the namespace. */
  get connection() {
    return { address: this.server.address, namespace: this.namespace, apiKey: ADMIN_KEY, logger };
  }

  /** Whether the SDK in use has the features of a release. */
  hasSdkOf(release: ReleaseCommit): boolean {
    return this.tree === TODAY || isAtLeast(this.commit, release);
  }

  /** For a program that needs other settings than those of the shared server. */
  async withOwnServer(settings: Strings): Promise<Site> {
    const { t, stage, commit, tree } = this;
    const server = await install({ stage, commit, tree: this.server.tree }, settings);
    return Site.open({ t, stage, commit, tree, server });
  }

  /** Imports another entry point, such as `@baton/sdk/ai`, from the tree of the SDK. */
  import<Module>(specifier: string): Promise<Module> {
    return import(entryOf(this.tree, specifier));
  }

  /** The copy of a file of this folder in which `@baton/sdk` is the SDK in use. */
  programFile(name: string): string {
    return programIn(this.tree, `harmless/${name}`);
  }

  connect(apiKey: string): Sdk.Client {
    const client = this.sdk.createClient({ ...this.connection, apiKey, ...WAIT });
    this.stage.after(() => client.close());
    return client;
  }

  /** Creates an API key. @param role a built-in role, or permissions, which replace those of the role that is named like the namespace */
  async key(
    role: string | readonly string[],
    more: Partial<Sdk.ApiKeyRequest> = {},
  ): Promise<string> {
    const isBuiltIn = typeof role === "string";
    if (!isBuiltIn) await this.client.roles.put({ name: this.namespace, permissions: role });
    const roles = [isBuiltIn ? role : this.namespace];
    return (await this.client.keys.create({ name: randomUUID(), roles, ...more })).key;
  }

  /** Starts a worker beside the others. */
  async work(options: Partial<Sdk.WorkerOptions>): Promise<Sdk.Worker> {
    const defaults = { ...this.connection, leaseMs: WAIT_MS, tasks: [] };
    const worker = this.sdk.createWorker({ ...defaults, ...options });
    this.stage.after(() => worker.stop());
    await worker.start();
    return worker;
  }

  /** Drains the worker of the previous deployment, and starts a new one. */
  async deploy(options: Partial<Sdk.WorkerOptions>): Promise<Sdk.Worker> {
    await this.#deployed?.drain();
    this.#deployed = await this.work(options);
    return this.#deployed;
  }

  /** A handler, step or compensation that notes an effect. */
  effect(name: string): () => void {
    return () => void this.effects.push(name);
  }

  /** Polls until `look` returns something other than undefined or false. */
  until<Seen>(
    what: string,
    look: () => Promise<Seen | false | undefined> | Seen | false | undefined,
  ): Promise<Seen> {
    return until<Seen>(what, WAIT_MS, async () => {
      const seen = await look();
      return seen === false ? undefined : seen;
    });
  }

  /** Waits until a run has ended or paused. @returns its state, error code and the effects, such as `failed (declined): charge, refund` */
  async endOfRun(id: string): Promise<string> {
    const { state, error } = await this.until("the end of the run", async () => {
      const run = await this.client.runs.get(id);
      return (run.state !== "running" || run.pause !== undefined) && run;
    });
    const end = state === "failed" ? `failed (${error?.code})` : state.replace("running", "paused");
    return `${end}: ${this.effects.join(", ") || "no effects"}`;
  }

  /** Waits until a job has ended. @returns its result, or a text such as `dead (declined)` */
  async endOfJob(
    submitted: Promise<{ readonly id: string }> | { readonly id: string },
  ): Promise<unknown> {
    const { id } = await submitted;
    const { state, result, error } = await this.until("the end of the job", async () => {
      const job = await this.client.getJob(id);
      return ["succeeded", "dead", "cancelled"].includes(job.state) && job;
    });
    if (state === "succeeded") return result;
    return state === "dead" ? `dead (${error?.code})` : state;
  }

  /** @param request such as `POST /api/v1/jobs` @returns the status, and the body, which is parsed if it is JSON */
  async http(request: string, body?: unknown, headers: Strings = {}) {
    const [method = "", route = ""] = request.split(" ");
    const response = await fetch(this.server.origin + route, {
      method,
      headers: {
        authorization: `Bearer ${ADMIN_KEY}`,
        "baton-namespace": this.namespace,
        ...(body !== undefined && { "content-type": "application/json" }),
        ...headers,
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    return { status: response.status, body: /^[[{]/.test(text) ? JSON.parse(text) : text };
  }

  /** An empty database of the application. */
  async database() {
    const connection = await anEmptyDatabaseConnection(this.stage);
    return { url: databaseUrl(connection), pool: aPool(this.stage, connection) };
  }

  /** Writes a file into the working directory of the program's commands. @returns its path */
  file(name: string, content: string): string {
    const file = path.join(this.#folder, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, content);
    return file;
  }

  /** Runs the `baton` command. */
  baton(args: readonly string[], variables: Variables = {}) {
    return this.node([commandOf(this.tree), ...args], variables);
  }

  node(args: readonly string[], variables: Variables = {}) {
    return this.#execute(process.execPath, ["--conditions=source", ...args], variables);
  }

  /** Runs a Python file of this folder with the SDK in use. @returns the JSON that it prints */
  async python(file: string, ...args: readonly string[]): Promise<unknown> {
    const { exitCode, stdout, stderr } = await this.#execute(
      pythonEnvironment(),
      [path.join(import.meta.dirname, file), ...args],
      { PYTHONPATH: path.join(this.tree, "python/src"), BATON_URL: this.server.origin },
    );
    assert.equal(exitCode, 0, stderr);
    return JSON.parse(stdout);
  }

  #execute(program: string, args: readonly string[], variables: Variables) {
    const env = {
      PATH: process.env["PATH"],
      NODE_COMPILE_CACHE:
        this.tree === TODAY ? process.env["NODE_COMPILE_CACHE"] : path.join(this.tree, "compiled"),
      BATON_ADDRESS: this.server.address,
      BATON_NAMESPACE: this.namespace,
      BATON_API_KEY: ADMIN_KEY,
      ...variables,
    };
    return new Promise<{ exitCode: number | null; stdout: string; stderr: string }>((resolve) => {
      const child = execFile(program, args, { cwd: this.#folder, env }, (error, stdout, stderr) => {
        if (error !== null && !child.killed) this.stage.diagnostic(error.message);
        resolve({ exitCode: child.exitCode, stdout, stderr });
      });
      this.stage.after(() => child.kill("SIGKILL"));
    });
  }
}
