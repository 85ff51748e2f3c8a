import type { ServerView } from "@baton/sdk";
import type { Command } from "commander";

import { drainState } from "../cluster/server-drain.ts";
import type { Column } from "../output/table.ts";
import { agoText } from "../output/time-text.ts";
import { tableCommand } from "../resource-commands.ts";

/** `baton servers` */
export function createCommand(): Command {
  return tableCommand("servers", "Lists the servers that share this database.", {
    read: (client) => client.servers(),
    columns: COLUMNS,
  });
}

const COLUMNS: readonly Column<ServerView>[] = [
  { head: "SERVER", cell: ({ name }) => name },
  { head: "ID", cell: ({ id }) => id },
  {
    head: "STATE",
    cell: (server) => (server.isAlive ? (drainState(server) ?? "alive") : "gone"),
    style: ({ isAlive }) => (isAlive ? "green" : "red"),
  },
  { head: "VERSION", cell: ({ version }) => version },
  { head: "WORKERS", cell: ({ workerCount }) => String(workerCount), align: "right" },
  { head: "STARTED", cell: ({ startedAt }) => agoText(startedAt) },
  { head: "RENEWED", cell: ({ renewedAt }) => agoText(renewedAt) },
];
