import type { ChannelsAndRules, Delivery } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { EXIT } from "../exit-codes.ts";
import { limitOption, noteMore, take } from "../input/list-limit.ts";
import { countText } from "../../base/count-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { agoText } from "../output/time-text.ts";

/** `baton channels` */
export function createCommand(): Command {
  return new Command("channels")
    .description("Manages notification channels and rules.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(applyCommand())
    .addCommand(testCommand())
    .addCommand(deliveriesCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists channels and the rules that use them.").action(
    async (flags: ClientFlags) => {
      await print(await useClient(flags, (client) => client.channels.list()), flags);
    },
  );
}

function applyCommand(): Command {
  return clientCommand("apply", "Creates or replaces the channels and rules in a file.")
    .argument("<file>", 'YAML or JSON with "channels" and "rules", or "-" for standard input')
    .option("--prune", "delete the namespace's channels and rules that the file does not list")
    .action(async (file: string, flags: ClientFlags & { readonly prune?: boolean }) => {
      const { readShapedFile, withLines } = await import("../input/definitions.ts");
      const { ChannelsFile } = await import("../input/channels-file.ts");
      const { value, placed } = await readShapedFile(file, ChannelsFile, "channels");
      const applied = await useClient(flags, (client) =>
        client.channels.apply(value, { prune: flags.prune }),
      ).catch((error: unknown) => {
        throw withLines(error, placed);
      });
      await print(applied, flags);
      const kept = (["channels", "rules"] as const).flatMap((kind) => {
        const listed = new Set(value[kind].map(({ name }) => name));
        return applied[kind].map(({ name }) => name).filter((name) => !listed.has(name));
      });
      if (kept.length > 0 && !flags.json)
        note(`Not in the file, and kept: ${kept.join(", ")}. To delete them, add --prune.`);
    });
}

function testCommand(): Command {
  return clientCommand("test", "Sends a test message.")
    .argument("<channel>", "name of the channel")
    .action(async (name: string, flags: ClientFlags) => {
      const delivery = await useClient(flags, (client) => client.channels.test(name));
      const { outcome, error, durationMs, recipient } = delivery;
      if (outcome !== "delivered") process.exitCode = EXIT.failed;
      if (flags.json) return writeJson(delivery);
      await writeLine(
        outcome === "delivered"
          ? `Delivered in ${durationMs} ms.`
          : `Not delivered${recipient === undefined ? "" : ` to ${recipient}`}: ${error}`,
      );
    });
}

interface DeliveriesFlags extends ClientFlags {
  readonly channel?: string;
  readonly limit: number;
}

function deliveriesCommand(): Command {
  return clientCommand("deliveries", "Lists delivery attempts, newest first.")
    .option("--channel <name>", "only deliveries to this channel")
    .addOption(limitOption())
    .action(async (flags: DeliveriesFlags) => {
      const { items, hasMore } = await useClient(flags, (client) =>
        take(client.channels.deliveries({ channel: flags.channel }), flags.limit),
      );
      if (flags.json) return writeJson({ items, hasMore });
      if (items.length === 0) return note("No messages yet.");
      await writeLine(tableText(DELIVERY_COLUMNS, items));
      if (hasMore) noteMore();
    });
}

const DELIVERY_COLUMNS: readonly Column<Delivery>[] = [
  { head: "AT", cell: ({ at }) => agoText(at) },
  {
    head: "CHANNEL",
    cell: ({ channel, recipient }) =>
      recipient === undefined ? channel : `${channel} (${recipient})`,
  },
  { head: "TITLE", cell: ({ title }) => title },
  { head: "ATTEMPT", cell: ({ attempt }) => String(attempt) },
  {
    head: "RESULT",
    cell: ({ outcome, error }) => (error === undefined ? outcome : `${outcome}: ${error}`),
    style: ({ outcome }) => (outcome === "delivered" ? "green" : "red"),
  },
];

async function print({ channels, rules }: ChannelsAndRules, flags: ClientFlags): Promise<void> {
  if (flags.json) return writeJson({ channels, rules });
  if (channels.length === 0)
    return note("No channels. docs/notifications.md shows how to make one.");
  const used = channels.map(({ name, kind }) => ({
    name,
    kind,
    rules: rules.filter((rule) => rule.channels.includes(name)).map((rule) => rule.name),
  }));
  await writeLine(
    tableText(
      [
        { head: "CHANNEL", cell: ({ name }) => name },
        { head: "KIND", cell: ({ kind }) => kind },
        { head: "RULES", cell: (channel) => channel.rules.join(", ") },
      ],
      used,
    ),
  );
  const idle = used.filter((channel) => channel.rules.length === 0).length;
  if (idle > 0) note(`${countText(idle, "channel")} without a rule: nothing is sent through it.`);
}
