import type { RoleView } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseList } from "../../input/option-values.ts";
import { note, writeJson, writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";

/** `baton roles` */
export function createCommand(): Command {
  return new Command("roles")
    .description("Manages roles: named sets of permissions.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(putCommand())
    .addCommand(deleteCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists roles.").action(async (flags: ClientFlags) => {
    const roles = await useClient(flags, (client) => client.roles.list());
    await (flags.json ? writeView({ items: roles }) : writeLine(tableText(COLUMNS, roles)));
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

function deleteCommand(): Command {
  return clientCommand("delete", "Deletes a role. Keys with this role lose its permissions.")
    .argument("<name>", "name of the role")
    .action(async (name: string, flags: ClientFlags) => {
      await useClient(flags, (client) => client.roles.delete(name));
      if (flags.json) return writeJson({ name });
      note(`Role ${printable(name)} is deleted.`);
    });
}

const COLUMNS: readonly Column<RoleView>[] = [
  { head: "ROLE", cell: ({ name }) => name },
  { head: "PERMISSIONS", cell: ({ permissions }) => permissions.join(" "), isElastic: true },
];
