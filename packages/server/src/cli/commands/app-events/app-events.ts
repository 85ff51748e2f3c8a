import type {
  AppEvent,
  AppEventDelivery,
  AppEventFilter,
  AppSubscription,
  AppSubscriptionSpec,
  Client,
} from "@baton/sdk";
import { RUN_OPTIONS, START_OPTIONS } from "@baton/sdk/internal";
import { Command, Option } from "commander";

import { COUNT_MAX } from "../../../base/limits.ts";
import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { limitOption, noteMore, take } from "../../input/list-limit.ts";
import { countText } from "../../../base/count-text.ts";
import { hintText } from "../../output/hint-text.ts";
import { parseJsonText } from "../../output/json-text.ts";
import { optionsOfFlags, withOptionFlags } from "../../input/option-flags.ts";
import { note, writeJson, writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";
import { tableCommand } from "../../resource-commands.ts";
import { CliError } from "../../../base/shell/cli-error.ts";
import { deleteCommand } from "./delete.ts";

/** `baton app-events` */
export function createCommand(): Command {
  return new Command("app-events")
    .description("Shows app events, repairs their deliveries, and manages subscriptions.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(getCommand())
    .addCommand(
      repairCommand("retry", "Retries quarantined deliveries.").option(
        "--untaken",
        "replay events that nothing took",
      ),
    )
    .addCommand(repairCommand("dismiss", "Gives up quarantined deliveries."))
    .addCommand(deleteCommand())
    .addCommand(
      tableCommand("subscriptions", "Lists subscriptions.", {
        read: (client) => client.appEvents.subscriptions(),
        columns: SUBSCRIPTION_COLUMNS,
        none: "No subscriptions. See: baton app-events subscribe --help",
      }),
    )
    .addCommand(subscribeCommand())
    .addCommand(unsubscribeCommand())
    .addCommand(replayCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists app events, newest first.")
    .option("--name <name>", "only events of this name")
    .addOption(
      new Option(
        "--only <which>",
        "only those without subscribers, or with such deliveries",
      ).choices(["untaken", "pending", "quarantined"]),
    )
    .addOption(limitOption())
    .action(async (flags: ClientFlags & AppEventFilter & { readonly limit: number }) => {
      const { name, only, limit } = flags;
      const { items, hasMore } = await useClient(flags, (client) =>
        take(client.appEvents.list({ name, only }), limit),
      );
      if (flags.json) return writeView({ items, hasMore });
      await writeEvents(items, flags);
      if (hasMore) noteMore();
    });
}

function getCommand(): Command {
  return clientCommand("get", "Shows an app event with its deliveries.")
    .argument("<name>", "name of the event")
    .argument("<id>", "its id")
    .action(async (name: string, id: string, flags: ClientFlags) => {
      const event = await useClient(flags, (client) => client.appEvents.get(name, id));
      if (flags.json) return writeView(event);
      await writeEvents([event], flags);
      if (event.payload !== undefined)
        await writeLine(`\n${printable(JSON.stringify(event.payload))}`);
      if (event.deliveries.length > 0)
        await writeLine(`\n${tableText(DELIVERY_COLUMNS, event.deliveries)}`);
      for (const { limit, key } of event.blockedKeys)
        await writeLine(
          printable(
            `It blocks ${key ? `the key ${JSON.stringify(key)}` : "a key"} of the limit "${limit}".`,
          ),
        );
    });
}

const REPAIRS = {
  retry: (client: Client, name: string, id: string, untaken?: true) =>
    client.appEvents.retry(name, id, { untaken }),
  dismiss: (client: Client, name: string, id: string) => client.appEvents.dismiss(name, id),
};

function repairCommand(action: keyof typeof REPAIRS, description: string): Command {
  const repair = async (
    client: Client,
    name: string,
    id: string | undefined,
    untaken: true | undefined,
  ): Promise<AppEvent[]> => {
    const events =
      id === undefined
        ? await Array.fromAsync(
            client.appEvents.list({ name, only: untaken ? "untaken" : "quarantined" }),
          )
        : [{ id }];
    const repaired: AppEvent[] = [];
    for (const event of events.toReversed())
      repaired.push(await REPAIRS[action](client, name, event.id, untaken));
    return repaired;
  };
  return clientCommand(action, description)
    .argument("<name>", "name of the event")
    .argument("[id]", "its id")
    .option("--all", "of all events of this name, oldest first")
    .action(
      async (
        name: string,
        id: string | undefined,
        flags: ClientFlags & { readonly all?: true; readonly untaken?: true },
      ) => {
        if ((id === undefined) === (flags.all === undefined))
          throw new CliError("invalid_argument", "Give either an id or --all.");
        const items = await useClient(flags, (client) => repair(client, name, id, flags.untaken));
        await writeEvents(items, flags);
        if (action === "retry" && items.some(({ subscriberCount }) => subscriberCount === 0))
          note(
            flags.untaken
              ? "Events without subscribers were dismissed, or still match nothing."
              : "Nothing took this event. To replay it, add --untaken.",
          );
        const refused = items
          .flatMap(({ deliveries }) => deliveries)
          .find(({ state }) => state === "quarantined");
        if (refused !== undefined)
          throw new CliError(
            "change_refused",
            `Still quarantined: ${printable(refused.error ?? refused.errorCode ?? "")}`,
          );
      },
    );
}

const START_FLAGS = {
  ...START_OPTIONS.workflow,
  ...START_OPTIONS.task,
  onConflict: RUN_OPTIONS.onConflict,
};

function subscribeCommand(): Command {
  const command = clientCommand(
    "subscribe",
    "Lets an event start a task or workflow, and prints the subscription's id.",
  )
    .argument("<event>", "name of the event")
    .option("--task <task>", "submit a job of this task")
    .option("--workflow <workflow>", "start a run of this workflow")
    .option("--filter <condition>", "ignore events for which this is false")
    .option("--input <json>", "template of the input (default: the payload)");
  return withOptionFlags(command, START_FLAGS, "Job or run").action(
    async (
      event: string,
      flags: ClientFlags & Omit<AppSubscriptionSpec, "event"> & { readonly input?: string },
    ) => {
      const { task, workflow, filter } = flags;
      const input = flags.input === undefined ? undefined : parseJsonText(flags.input, "--input");
      const saved = await useClient(flags, (client) =>
        client.appEvents.subscribe({
          event,
          task,
          workflow,
          filter,
          input,
          ...optionsOfFlags(START_FLAGS, flags),
        }),
      );
      await (flags.json ? writeView(saved) : writeLine(saved.id));
    },
  );
}

function unsubscribeCommand(): Command {
  return clientCommand("unsubscribe", "Deletes a subscription. Unfinished runs keep theirs.")
    .argument("<id>", "id of the subscription")
    .action(async (id: string, flags: ClientFlags) => {
      await useClient(flags, (client) => client.appEvents.unsubscribe(id));
      if (flags.json) return writeJson({ id });
      note(
        `The subscription is deleted. If code declares it, see: ${hintText({ name: "deployments" }, flags)}`,
      );
    });
}

function replayCommand(): Command {
  return clientCommand(
    "replay",
    "Delivers the events that a subscription has missed while it was inactive.",
  )
    .argument("<id>", "id of the subscription")
    .option("--dismiss", "give these events up instead")
    .action(async (id: string, flags: ClientFlags & { readonly dismiss?: true }) => {
      const { eventCount } = await useClient(flags, (client) =>
        flags.dismiss ? client.appEvents.dismissMissed(id) : client.appEvents.replayMissed(id),
      );
      if (flags.json) return writeJson({ id, eventCount });
      if (eventCount === 0) return note("The subscription has no missed events.");
      const events = `${eventCount >= COUNT_MAX ? "at least " : ""}${countText(eventCount, "missed event")}`;
      note(flags.dismiss ? `Dismissed ${events}.` : `Delivering ${events}, the oldest first.`);
    });
}

async function writeEvents(items: readonly AppEvent[], { json }: ClientFlags): Promise<void> {
  if (json) return writeView({ items });
  return items.length === 0 ? note("No app events.") : writeLine(tableText(EVENT_COLUMNS, items));
}

function effectText({
  action,
  task,
  workflow,
  signal,
}: AppEventDelivery | AppSubscription): string {
  const target = task === undefined ? `workflow ${workflow}` : `task ${task}`;
  return signal === undefined ? `${action} ${target}` : `signal ${signal} to ${target}`;
}

const EVENT_COLUMNS: readonly Column<AppEvent>[] = [
  { head: "AT", cell: ({ at }) => agoText(at) },
  { head: "EVENT", cell: ({ name }) => name },
  { head: "ID", cell: ({ id }) => id },
  { head: "SUBSCRIBERS", cell: ({ subscriberCount }) => String(subscriberCount) },
  { head: "PENDING", cell: ({ pendingCount }) => String(pendingCount) },
  { head: "QUARANTINED", cell: ({ quarantinedCount }) => String(quarantinedCount) },
];

const DELIVERY_COLUMNS: readonly Column<AppEventDelivery>[] = [
  { head: "DELIVERY", cell: effectText },
  { head: "STATE", cell: ({ state }) => state },
  { head: "KEY", cell: ({ key }) => key ?? "" },
  { head: "JOB OR RUN", cell: ({ jobId, runId }) => jobId ?? runId ?? "" },
  { head: "REASON", cell: ({ error, errorCode }) => error ?? errorCode ?? "" },
];

const SUBSCRIPTION_COLUMNS: readonly Column<AppSubscription>[] = [
  { head: "ID", cell: ({ id }) => id },
  { head: "EVENT", cell: ({ event }) => event },
  { head: "EFFECT", cell: effectText },
  {
    head: "SOURCE",
    cell: ({ source = "", isUndeclared }) =>
      isUndeclared ? `${source} (undeclared)`.trim() : source,
  },
  { head: "FILTER", cell: ({ filter }) => filter ?? "" },
];
