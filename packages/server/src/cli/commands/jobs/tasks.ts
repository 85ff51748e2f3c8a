import type { TaskDefinition } from "@baton/sdk";
import { FAILURE_HOOK_PREFIX, optionsAt, pickOptions } from "@baton/sdk/internal";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { note, writeLine, writeView } from "../../output/output.ts";
import { sheetText, tableText, type Column } from "../../output/table.ts";
import { commandName, printable } from "../../output/terminal.ts";
import { durationText } from "../../output/time-text.ts";

/** `baton tasks` */
export function createCommand(): Command {
  return clientCommand("tasks", "Lists tasks, or shows one task with its input schema.")
    .argument("[task]", "name of a task")
    .addCommand(deleteCommand())
    .action(async (name: string | undefined, flags: ClientFlags) => {
      if (name !== undefined) return printTask(name, flags);
      const tasks = await useClient(flags, (client) => client.tasks.list());
      if (flags.json) return writeView({ items: tasks.map(withoutEmptyWants).map(taskJson) });
      if (tasks.length === 0)
        return note(`No tasks. "${commandName()} worker" starts a worker with some.`);
      await writeLine(tableText(COLUMNS, tasks));
    });
}

function deleteCommand(): Command {
  return clientCommand("delete", "Deletes a task that has left the code, with its limits.")
    .argument("[name]", "name of the task")
    .action(async (name: string | undefined, _flags: unknown, command: Command) => {
      // `baton tasks` has the same options, and takes them wherever they stand.
      const flags = command.optsWithGlobals<ClientFlags>();
      // Without an argument, `baton tasks delete` shows the task that is named "delete".
      if (name === undefined) return printTask("delete", flags);
      const { wasPresent } = await useClient(flags, (client) => client.tasks.delete(name));
      if (flags.json) return writeView({ name, wasPresent });
      note(`Task ${printable(name)} ${wasPresent ? "is deleted" : "does not exist"}.`);
    });
}

async function printTask(name: string, flags: ClientFlags): Promise<void> {
  const task = withoutEmptyWants(await useClient(flags, (client) => client.tasks.get(name)));
  if (flags.json) return writeView(taskJson(task));
  const { inputSchema } = task;
  await writeLine(
    sheetText([
      ["task", task.name],
      ["description", task.description],
      ...Object.entries(pickOptions(optionsAt("task"), task)).map(optionRow),
      ["batch", task.batch && JSON.stringify(task.batch)],
      ["failure hook", task.hasFailureHook === true ? FAILURE_HOOK_PREFIX + task.name : undefined],
      ["limits", task.limits && JSON.stringify(task.limits)],
      ["notify", task.notify?.join(", ")],
      ["input", inputSchema === undefined ? "any JSON" : JSON.stringify(inputSchema, undefined, 2)],
    ]),
  );
}

const COLUMNS: readonly Column<TaskDefinition>[] = [
  { head: "TASK", cell: ({ name }) => name },
  {
    head: "MAX ATTEMPTS",
    cell: ({ maxAttempts }) => maxAttempts?.toString() ?? "default",
    align: "right",
  },
  { head: "DESCRIPTION", cell: ({ description }) => description ?? "", isElastic: true },
];

function optionRow([name, value]: readonly [string, unknown]): readonly [string, string] {
  const words = name.replace(/Ms$/, "").replaceAll(/[A-Z]/g, " $&").toLowerCase();
  if (name.endsWith("Ms")) return [words, value === 0 ? "none" : durationText(Number(value))];
  return [words, typeof value === "string" ? value : JSON.stringify(value)];
}

function taskJson({ notify = [], limits = [], ...task }: TaskDefinition): object {
  return { ...task, notify, limits };
}

/** The SDK reports an unset `requires` or `prefers` as `{}`, and unset `slots` as 0. They must not be printed as values. */
function withoutEmptyWants(task: TaskDefinition): TaskDefinition {
  const [requires, prefers] = [task.requires, task.prefers].map((labels = {}) =>
    Object.keys(labels).length === 0 ? undefined : labels,
  );
  return { ...task, requires, prefers, slots: task.slots === 0 ? undefined : task.slots };
}
