import type { Client, WorkflowView } from "@baton/sdk";
import { FUNCTION_STEP } from "@baton/sdk/internal";
import { Command } from "commander";

import type { WorkflowDefinition } from "../../workflows/definitions/domain/definition.ts";
import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { describeFailure } from "../failure.ts";
import { parseInteger, parseList } from "../input/option-values.ts";
import { missingParts } from "../input/workflow-parts.ts";
import { countText } from "../../base/count-text.ts";
import { hintText } from "../output/hint-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { paint, printable } from "../output/terminal.ts";
import { agoText } from "../output/time-text.ts";
import { CliError } from "../../base/shell/cli-error.ts";

const VERSION_MAX = 2 ** 31 - 1;

/** `baton workflows` */
export function createCommand(): Command {
  return new Command("workflows")
    .description("Manages workflows: durable functions and graphs.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(applyCommand())
    .addCommand(validateCommand())
    .addCommand(checkCommand())
    .addCommand(showCommand())
    .addCommand(graphCommand())
    .addCommand(deleteCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists workflows with their latest version.").action(
    async (flags: ClientFlags) => {
      const workflows = await useClient(flags, (client) =>
        Array.fromAsync(client.workflows.list()),
      );
      if (flags.json) return writeJson({ items: workflows });
      if (workflows.length === 0) {
        return note(
          `No workflows. Make one: ${hintText({ name: "workflows apply", operands: ["order.yaml"] }, flags)}`,
        );
      }
      await writeLine(tableText(WORKFLOW_COLUMNS, workflows));
    },
  );
}

const WORKFLOW_COLUMNS: readonly Column<WorkflowView>[] = [
  { head: "WORKFLOW", cell: ({ name }) => name },
  { head: "VERSION", cell: ({ version }) => String(version), align: "right" },
  { head: "CHANGED", cell: ({ createdAt }) => agoText(createdAt) },
  {
    head: "STEPS",
    cell: ({ definition }) =>
      definition.function ? FUNCTION_STEP : Object.keys(definition.steps).join(", "),
    isElastic: true,
  },
];

function applyCommand(): Command {
  return withFiles("apply", "Creates workflows, and new versions of those that changed.").action(
    async (files: readonly string[], flags: ClientFlags) => {
      const { readWorkflowFiles, refuseProblems } = await import("../input/workflow-file.ts");
      const { workflows: definitions, problems } = await readWorkflowFiles(files);
      refuseProblems(problems);
      const applied = await useClient(flags, async (client) => {
        const results: Applied[] = [];
        for (const definition of definitions) {
          const { name, version, isNew } = await client.workflows.put(definition);
          const result = !isNew ? "unchanged" : version === 1 ? "created" : "updated";
          results.push({ name, version, result });
        }
        if (!flags.json) await tellMissing(client, definitions);
        return results;
      });
      await (flags.json ? writeJson({ items: applied }) : writeLine(tableText(APPLIED, applied)));
    },
  );
}

interface Applied {
  readonly name: string;
  readonly version: number;
  readonly result: "created" | "updated" | "unchanged";
}

const APPLIED: readonly Column<Applied>[] = [
  { head: "WORKFLOW", cell: ({ name }) => name },
  { head: "VERSION", cell: ({ version }) => String(version), align: "right" },
  {
    head: "RESULT",
    cell: ({ result }) => result,
    style: ({ result }) => (result === "unchanged" ? "dim" : "green"),
  },
];

function validateCommand(): Command {
  return withFiles(
    "validate",
    "Validates workflow definitions. Needs no server; with one, it also warns of tasks that no worker has.",
  ).action(async (files: readonly string[], flags: ClientFlags) => {
    const { readWorkflowFiles, problemText } = await import("../input/workflow-file.ts");
    const { workflows: definitions, problems } = await readWorkflowFiles(files);
    const warnings = await warningsOf(definitions, flags);
    if (flags.json) {
      await writeJson({ workflows: definitions.map(({ name }) => name), problems, warnings });
    } else {
      for (const problem of problems) await writeLine(problemText(problem));
      for (const warning of warnings ?? [])
        note(`${paint("yellow", "warning:", process.stderr)} ${warning}`);
    }
    if (problems.length > 0) {
      const message = `${countText(problems.length, "problem")} in ${countText(files.length, "file")}.`;
      throw new CliError("invalid_file", message);
    }
    if (!flags.json)
      await writeLine(`${countText(definitions.length, "workflow")} without problems.`);
  });
}

/** @returns undefined if the lookup fails. Validation needs no server, so the connect timeout is 0 */
async function warningsOf(
  definitions: readonly WorkflowDefinition[],
  flags: ClientFlags,
): Promise<readonly string[] | undefined> {
  try {
    return await useClient(flags, (client) => missingParts(client, definitions), 0);
  } catch (error) {
    const { code, message } = describeFailure(error);
    if (!flags.json)
      note(
        code === "connection_failed"
          ? `No server at ${flags.address}: tasks were not looked up.`
          : `Tasks were not looked up: ${message} (${code})`,
      );
    return undefined;
  }
}

async function tellMissing(
  client: Client,
  definitions: readonly WorkflowDefinition[],
): Promise<void> {
  for (const warning of await missingParts(client, definitions)) {
    note(`${paint("yellow", "warning:", process.stderr)} ${printable(warning)}`);
  }
}

function checkCommand(): Command {
  return clientCommand(
    "check",
    "Shows what deploying this code would change, and replays its functions over their unfinished runs. Fails for a danger, or a run that would pause. No step runs.",
  )
    .argument("<files...>", "modules that export the functions and tasks")
    .option("--source <name>", "name of the application, as for its workers")
    .option("--source-version <version>", "its version, as for its workers")
    .option("--prune", "its workers prune, and these are all their files")
    .option("--queues <names>", "the queues of its workers, separated by commas", parseList)
    .option("--built-in", "its workers also run the built-in tasks and those of plugins")
    .option(
      "--fail-on-warnings",
      "also fail for changes with which runs would go on, such as added steps",
    )
    .action(async (files: readonly string[], flags: ClientFlags) => {
      const { checkCode } = await import("./deployments/check-code.ts");
      await checkCode(files, flags);
    });
}

interface VersionFlags extends ClientFlags {
  readonly workflowVersion?: number;
}

function showCommand(): Command {
  return withVersion("show", "Prints the definition of a workflow as YAML.")
    .argument("<workflow>", "name of the workflow")
    .action(async (name: string, flags: VersionFlags) => {
      const workflow = await useClient(flags, (client) =>
        client.workflows.get(name, flags.workflowVersion),
      );
      if (flags.json) return writeJson(workflow);
      const { yamlText } = await import("../input/exact-yaml.ts");
      await writeLine(yamlText(workflow.definition));
    });
}

function graphCommand(): Command {
  return withVersion("graph", "Draws the steps of a workflow.")
    .argument("<workflow>", "name of the workflow, or a file with one")
    .action(async (name: string, flags: VersionFlags) => {
      const definitions = /\.(ya?ml|json|[cm]?[jt]s)$/i.test(name)
        ? await definitionsIn(name)
        : [await definitionOf(name, flags)];
      if (flags.json) return writeJson({ items: definitions });
      const { workflowGraphText } = await import("../output/workflow-graph.ts");
      for (const definition of definitions) {
        if (definitions.length > 1) await writeLine(`${paint("bold", definition.name)}\n`);
        await writeLine(
          definition.function
            ? "A durable function has no graph. Its runs show their steps."
            : workflowGraphText(definition),
        );
        if (definitions.length > 1) await writeLine("");
      }
    });
}

function deleteCommand(): Command {
  return clientCommand("delete", "Deletes one version of a workflow. Its active runs continue.")
    .argument("<workflow>", "name of the workflow")
    .argument("<version>", "the version to delete", parseInteger(1, VERSION_MAX))
    .action(async (name: string, version: number, flags: ClientFlags) => {
      await useClient(flags, (client) => client.workflows.delete(name, version));
      if (flags.json) return writeJson({ name, version });
      note(`Version ${version} of workflow ${printable(name)} is deleted.`);
    });
}

async function definitionsIn(file: string): Promise<readonly WorkflowDefinition[]> {
  const { readWorkflowFile, refuseProblems } = await import("../input/workflow-file.ts");
  const { workflows, problems } = await readWorkflowFile(file);
  refuseProblems(problems);
  return workflows;
}

async function definitionOf(name: string, flags: VersionFlags): Promise<WorkflowDefinition> {
  return (await useClient(flags, (client) => client.workflows.get(name, flags.workflowVersion)))
    .definition;
}

function withFiles(command: string, description: string): Command {
  return clientCommand(command, description).argument(
    "<files...>",
    'YAML, JSON, or a module that exports workflows; "-" is standard input',
  );
}

function withVersion(command: string, description: string): Command {
  return clientCommand(command, description).option(
    "--workflow-version <n>",
    "workflow version (default: the latest)",
    parseInteger(1, VERSION_MAX),
  );
}
