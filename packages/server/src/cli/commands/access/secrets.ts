import { BatonError, type SecretView } from "@baton/sdk";
import { Command, Option } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { readHidden } from "../../input/hidden-input.ts";
import { parseList } from "../../input/option-values.ts";
import { note, writeJson } from "../../output/output.ts";
import type { Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";
import { tableCommand } from "../../resource-commands.ts";

/** `baton secrets` */
export function createCommand(): Command {
  return new Command("secrets")
    .description("Manages secrets, which job inputs reference with secret(name).")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(setCommand())
    .addCommand(deleteCommand())
    .addCommand(rotateKeyCommand());
}

function listCommand(): Command {
  return tableCommand("list", "Lists secrets, without their values.", {
    read: (client) => client.secrets.list(),
    columns: COLUMNS,
    none: "No secrets.",
    json: (secret) => ({ ...secretJson(secret), usedBy: secret.usedBy }),
  });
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
      "tasks, webhook:<name> and channel:<name> that get the value; a new secret needs this or --all-tasks",
      parseList,
    )
    .addOption(new Option("--all-tasks", "let every task get the value").conflicts("onlyTasks"))
    .action(async (name: string, flags: SetFlags) => {
      // `echo` and most files end with a line feed that is not meant.
      const value = (await readHidden("Value")).replace(/\r?\n$/, "");
      const tasks = flags.allTasks === true ? [] : flags.onlyTasks;
      const secret = await useClient(flags, (client) => client.secrets.set(name, value, { tasks }));
      if (secret.warning !== undefined) note(secret.warning);
      if (flags.json) return writeJson(secretJson(secret));
      note(
        `Secret ${printable(name)} is set. In a job's input, pass the SDK's secret("${printable(name)}").\n` +
          `Without an SDK, write \${secret.${printable(name)}} and set the job option fillSecrets.`,
      );
    });
}

function deleteCommand(): Command {
  return clientCommand(
    "delete",
    "Deletes a secret. The jobs, channels and webhooks that reference it fail.",
  )
    .argument("<name>", "name of the secret")
    .action(async (name: string, flags: ClientFlags) => {
      const usedBy = await useClient(flags, async (client) => {
        // A caller may have the permission to delete secrets without that to list them.
        const secrets = await client.secrets.list().catch((error: unknown) => {
          if (error instanceof BatonError && error.code === "permission_denied") return [];
          throw error;
        });
        await client.secrets.delete(name);
        return secrets.find((one) => one.name === name)?.usedBy ?? [];
      });
      if (usedBy.length > 0)
        note(`These still reference the deleted secret: ${printable(usedBy.join(", "))}.`);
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
  { head: "USED BY", cell: ({ usedBy }) => usedBy.join(", "), isElastic: true },
  { head: "SET", cell: ({ updatedAt }) => agoText(updatedAt) },
  { head: "BY", cell: ({ updatedBy }) => updatedBy, isElastic: true },
];

function secretJson({ name, tasks, updatedAt, updatedBy }: SecretView): object {
  return { name, tasks, updatedAt: updatedAt ?? null, updatedBy };
}
