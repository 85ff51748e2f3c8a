import type { RoleView } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseList } from "../../input/option-values.ts";
import { note, writeView } from "../../output/output.ts";
import type { Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { deleteCommand, tableCommand } from "../../resource-commands.ts";

/** `baton roles` */
export function createCommand(): Command {
  return new Command("roles")
    .description("Manages roles: named sets of permissions.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(putCommand())
    .addCommand(deleteCommand("Role", "Deletes a role. Keys with this role lose its permissions."));
}

function listCommand(): Command {
  return tableCommand("list", "Lists roles.", {
    read: (client) => client.roles.list(),
    columns: COLUMNS,
  });
}

interface PutFlags extends ClientFlags {
  readonly permissions: readonly string[];
  readonly description?: string;
}

function putCommand(): Command {
  return clientCommand("put", "Creates a role, or replaces its permissions.")
    .argument("<name>", "name of the role; identity provider groups map to it by name")
    .requiredOption("--permissions <names>", "separated by commas", parseList)
    .option("--description <text>", "what the role is for")
    .action(async (name: string, { permissions, description, ...flags }: PutFlags) => {
      const role = await useClient(flags, (client) =>
        client.roles.put({ name, permissions, description }),
      );
      if (flags.json) return writeView(role);
      note(`Role ${printable(name)} has ${role.permissions.length} permissions.`);
    });
}

const COLUMNS: readonly Column<RoleView>[] = [
  { head: "ROLE", cell: ({ name }) => name },
  { head: "PERMISSIONS", cell: ({ permissions }) => permissions.join(" "), isElastic: true },
];
