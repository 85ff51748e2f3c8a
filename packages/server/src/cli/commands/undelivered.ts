import type { UndeliveredItem } from "@baton/sdk";
import { Command } from "commander";

import { LIST_LIMIT_MAX } from "../../base/limits.ts";
import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { limitOption, noteMore, take } from "../input/list-limit.ts";
import { countText } from "../../base/count-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { agoText } from "../output/time-text.ts";

type Flags = ClientFlags & { readonly loop?: string };

/** `baton undelivered` */
export function createCommand(): Command {
  return new Command("undelivered")
    .description("Lists and resends undelivered notifications, events and broker messages.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(resendCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists undelivered items, newest first.")
    .option("--loop <name>", "only the items of this loop")
    .addOption(limitOption())
    .action(async (flags: Flags & { readonly limit: number }) => {
      const { items, hasMore } = await useClient(flags, (client) =>
        take(client.undelivered.list({ loop: flags.loop }), flags.limit),
      );
      if (flags.json) return writeJson({ items, hasMore });
      if (items.length === 0) return note("No undelivered items.");
      await writeLine(tableText(COLUMNS, items));
      if (hasMore) noteMore();
    });
}

function resendCommand(): Command {
  return clientCommand("resend", "Sends undelivered items again.")
    .argument("[ids...]", "ids of the items")
    .option("--loop <name>", "all items of this loop")
    .action(async (given: readonly string[], flags: Flags, command: Command) => {
      const { loop } = flags;
      if ((given.length === 0) === (loop === undefined))
        command.error("Give either ids or --loop.");
      const wanted = [...given];
      const ids: string[] = [];
      await useClient(flags, async (client) => {
        if (loop !== undefined)
          for await (const { id } of client.undelivered.list({ loop })) wanted.unshift(id);
        for (let start = 0; start < wanted.length; start += LIST_LIMIT_MAX)
          ids.push(
            ...(await client.undelivered.resend(wanted.slice(start, start + LIST_LIMIT_MAX))),
          );
      });
      if (flags.json) return writeJson({ ids });
      const skipped = wanted.length - ids.length;
      await writeLine(
        `Resending ${countText(ids.length, "item", "items")}.${skipped > 0 ? ` Skipped ${skipped}: unknown, or resent before.` : ""}`,
      );
    });
}

const COLUMNS: readonly Column<UndeliveredItem>[] = [
  { head: "ID", cell: ({ id }) => id },
  { head: "AT", cell: ({ at }) => agoText(at) },
  { head: "LOOP", cell: ({ loop }) => loop },
  { head: "ITEM", cell: ({ item }) => item },
  {
    head: "REASON",
    cell: ({ isResending, reason = "" }) => (isResending ? "(resending)" : reason),
    isElastic: true,
  },
];
