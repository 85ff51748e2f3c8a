import type { NamespaceView } from "@baton/sdk";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { agoText } from "../../output/time-text.ts";

/** `baton namespaces` */
export function createCommand(): Command {
  return clientCommand("namespaces", "Lists all namespaces.").action(async (flags: ClientFlags) => {
    const namespaces = await useClient(flags, (client) => client.namespaces());
    await (flags.json
      ? writeView({ items: namespaces })
      : writeLine(tableText(COLUMNS, namespaces)));
  });
}

const COLUMNS: readonly Column<NamespaceView>[] = [
  { head: "NAMESPACE", cell: ({ name }) => name },
  {
    head: "CREATED",
    cell: ({ createdAt }) => (createdAt === undefined ? "" : agoText(createdAt)),
  },
];
