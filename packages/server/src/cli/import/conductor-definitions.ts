/** What a Conductor server, or a folder with its definitions, has for another server. */
import { readdir, readFile } from "node:fs/promises";
import path from "node:path";

import { reasonOf } from "../../base/error-reason.ts";
import { isJsonObject, readJson, rounded } from "../../base/json/exact-json.ts";
import { decodeText } from "../../config/decode-text.ts";
import type { ConductorApi } from "./conductor-api.ts";
import { CliError } from "../../base/shell/cli-error.ts";

/** In the order in which they are imported: tasks name schemas, workflows name tasks, and schedules name workflows. */
export const DEFINITION_KINDS = [
  "schema",
  "task",
  "workflow",
  "schedule",
  "scheduled workflow",
  "event handler",
] as const;
export type DefinitionKind = (typeof DEFINITION_KINDS)[number];

/** Where the definitions of each kind are. */
export const PATHS = {
  schema: "/schema",
  task: "/metadata/taskdefs",
  workflow: "/metadata/workflow",
  schedule: "/scheduler/schedules",
  "scheduled workflow": "/scheduling/metadata/scheduleWf",
  "event handler": "/event",
} as const satisfies Record<DefinitionKind, string>;

export interface Definition {
  readonly kind: DefinitionKind;
  readonly name: string;
  readonly body: Readonly<Record<string, unknown>>;
}

const FILES_MAX = 10_000;
/** Members that tell a task's definition from other JSON with a name, such as a `package.json`. */
const OF_TASKS =
  /^(?:owner|retry|rateLimit|backoff|concurrentExec|(?:in|out)put[KST])|[tT]imeout(?:Seconds|Policy)$/;

/** All definitions of a running server. */
export async function definitionsOfServer(server: ConductorApi): Promise<readonly Definition[]> {
  const found: Definition[] = [];
  for (const kind of DEFINITION_KINDS) {
    const { status, value, message } = await server.call("GET", PATHS[kind]);
    // Servers without a schema registry, without a scheduler, and without the extension for schedules.
    const isMissing = status === 404 && kind !== "task" && kind !== "workflow";
    if (isMissing) continue;
    if (status !== 200 || !Array.isArray(value)) {
      const text = `${server.url} is not a Conductor server: GET ${PATHS[kind]} answered ${status} ${message}`;
      throw new CliError("invalid_argument", text);
    }
    for (const body of value)
      if (isJsonObject(body)) found.push({ kind, name: nameOf(body), body });
  }
  return found;
}

/** All definitions in the JSON files of a folder and those below it. A file has one or a list of them. */
export async function definitionsOfFolder(folder: string): Promise<readonly Definition[]> {
  const names = await readdir(folder, { recursive: true }).catch((error: unknown) => {
    throw new CliError(
      "file_unreadable",
      `Cannot read the folder ${folder}.`,
      {},
      { cause: error },
    );
  });
  // macOS keeps the attributes of a file in another one, whose name begins with `._`.
  const files = names
    .filter((name) => /\.json$/i.test(name) && !path.basename(name).startsWith("._"))
    .toSorted();
  if (files.length > FILES_MAX) {
    throw new CliError("invalid_file", `${folder} has more than ${FILES_MAX} JSON files.`);
  }
  const found: Definition[] = [];
  for (const name of files) found.push(...(await definitionsOfFile(path.join(folder, name))));
  return found.toSorted(
    (one, other) => DEFINITION_KINDS.indexOf(one.kind) - DEFINITION_KINDS.indexOf(other.kind),
  );
}

async function definitionsOfFile(file: string): Promise<readonly Definition[]> {
  let value: unknown;
  try {
    value = readJson(decodeText(await readFile(file)));
  } catch (error) {
    const message = `${file} is not a JSON file: ${reasonOf(error)}`;
    throw new CliError("invalid_file", message, {}, { cause: error });
  }
  const bodies: readonly unknown[] = Array.isArray(value) ? value : [value];
  return bodies.map((body) => {
    const kind = isJsonObject(body) ? kindOf(body) : undefined;
    if (!isJsonObject(body) || kind === undefined) {
      throw new CliError("invalid_file", `${file} does not contain Conductor definitions.`);
    }
    return { kind, name: nameOf(body), body };
  });
}

function kindOf(body: Readonly<Record<string, unknown>>): DefinitionKind | undefined {
  if ("wfName" in body) return "scheduled workflow";
  if ("startWorkflowRequest" in body) return "schedule";
  if ("tasks" in body) return "workflow";
  if ("actions" in body && "event" in body) return "event handler";
  if ("type" in body && ("data" in body || "externalRef" in body)) return "schema";
  const { name, description: _description, ...others } = body;
  const members = Object.keys(others);
  const isTask = members.length === 0 || members.some((member) => OF_TASKS.test(member));
  return typeof name === "string" && isTask ? "task" : undefined;
}

export function nameOf({ name, wfName }: Definition["body"]): string {
  const given = name ?? wfName;
  return typeof given === "string" ? given : "";
}

/** Conductor also takes a version in quotes. */
export function versionOf({ version }: Definition["body"]): number | undefined {
  const given = rounded(version);
  if (typeof given === "number") return given;
  return typeof given === "string" && /^\d+$/.test(given) ? Number(given) : undefined;
}
