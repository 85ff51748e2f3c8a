import type { SessionView } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { note, writeJson, writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";

/** `baton sessions` */
export function createCommand(): Command {
  return new Command("sessions")
    .description("Lists and ends sign-ins to the dashboard, and short-lived tokens.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(revokeCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists the newest 1,000 open sessions.")
    .option("--name <name>", "only the sessions of this identity")
    .action(async (flags: ClientFlags & { readonly name?: string }) => {
      const items = await useClient(flags, (client) => client.sessions.list({ name: flags.name }));
      if (flags.json) return writeView({ items });
      if (items.length === 0) return note("No open sessions.");
      await writeLine(tableText(COLUMNS, items));
    });
}

function revokeCommand(): Command {
  return clientCommand("revoke", "Ends sessions, on all servers within seconds.")
    .argument("<ids...>", "ids of the sessions, see: baton sessions")
    .action(async (ids: readonly string[], flags: ClientFlags) => {
      await useClient(flags, async (client) => {
        for (const id of ids) {
          await client.sessions.revoke(id);
          if (!flags.json) note(`Session ${printable(id)} has ended.`);
        }
      });
      if (flags.json) await writeJson({ ids });
    });
}

const COLUMNS: readonly Column<SessionView>[] = [
  { head: "ID", cell: ({ id }) => id },
  { head: "NAME", cell: ({ name }) => name },
  { head: "ROLES", cell: ({ roles }) => roles.join(",") },
  { head: "OPENED", cell: ({ createdAt }) => (createdAt === undefined ? "" : agoText(createdAt)) },
  { head: "UNTIL", cell: ({ expiresAt }) => expiresAt?.toISOString() ?? "" },
  { head: "OPENED BY", cell: ({ openedBy, issuer }) => openedBy ?? issuer ?? "" },
  { head: "SUBJECT", cell: ({ subject }) => subject ?? "", isElastic: true },
];
