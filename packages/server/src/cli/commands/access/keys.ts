import type { ApiKeyView } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseDuration, parseList } from "../../input/option-values.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import type { Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";
import { tableCommand } from "../../resource-commands.ts";

/** `baton keys` */
export function createCommand(): Command {
  return new Command("keys")
    .description("Manages API keys.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(createKeyCommand())
    .addCommand(revokeCommand());
}

function listCommand(): Command {
  return tableCommand("list", "Lists API keys.", {
    read: (client) => client.keys.list(),
    columns: COLUMNS,
    none: "No API keys. Make one: baton keys create NAME",
  });
}

interface CreateFlags extends ClientFlags {
  readonly role?: readonly string[];
  readonly onlyNamespaces?: readonly string[];
  readonly onlyTasks?: readonly string[];
  readonly expiresIn?: number;
}

function createKeyCommand(): Command {
  return clientCommand("create", "Creates an API key and prints it. It is never shown again.")
    .argument("<name>", "name of the key's user or service")
    .option(
      "--role <names>",
      "its roles, separated by commas: app-worker@baton, app-api@baton, admin, operator, viewer, worker, submitter, emitter@baton, subscriber@baton, or your own (default: submitter)",
      parseList,
    )
    .option("--only-namespaces <names>", "namespaces that it may use (default: all)", parseList)
    .option("--only-tasks <names>", "tasks that it may use (default: all)", parseList)
    .option("--expires-in <duration>", "such as 90d (default: it does not expire)", parseDuration)
    .action(async (name: string, flags: CreateFlags) => {
      const created = await useClient(flags, (client) =>
        client.keys.create({
          name,
          roles: flags.role ?? ["submitter"],
          namespaces: flags.onlyNamespaces,
          tasks: flags.onlyTasks,
          expiresInMs: flags.expiresIn,
        }),
      );
      if (flags.json) return writeJson(created);
      note(`API key ${created.id} of ${printable(name)}, shown only now:`);
      await writeLine(created.key);
    });
}

function revokeCommand(): Command {
  return clientCommand(
    "revoke",
    "Revokes an API key. Workers and watchers that use it are disconnected.",
  )
    .argument("<id>", "id of the key, see: baton keys")
    .action(async (id: string, flags: ClientFlags) => {
      await useClient(flags, (client) => client.keys.revoke(id));
      if (flags.json) return writeJson({ id });
      note(`API key ${printable(id)} is revoked.`);
    });
}

const COLUMNS: readonly Column<ApiKeyView>[] = [
  { head: "ID", cell: ({ id }) => id },
  { head: "NAME", cell: ({ name }) => name },
  { head: "STATE", cell: stateOf },
  { head: "ROLES", cell: ({ roles }) => roles.join(",") },
  { head: "NAMESPACES", cell: ({ namespaces }) => namespaces?.join(",") ?? "all" },
  { head: "TASKS", cell: ({ tasks }) => tasks?.join(",") ?? "all" },
  {
    head: "LAST USED",
    cell: ({ lastUsedAt }) => (lastUsedAt === undefined ? "never" : agoText(lastUsedAt)),
  },
];

function stateOf({ revokedAt, expiresAt }: ApiKeyView): string {
  if (revokedAt !== undefined) return "revoked";
  if (expiresAt === undefined) return "valid";
  return expiresAt.getTime() <= Date.now() ? "expired" : `until ${expiresAt.toISOString()}`;
}
