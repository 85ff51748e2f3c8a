import { z } from "zod";

import { messageOf } from "./container/failures.ts";
import {
  CPUS_MAX,
  CPUS_MIN,
  MEMORY_MEGABYTES_MAX,
  MEMORY_MEGABYTES_MIN,
} from "./container/input.ts";
import { permissionCheck, type ContainerOptions } from "./container/permissions.ts";
import { ANALYSIS_MEGABYTES_MAX_DEFAULT } from "./data-analysis.ts";
import { createAddressPolicy, type NetworkOptions } from "./network/address-policy.ts";
import type { ShellOptions } from "./shell.ts";

/** What the owner of a worker lets the built-in tasks do. Everything is closed unless it is opened here. */
export interface BuiltInTasksOptions {
  /** Folder below which jobs may read files and run commands. Absent: none. */
  readonly filesDirectory?: string | undefined;
  /** Folder below which jobs may write files. Absent: none. */
  readonly outputDirectory?: string | undefined;
  readonly network?: NetworkOptions | undefined;
  readonly analysis?: AnalysisOptions | undefined;
  /** Absent: the worker has no task `shell`, and its jobs wait for one that has. */
  readonly shell?: ShellOptions | undefined;
  /** Absent: the worker has no task `container`. */
  readonly container?: ContainerOptions | undefined;
  /** Sets the task option of this name for all built-in tasks. @default false */
  readonly abortOnLeaseExpiry?: boolean | undefined;
}

