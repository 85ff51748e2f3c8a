/** `baton workflows check` */
import {
  BatonError,
  type Client,
  type DeploymentCheck,
  type FunctionCheck,
  type Task,
  type Workflow,
} from "@baton/sdk";
import { entryFiles, WORKFLOW } from "@baton/sdk/internal";
import { loadTasks, loadWorkflows, taskPlugin, TasksNotLoaded } from "@baton/tasks";

import { readWorkerPlugins } from "../../../config/worker-file.ts";
import { startPlugins } from "../../../plugins/start-plugins.ts";
import { useClient, type ClientFlags } from "../../client.ts";
import { countText } from "../../../base/count-text.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import { paint, printable, printableLines } from "../../output/terminal.ts";
import { createLogger } from "../../run/log.ts";
import { changeLines } from "./change-text.ts";
import { usageError, CliError } from "../../../base/shell/cli-error.ts";

interface Finding extends FunctionCheck {
  readonly workflow: string;
}

interface CheckFlags extends ClientFlags {
  readonly failOnWarnings?: boolean;
  readonly source?: string;
  readonly sourceVersion?: string;
  readonly prune?: true;
  readonly builtIn?: true;
  readonly queues?: readonly string[];
}

/** The API key may lack the right to read some kinds of declarations. The runs are then still checked. */
const SKIPPED_FOR = ["permission_denied"];

/** @throws CliError invalid_file if the code does not fit a run, or its deployment has a danger */
export async function checkCode(files: readonly string[], flags: CheckFlags): Promise<void> {
  if (flags.prune && flags.source === undefined) throw usageError("--prune requires --source.");
  const workflows = [...new Set((await Promise.all(files.map(loadWorkflows))).flat())];
  const functions = workflows.filter((one) => one.function !== undefined);
  const findings: Finding[] = [];
  let runCount = 0;
  const deployment = await useClient({ ...flags, needsValues: true }, async (client) => {
    for (const workflow of functions) {
      for await (const check of client.workflows.check(workflow)) {
        runCount += 1;
        if (check.mismatch !== undefined || check.warnings !== undefined)
          findings.push({ workflow: workflow.name, ...check });
      }
    }
    return checkDeclarations(client, files, workflows, flags).catch((error: unknown) => {
      // Without functions, nothing at all would have been checked.
      if (functions.length === 0 || !isSkipped(error, flags)) throw error;
      note(`Only the runs are checked, not the declarations: ${printable(error.message)}`);
      return undefined;
    });
  });
  const { changes = [], changeCount = 0, dangers = [] } = deployment ?? {};
  const notices = [...(deployment?.notices ?? []), ...functions.flatMap(rollbackNotice)];
  const lines = [
    ...changeLines(changes, changeCount),
    ...notices.map((text) => `${paint("yellow", "notice:")} ${printable(text)}`),
    ...dangers.map(({ message }) => `${paint("red", "danger:")} ${printable(message)}`),
    ...findings.map(findingText),
  ];
  if (flags.json)
    await writeJson({
      runCount,
      items: findings,
      deployment: deployment ? { ...deployment, notices } : null,
    });
  else for (const line of lines) await writeLine(line);
  const { length } = findings.filter(({ mismatch }) => mismatch !== undefined);
  if (length > 0)
    throw new CliError(
      "invalid_file",
      `The code does not fit ${length} of ${countText(runCount, "unfinished run")}.`,
    );
  if (dangers.length > 0)
    throw new CliError(
      "invalid_file",
      `The deployment has ${countText(dangers.length, "danger")}.`,
    );
  if (flags.failOnWarnings === true && findings.length > 0)
    throw new CliError(
      "invalid_file",
      `There are warnings for ${findings.length} of ${countText(runCount, "unfinished run")}.`,
    );
  if (flags.json) return;
  if (changeCount > 0 || functions.length === 0)
    await writeLine(
      `The deployment changes ${countText(changeCount, "declaration")}, without danger.`,
    );
  if (functions.length > 0)
    await writeLine(`The code fits ${countText(runCount, "unfinished run")}.`);
}

async function checkDeclarations(
  client: Client,
  files: readonly string[],
  workflows: readonly Workflow[],
  { source, sourceVersion: version, prune, builtIn, queues }: CheckFlags,
): Promise<DeploymentCheck> {
  const own = (
    await Promise.all(files.map((file) => loadTasks(file, { mayBeEmpty: true })))
  ).flat();
  if (own.length === 0 && workflows.every((one) => one.function === undefined))
    throw usageError(
      "The files export no durable function and no task: export what durable() or task() returns.",
    );
  const tasks = [...(builtIn ? await tasksOfPlugins() : []), ...new Set(own)];
  entryFiles.splice(0, Infinity, ...files);
  return client.deployments.check({ tasks, workflows, source, version, prune, queues });
}

async function tasksOfPlugins(): Promise<readonly Task[]> {
  const plugins = await startPlugins(
    [taskPlugin],
    readWorkerPlugins(process.env),
    createLogger("error"),
  );
  const tasks = plugins.all.flatMap(({ extensions }) => extensions.tasks ?? []);
  await plugins.close();
  return tasks;
}

/**
 * Whether this error only skips the check of the declarations. Without `--source`, the files may belong to several workers, and need not
 * be valid as the code of one.
 */
function isSkipped(error: unknown, { source }: CheckFlags): error is Error {
  if (error instanceof TasksNotLoaded) return source === undefined;
  return (
    error instanceof BatonError &&
    (SKIPPED_FOR.includes(error.code) ||
      (error.code === "invalid_argument" && source === undefined))
  );
}

/** The check has only the new code, so it cannot tell which of these changes the running code has already. */
function rollbackNotice({ name, [WORKFLOW]: own }: Workflow): readonly string[] {
  const changes = own.function?.changes?.() ?? [];
  if (changes.length === 0) return [];
  return [
    `These changes of ${name} cannot be rolled back: ${changes.join(", ")}. A run that has passed one of them pauses under code from before it.`,
  ];
}

function findingText({ workflow, runId, mismatch, warnings = [] }: Finding): string {
  const run = `${printable(workflow)} ${runId}`;
  if (mismatch !== undefined)
    return `${paint("red", "mismatch:")} ${run}: ${printableLines(mismatch)}`;
  return warnings
    .map((text) => `${paint("yellow", "warning:")} ${run}: ${printable(text)}`)
    .join("\n");
}
