import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";

import { Command } from "commander";

import { reasonOf } from "../../base/error-reason.ts";
import { readProject } from "../init/read-project.ts";
import { starterFor, type StarterFile } from "../init/starter.ts";
import { note, writeLine } from "../output/output.ts";
import { commandName } from "../output/terminal.ts";
import { usageError, CliError } from "../../base/shell/cli-error.ts";

/** `baton init` */
export function createCommand(): Command {
  return new Command("init")
    .description(
      "Adds a task, a durable function and a test to the project in this directory. Overwrites nothing.",
    )
    .action(init);
}

async function init(): Promise<void> {
  const project = readProject();
  if (project.hasPython && !project.hasManifest)
    throw usageError('This is a Python project: run "batonq init".');
  const { tasks, test, testCommand } = starterFor(project);
  await create(tasks);
  // A file with other content may lack the tasks that the test and the commands name.
  const text = await readFile(tasks.path, "utf8").catch(() => "");
  const isStarter = text.replaceAll("\r\n", "\n") === tasks.text;
  if (isStarter) await create(test);
  if (project.hasPython) note('For tasks in Python, run "batonq init".');
  if (!project.hasSdk)
    note("@baton/sdk is not installed in this project. Install it first: see docs/install.md.");
  const baton = commandName();
  if (existsSync(test.path)) await writeLine(`\nRun the test:\n  ${testCommand}`);
  await writeLine(`\nStart Baton:\n  ${baton} dev --watch --tasks ${tasks.path}`);
  if (!isStarter) return;
  await writeLine("\nThen, in another terminal:");
  await writeLine(`  ${baton} submit greet '{"name":"Ada"}' --wait`);
  await writeLine(`  ${baton} runs start welcome '{"name":"Ada"}' --wait`);
}

async function create({ path, text }: StarterFile): Promise<void> {
  try {
    await writeFile(path, text, { flag: "wx" });
  } catch (cause) {
    if (cause instanceof Error && "code" in cause && cause.code === "EEXIST")
      return writeLine(`Kept ${path}, which already exists.`);
    const message = `Cannot write ${path}: ${reasonOf(cause)}`;
    throw new CliError("invalid_file", message, { path }, { cause });
  }
  await writeLine(`Created ${path}.`);
}
