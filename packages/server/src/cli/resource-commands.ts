/** The commands that most resources have in the same form. */
import type { Client } from "@baton/sdk";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "./client.ts";
import { note, writeJson, writeLine, writeView } from "./output/output.ts";
import { tableText, type Column } from "./output/table.ts";
import { printable } from "./output/terminal.ts";

interface List<Item> {
  readonly read: (client: Client) => Promise<readonly Item[]>;
  readonly columns: readonly Column<Item>[];
  /** Said in place of an empty table. */
  readonly none?: string;
  /** An item for `--json`. @default the item itself */
  readonly json?: (item: Item) => object;
}

/** Prints a whole list: as a table, or with `--json` as `{ items }`. */
export function tableCommand<Item>(name: string, description: string, list: List<Item>): Command {
  const { read, columns, none, json } = list;
  return clientCommand(name, description).action(async (flags: ClientFlags) => {
    const items = await useClient(flags, read);
    if (flags.json) return writeView({ items: json ? items.map(json) : items });
    if (items.length === 0 && none !== undefined) return note(none);
    await writeLine(tableText(columns, items));
  });
}

const DELETES = {
  Limit: (client, name) => client.limits.delete(name),
  Role: (client, name) => client.roles.delete(name),
  Webhook: (client, name) => client.webhooks.delete(name),
} satisfies Record<string, (client: Client, name: string) => Promise<void>>;

/** `delete <name>` */
export function deleteCommand(noun: keyof typeof DELETES, description: string): Command {
  return clientCommand("delete", description)
    .argument("<name>", `name of the ${noun.toLowerCase()}`)
    .action(async (name: string, flags: ClientFlags) => {
      await useClient(flags, (client) => DELETES[noun](client, name));
      if (flags.json) return writeJson({ name });
      note(`${noun} ${printable(name)} is deleted.`);
    });
}
