import { z } from "zod";

import { PATH_CHARACTERS_MAX } from "../files/allowed-folder.ts";
import { canonicalImage } from "./image-name.ts";

export const TIMEOUT_MS_MAX = 24 * 60 * 60_000;
export const START_TIMEOUT_MS_MAX = 60 * 60_000;
/** The smallest limits that Docker accepts. */
export const CPUS_MIN = 0.01;
export const MEMORY_MEGABYTES_MIN = 6;
export const MEMORY_MEGABYTES_MAX = 16 * 1024 * 1024;
export const CPUS_MAX = 1_024;
const ARGUMENTS_MAX = 1_000;
const ENVIRONMENT_MAX = 256;
const MOUNTS_MAX = 16;
/** Linux passes at most 128 KiB in one argument or variable. */
const TEXT_CHARACTERS_MAX = 128 * 1024;

const text = z
  .string()
  .max(TEXT_CHARACTERS_MAX)
  .refine((value) => !value.includes("\0"), "NUL bytes are not possible");

const mount = z.strictObject({
  source: z.string().max(PATH_CHARACTERS_MAX),
  // Podman joins the fields of a mount with commas, so a comma here could name another source.
  target: z
    .string()
    .max(PATH_CHARACTERS_MAX)
    .regex(
      /^(?!\/baton(?:\/|$))(?:\/\.?[\w-][\w.-]*)+$/,
      "expected an absolute path of letters, digits, dots, - and _, outside /baton",
    ),
  readOnly: z.boolean().default(true),
});

/** The input of a job. */
export const containerInput = z.strictObject({
  image: z
    .string()
    .refine((image) => canonicalImage(image) !== undefined, "expected an image, such as alpine:3")
    .describe("An image that the worker allows, with a tag or a digest."),
  command: z
    .array(text)
    .min(1)
    .max(ARGUMENTS_MAX)
    .refine(([program]) => program !== "", "expected the name of a program first")
    .optional()
    .describe("Program and arguments; replaces the image's ENTRYPOINT and CMD. No shell is used."),
  args: z
    .array(text)
    .max(ARGUMENTS_MAX)
    .default([])
    .describe("Further arguments; they replace the image's CMD."),
  env: z
    .record(z.string().regex(/^[A-Za-z_][A-Za-z0-9_]*$/, "expected a variable's name"), text)
    .refine((env) => Object.keys(env).length <= ENVIRONMENT_MAX, `at most ${ENVIRONMENT_MAX}`)
    .default({})
    .describe("Environment variables, at most 256. The worker's own are never passed on."),
  input: z.unknown().optional().describe("Written as JSON to the file $BATON_INPUT_FILE."),
  resultFrom: z
    .enum(["none", "file", "stdout"])
    .default("none")
    .describe("Where the container writes its JSON result; the file is $BATON_RESULT_FILE."),
  cpus: z
    .number()
    .min(CPUS_MIN)
    .max(CPUS_MAX)
    .optional()
    .describe("CPU limit in cores, such as 0.5. Default: the worker's maximum."),
  memoryMegabytes: z
    .int()
    .min(MEMORY_MEGABYTES_MIN)
    .max(MEMORY_MEGABYTES_MAX)
    .optional()
    .describe("Memory limit in MiB. Default: the worker's maximum."),
  pull: z
    .enum(["if_missing", "always", "never"])
    .default("if_missing")
    .describe("When the image is pulled."),
  registry: z
    .strictObject({ username: text.min(1), password: text.min(1) })
    .optional()
    .describe("Credentials for the image's registry: { username, password }."),
  network: text
    .min(1)
    .optional()
    .describe("A network that the worker allows. Default: none; on Kubernetes the pod network."),
  mounts: z
    .array(mount)
    .max(MOUNTS_MAX)
    .default([])
    .describe("Host paths that the worker allows: { source, target, readOnly = true }."),
  privileged: z.boolean().default(false).describe("Runs privileged, if the worker allows it."),
  startTimeoutMs: z
    .int()
    .min(1)
    .max(START_TIMEOUT_MS_MAX)
    .default(10 * 60_000)
    .describe("Timeout for scheduling, pulling and starting; at most one hour."),
  timeoutMs: z
    .int()
    .min(1)
    .max(TIMEOUT_MS_MAX)
    .default(60 * 60_000)
    .describe("Timeout from the start of the container; at most 24 hours."),
});

export type ContainerRequest = z.output<typeof containerInput>;
