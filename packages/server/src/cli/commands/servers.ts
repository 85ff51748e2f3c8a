import type { ServerView } from "@baton/sdk";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { writeLine, writeView } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { agoText } from "../output/time-text.ts";

/** `baton servers` */
export function createCommand(): Command {
  return clientCommand("servers", "Lists the servers that share this database.").action(
    async (flags: ClientFlags) => {
      const servers = await useClient(flags, (client) => client.servers());
      await (flags.json ? writeView({ items: servers }) : writeLine(tableText(COLUMNS, servers)));
    },
  );
}

const COLUMNS: readonly Column<ServerView>[] = [
  { head: "SERVER", cell: ({ name }) => name },
  { head: "ID", cell: ({ id }) => id },
  {
    head: "STATE",
    cell: ({ isAlive }) => (isAlive ? "alive" : "gone"),
    style: ({ isAlive }) => (isAlive ? "green" : "red"),
  },
  { head: "VERSION", cell: ({ version }) => version },
  { head: "WORKERS", cell: ({ workerCount }) => String(workerCount), align: "right" },
  { head: "STARTED", cell: ({ startedAt }) => agoOrNothing(startedAt) },
  { head: "RENEWED", cell: ({ renewedAt }) => agoOrNothing(renewedAt) },
];

function agoOrNothing(instant: Date | undefined): string {
  return instant === undefined ? "" : agoText(instant);
}