export interface AnalysisOptions {
  /** Memory of one analysis in megabytes, 64 to 1,048,576; two run at a time. @default 512 */
  readonly memoryMegabytesMax?: number | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

const ANALYSIS_MEGABYTES_MIN = 64;
const ANALYSIS_MEGABYTES_MAX = 1_048_576;

const STRINGS = z.record(z.string(), z.string()).describe('{"name":"value"}');
const word = z.string().exactOptional();
const TOLERATIONS = z
  .array(
    z.strictObject({
      key: word,
      operator: word,
      value: word,
      effect: word,
      tolerationSeconds: z.int().exactOptional(),
    }),
  )
  .describe('[{"key":"batch","operator":"Exists"}]');

/**
 * Reads the options from environment variables; docs/tasks.md and docs/containers.md list them. An empty one counts as absent.
 *
 * @throws Error that names the variable, what it expects and what it got
 */
export function optionsFromEnvironment(environment: Environment): BuiltInTasksOptions {
  const { text, list } = readerOf(environment);
  const commands = list("BATON_TASKS_SHELL_COMMANDS");
  const images = list("BATON_TASKS_CONTAINER_IMAGES");
  return {
    filesDirectory: text("BATON_TASKS_FILES_DIRECTORY"),
    outputDirectory: text("BATON_TASKS_OUTPUT_DIRECTORY"),
    network: {
      allowPrivateAddresses: readBoolean(environment, "BATON_TASKS_ALLOW_PRIVATE_ADDRESSES"),
      allowedAddresses: checkedAddresses(list("BATON_TASKS_ALLOWED_ADDRESSES")),
    },
    analysis: { memoryMegabytesMax: readMegabytes(environment, "BATON_TASKS_ANALYSIS_MEMORY_MB") },
    shell: commands && {
      allowedCommands: commands.includes("*") ? "all" : commands,
      allowedEnvironment: list("BATON_TASKS_SHELL_ENVIRONMENT"),
    },
    ...(text("BATON_TASKS_ABORT_ON_LEASE_EXPIRY") !== undefined && {
      abortOnLeaseExpiry: readBoolean(environment, "BATON_TASKS_ABORT_ON_LEASE_EXPIRY"),
    }),
    ...(images && { container: readContainerOptions(environment, images) }),
  };
}

function readerOf(environment: Environment) {
  const text = (name: string) => environment[name]?.trim() || undefined;
  const list = (name: string) =>
    text(name)
      ?.split(",")
      .map((entry) => entry.trim())
      .filter((entry) => entry !== "");
  return { text, list };
}

function readContainerOptions(
  environment: Environment,
  images: readonly string[],
): ContainerOptions {
  const { text, list } = readerOf(environment);
  const limit = (name: string, form: RegExp, min: number, max: number): number | undefined => {
    const given = text(name);
    if (given === undefined) return undefined;
    if (form.test(given) && Number(given) >= min && Number(given) <= max) return Number(given);
    throw new Error(`${name} must be a number from ${min} to ${max}; it is "${given}".`);
  };
  const json = <Value>(name: string, shape: z.ZodType<Value>): Value | undefined => {
    const given = text(name);
    try {
      return given === undefined ? undefined : shape.parse(JSON.parse(given));
    } catch (cause) {
      throw new Error(`${name} must be JSON such as ${shape.description}; it is ${given}.`, {
        cause,
      });
    }
  };
  const runner = text("BATON_TASKS_CONTAINER_RUNNER") ?? "docker";
  if (runner !== "docker" && runner !== "kubernetes") {
    throw new Error(
      `BATON_TASKS_CONTAINER_RUNNER must be docker or kubernetes; it is "${runner}".`,
    );
  }
  const kubernetes = {
    kubeconfig: text("BATON_TASKS_CONTAINER_KUBECONFIG"),
    namespace: text("BATON_TASKS_CONTAINER_NAMESPACE"),
    serviceAccount: text("BATON_TASKS_CONTAINER_SERVICE_ACCOUNT"),
    annotations: json("BATON_TASKS_CONTAINER_ANNOTATIONS", STRINGS),
    nodeSelector: json("BATON_TASKS_CONTAINER_NODE_SELECTOR", STRINGS),
    tolerations: json("BATON_TASKS_CONTAINER_TOLERATIONS", TOLERATIONS),
  };
  if (runner === "docker" && Object.values(kubernetes).some(Boolean)) {
    throw new Error(
      "BATON_TASKS_CONTAINER_RUNNER must be kubernetes if settings for it are given.",
    );
  }
  const options: ContainerOptions = {
    allowedImages: images,
    allowedMounts: list("BATON_TASKS_CONTAINER_MOUNTS"),
    allowedNetworks: list("BATON_TASKS_CONTAINER_NETWORKS"),
    allowPrivileged: readBoolean(environment, "BATON_TASKS_CONTAINER_ALLOW_PRIVILEGED"),
    cpusMax: limit("BATON_TASKS_CONTAINER_CPUS", /^[\d.]+$/, CPUS_MIN, CPUS_MAX),
    memoryMegabytesMax: limit(
      "BATON_TASKS_CONTAINER_MEMORY_MB",
      /^\d+$/,
      MEMORY_MEGABYTES_MIN,
      MEMORY_MEGABYTES_MAX,
    ),
    socket: text("BATON_TASKS_CONTAINER_SOCKET"),
    kubernetes: runner === "kubernetes" ? kubernetes : undefined,
    installation: text("BATON_TASKS_CONTAINER_INSTALLATION"),
  };
  try {
    permissionCheck(options);
    return options;
  } catch (cause) {
    throw new Error(`A variable BATON_TASKS_CONTAINER_… cannot be used. ${messageOf(cause)}`, {
      cause,
    });
  }
}

function checkedAddresses(blocks: readonly string[] | undefined): readonly string[] | undefined {
  try {
    createAddressPolicy({ allowedAddresses: blocks });
    return blocks;
  } catch (cause) {
    throw new Error(`BATON_TASKS_ALLOWED_ADDRESSES cannot be used. ${messageOf(cause)}`, { cause });
  }
}

function readBoolean(environment: Environment, name: string): boolean {
  const text = environment[name]?.trim() ?? "";
  if (/^(?:false)?$/i.test(text)) return false;
  if (/^true$/i.test(text)) return true;
  throw new Error(`${name} must be true or false; it is "${text}".`);
}

function readMegabytes(environment: Environment, name: string): number {
  const text = environment[name]?.trim() || String(ANALYSIS_MEGABYTES_MAX_DEFAULT);
  const megabytes = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (megabytes >= ANALYSIS_MEGABYTES_MIN && megabytes <= ANALYSIS_MEGABYTES_MAX) return megabytes;
  throw new Error(
    `${name} must be a whole number of megabytes, ${ANALYSIS_MEGABYTES_MIN} to ` +
      `${ANALYSIS_MEGABYTES_MAX}; it is "${text}".`,
  );
}
