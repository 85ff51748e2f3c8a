import type { SecretView } from "@baton/sdk";
import { Command, Option } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { readHidden } from "../../input/hidden-input.ts";
import { parseList } from "../../input/option-values.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";

/** `baton secrets` */
export function createCommand(): Command {
  return new Command("secrets")
    .description("Manages secrets, which job inputs reference as ${secret.name}.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(setCommand())
    .addCommand(deleteCommand())
    .addCommand(rotateKeyCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists secrets, without their values.").action(
    async (flags: ClientFlags) => {
      const secrets = await useClient(flags, (client) => client.secrets.list());
      if (flags.json) return writeJson({ items: secrets.map(secretJson) });
      if (secrets.length === 0) return note("No secrets.");
      await writeLine(tableText(COLUMNS, secrets));
    },
  );
}

interface SetFlags extends ClientFlags {
  readonly onlyTasks?: readonly string[];
  readonly allTasks?: boolean;
}

function setCommand(): Command {
  return clientCommand(
    "set",
    "Creates or replaces a secret. Reads its value from the terminal or from a pipe.",
  )
    .argument("<name>", "name of the secret")
    .option(
      "--only-tasks <names>",
      "tasks whose jobs get the value (default: as before, or all)",
      parseList,
    )
    .addOption(new Option("--all-tasks", "lift the restriction to tasks").conflicts("onlyTasks"))
    .action(async (name: string, flags: SetFlags) => {
      // `echo` and most files end with a line feed that is not meant.
      const value = (await readHidden("Value")).replace(/\r?\n$/, "");
      const tasks = flags.allTasks === true ? [] : flags.onlyTasks;
      const secret = await useClient(flags, (client) => client.secrets.set(name, value, { tasks }));
      if (secret.warning !== undefined) note(secret.warning);
      if (flags.json) return writeJson(secretJson(secret));
      note(
        `Secret ${printable(name)} is set. In a job's input, write \${secret.${printable(name)}}.`,
      );
    });
}

function deleteCommand(): Command {
  return clientCommand("delete", "Deletes a secret. Jobs that reference it fail.")
    .argument("<name>", "name of the secret")
    .action(async (name: string, flags: ClientFlags) => {
      await useClient(flags, (client) => client.secrets.delete(name));
      if (flags.json) return writeJson({ name });
      note(`Secret ${printable(name)} is deleted.`);
    });
}

function rotateKeyCommand(): Command {
  return clientCommand(
    "rotate-key",
    "Encrypts all secrets with the first key of BATON_SECRETS_KEY. After that, you can remove the other keys.",
  ).action(async (flags: ClientFlags) => {
    await useClient(flags, (client) => client.secrets.rotateKey());
    if (flags.json) return writeJson({});
    note("All secrets are encrypted with the newest key. You can remove older keys.");
  });
}

const COLUMNS: readonly Column<SecretView>[] = [
  { head: "SECRET", cell: ({ name }) => name },
  { head: "TASKS", cell: ({ tasks }) => tasks.join(", ") || "all", isElastic: true },
  { head: "SET", cell: ({ updatedAt }) => (updatedAt === undefined ? "" : agoText(updatedAt)) },
  { head: "BY", cell: ({ updatedBy }) => updatedBy, isElastic: true },
];

function secretJson({ name, tasks, updatedAt, updatedBy }: SecretView): object {
  return { name, tasks, updatedAt: updatedAt ?? null, updatedBy };
}
