import { createInterface } from "node:readline/promises";

import { BatonError, type ApiKeyView, type Client } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseDuration, parseList } from "../../input/option-values.ts";
import { note, writeJson, writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";

/** `baton keys` */
export function createCommand(): Command {
  return new Command("keys")
    .description("Manages API keys.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(createKeyCommand())
    .addCommand(revokeCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists API keys.")
    .option("--created-with <id>", "only the keys that a revocation of this key would end too")
    .action(async (flags: ClientFlags & { readonly createdWith?: string }) => {
      const { createdWith } = flags;
      const items = await useClient(flags, (client) => client.keys.list({ createdWith }));
      if (flags.json) return writeView({ items });
      if (items.length > 0) return writeLine(tableText(COLUMNS, items));
      return note(
        createdWith === undefined
          ? "No API keys. Make one: baton keys create NAME"
          : "No valid key was created with it.",
      );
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

interface RevokeFlags extends ClientFlags {
  readonly keep?: readonly string[];
  readonly force?: true;
}

function revokeCommand(): Command {
  return clientCommand(
    "revoke",
    "Revokes an API key, and the keys that were created with it. Workers and watchers that use them are disconnected.",
  )
    .argument("<id>", "id of the key, see: baton keys")
    .option("--keep <ids>", "created keys that stay valid, separated by commas, or all", parseList)
    .option("--force", "do not ask, and revoke even the last administrator")
    .action(async (id: string, flags: RevokeFlags) => {
      const { keep, force } = flags;
      const isUndecided = process.stdin.isTTY && (keep ?? force) === undefined;
      const createdKeyIds = await useClient(flags, async (client) =>
        isUndecided && !(await isConfirmed(client, id))
          ? undefined
          : client.keys.revoke(id, { keep, force }),
      );
      if (createdKeyIds === undefined)
        return note("Nothing was changed. Name the keys that should stay valid with --keep.");
      if (flags.json) return writeJson({ id, createdKeyIds });
      note(`API key ${printable(id)} is revoked.`);
      if (createdKeyIds.length > 0)
        note(`So are the keys that were created with it: ${createdKeyIds.join(", ")}`);
    });
}

/** Shows the keys that would end with this one, and asks if there are any. */
async function isConfirmed(client: Client, id: string): Promise<boolean> {
  const created = await client.keys.list({ createdWith: id }).catch((error: unknown) => {
    if (!(error instanceof BatonError) || error.code !== "permission_denied") throw error;
    return undefined;
  });
  if (created?.length === 0) return true;
  note(created ? tableText(COLUMNS, created) : "You may not list the keys that it has created.");
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = await terminal.question("Revoke it, and the keys that it has created? [y/N] ");
    return /^y(es)?$/i.test(answer.trim());
  } finally {
    terminal.close();
  }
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
