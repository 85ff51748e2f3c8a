import type { NamespaceView } from "@baton/sdk";
import type { Command } from "commander";

import type { Column } from "../../output/table.ts";
import { agoText } from "../../output/time-text.ts";
import { tableCommand } from "../../resource-commands.ts";

/** `baton namespaces` */
export function createCommand(): Command {
  return tableCommand("namespaces", "Lists all namespaces.", {
    read: (client) => client.namespaces(),
    columns: COLUMNS,
  });
}

const COLUMNS: readonly Column<NamespaceView>[] = [
  { head: "NAMESPACE", cell: ({ name }) => name },
  { head: "CREATED", cell: ({ createdAt }) => agoText(createdAt) },
];
