/** Containers on Docker or Podman. A container is renewed by renaming it, because its labels cannot change. */
import { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

import type Docker from "dockerode";
import { z } from "zod";

import type { ContainerOutput } from "../container-output.ts";
import {
  createError,
  ignoring,
  lostError,
  messageOf,
  resultTooLarge,
  RunnerError,
  startError,
  withTimeout,
} from "../failures.ts";
import type { Container, ContainerStatus, Runner } from "../runner.ts";
import { KILL_AFTER_SECONDS, RESULT_BYTES_MAX, RESULT_FILE, type ContainerSpec } from "../spec.ts";
import { resultOf, startArchive } from "./archive.ts";
import { createOptions } from "./create-options.ts";
import { daemonAt, type Daemon } from "./daemon.ts";
import { demultiplex } from "./demultiplex.ts";
import { provideImage } from "./provide-image.ts";

const POLL_MS_MIN = 20;
const KILLED_EXIT_CODE = 137;
const KILLED_HINT =
  "It was killed, as by `docker stop`, or by a restart of a daemon without the setting live-restore.";

const imageSignal = z.object({ Config: z.object({ StopSignal: z.string().min(1) }) });
const hostInfo = z.object({ NCPU: z.number().positive() });

export function dockerRunner(socket: string, requestTimeoutMs: number): Runner {
  const daemon = daemonAt(socket, requestTimeoutMs);
  const { docker, ask } = daemon;
  return {
    pollMsMin: POLL_MS_MIN,
    container: (spec, output) => new DockerContainer(daemon, spec, output),
    async list(labels) {
      const label = Object.entries(labels).map((pair) => pair.join("="));
      const all = await ask("list containers", (abortSignal) =>
        docker.listContainers({ all: true, filters: { label }, abortSignal }),
      );
      return all.map(({ Id, Labels, Names }) => ({
        id: Id,
        labels: Labels,
        renewal: Names.join(),
      }));
    },
    async remove(id) {
      const container = docker.getContainer(id);
      // Podman's forced removal sends SIGTERM and waits, so the container is killed first. The ignored errors mean that it does not run.
      await ask("kill the container", (abortSignal) => container.kill({ abortSignal })).catch(
        ignoring(404, 409, 500),
      );
      // 409: another worker is removing it.
      await ask("remove the container", (abortSignal) =>
        container.remove({ force: true, v: true, abortSignal }),
      ).catch(ignoring(404, 409));
    },
  };
}

class DockerContainer implements Container {
  /** Its name, until the daemon has told the id. */
  id: string;
  readonly #daemon: Daemon;
  readonly #spec: ContainerSpec;
  readonly #output: ContainerOutput;
  readonly #outputEnd = Promise.withResolvers<void>();
  readonly outputEnded = this.#outputEnd.promise;
  #stream: Duplex | undefined;

  constructor(daemon: Daemon, spec: ContainerSpec, output: ContainerOutput) {
    this.id = spec.name;
    this.#daemon = daemon;
    this.#spec = spec;
    this.#output = output;
  }

  async create(signal: AbortSignal): Promise<void> {
    const { ask } = this.#daemon;
    await provideImage(this.#daemon, this.#spec, signal);
    const created = await this.#create(this.#spec).catch((error: unknown) => {
      throw createError(error);
    });
    this.id = created.id;
    const archive = await startArchive(this.#spec);
    if (archive !== undefined) {
      await ask("write the input", (abortSignal) =>
        created.putArchive(archive, { path: "/", abortSignal }),
      );
    }
    const streams = { stream: true, stdout: true, stderr: true, hijack: true };
    const stream = await ask("attach to the container", (abortSignal) =>
      created.attach({ ...streams, abortSignal }),
    ).catch(refusedStart);
    if (stream instanceof Duplex) this.#stream = stream;
    void demultiplex(stream, this.#output)
      .catch((error: unknown) => {
        if (this.#stream) this.#output.warn(`The output stream broke: ${messageOf(error)}`);
      })
      .finally(this.#outputEnd.resolve);
  }

  async start(): Promise<void> {
    await this.#daemon
      .ask("start the container", (abortSignal) => this.#handle.start({ abortSignal }))
      .catch(refusedStart);
  }

  async renew(count: number): Promise<void> {
    await this.#daemon.ask("renew the container", (abortSignal) =>
      this.#handle.rename({ name: `${this.#spec.name}-${count}`, abortSignal }),
    );
  }

  async status(): Promise<ContainerStatus> {
    const found = await this.#daemon
      .ask("inspect the container", (abortSignal) => this.#handle.inspect({ abortSignal }))
      .catch(ignoring(404));
    const { Status: status = "removed", ExitCode: exitCode = -1, OOMKilled } = found?.State ?? {};
    if (["created", "configured", "initialized"].includes(status)) {
      return { kind: "waiting", reason: "the daemon has not started it" };
    }
    if (["running", "paused", "stopping"].includes(status)) return { kind: "running" };
    if (!["exited", "stopped"].includes(status)) throw lostError(`its state is "${status}"`);
    const isOutOfMemory = OOMKilled === true || (await this.#isUnreportedOutOfMemory(exitCode));
    const hint = exitCode === KILLED_EXIT_CODE ? KILLED_HINT : undefined;
    return { kind: "exited", exitCode, isOutOfMemory, hint };
  }

  async drain(): Promise<void> {
    await this.#daemon.ask("read the output", () => this.outputEnded);
  }

  async readResultFile(): Promise<Buffer> {
    const result = await this.#daemon
      .ask("read the result", async (abortSignal) => {
        // From "stopped" to "exited" Podman unmounts the container, even during a copy, which then finds no file.
        while ((await this.#handle.inspect({ abortSignal })).State.Status === "stopped") {
          await sleep(POLL_MS_MIN, undefined, { signal: abortSignal });
        }
        return resultOf(await this.#handle.getArchive({ path: RESULT_FILE, abortSignal }));
      })
      .catch(ignoring(404));
    if (result === "too_large") throw resultTooLarge(RESULT_BYTES_MAX);
    return result ?? Buffer.alloc(0);
  }

  /** The container's own stop signal is SIGKILL, so that of its image is sent first. */
  async stop(): Promise<void> {
    const { docker, ask } = this.#daemon;
    const image = await ask("inspect the image", () =>
      docker.getImage(this.#spec.image).inspect(),
    ).catch(ignoring(404));
    const signal = imageSignal.safeParse(image).data?.Config.StopSignal ?? "SIGTERM";
    // The ignored errors mean that the container does not run. If it outlasts the grace period, `stop` kills it.
    await ask("signal the container", (abortSignal) =>
      this.#handle.kill({ signal, abortSignal }),
    ).catch(ignoring(404, 409, 500));
    await withTimeout(KILL_AFTER_SECONDS * 1_000, (abortSignal) =>
      this.#handle.wait({ abortSignal }),
    ).catch(() => undefined);
    await ask("stop the container", (abortSignal) =>
      this.#handle.stop({ t: 0, abortSignal }),
    ).catch(ignoring(304, 404));
  }

  close(): void {
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.destroy();
  }

  get #handle() {
    return this.#daemon.docker.getContainer(this.id);
  }

  /** Docker refuses a limit above the host's CPUs, which limits nothing. A refused request has created nothing. */
  async #create(spec: ContainerSpec): Promise<Docker.Container> {
    const { docker, ask } = this.#daemon;
    try {
      return await ask("create the container", (abortSignal) => {
        // Without `_query` and `_body`, dockerode also puts the environment into the URL, which daemons log.
        const parts = { _query: { name: this.id }, _body: createOptions(spec), abortSignal };
        return docker.createContainer(parts);
      });
    } catch (error) {
      const isRefused = error instanceof RunnerError && error.status === 400;
      if (!isRefused || spec.cpus === undefined) throw error;
      const { NCPU: cpus } = await ask("count the CPUs", async () =>
        hostInfo.parse(await docker.info()),
      );
      if (spec.cpus <= cpus) throw error;
      this.#output.warn(`The container gets the host's ${cpus} CPUs, not ${spec.cpus}.`);
      return this.#create({ ...spec, cpus });
    }
  }

  /** Podman sets `OOMKilled` only from version 5 on. Before, SIGKILL under a memory limit is the only sign. */
  async #isUnreportedOutOfMemory(exitCode: number): Promise<boolean> {
    if (exitCode !== KILLED_EXIT_CODE || this.#spec.memoryMegabytes === undefined) return false;
    const { docker, ask } = this.#daemon;
    const { Components } = await ask("read the version", () => docker.version());
    return Components.some(({ Name, Version }) => /Podman/.test(Name) && /^[1-4]\./.test(Version));
  }
}

/** Docker refuses at the start, Podman already at the attach. */
function refusedStart(error: unknown): never {
  throw error instanceof RunnerError && error.status !== undefined
    ? startError(error.message)
    : error;
}
