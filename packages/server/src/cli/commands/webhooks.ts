import type { Webhook, WebhookDelivery, WebhookView } from "@baton/sdk";
import { Command, Option } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { limitOption, noteMore, take } from "../input/list-limit.ts";
import { parseDuration, parseList } from "../input/option-values.ts";
import { parseJsonText } from "../output/json-text.ts";
import { note, writeLine, writeView } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { printable } from "../output/terminal.ts";
import { agoText } from "../output/time-text.ts";
import { deleteCommand, tableCommand } from "../resource-commands.ts";

/** `baton webhooks` */
export function createCommand(): Command {
  return new Command("webhooks")
    .description("Manages incoming webhooks, which submit jobs, start runs or send signals.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(getCommand())
    .addCommand(putCommand())
    .addCommand(deleteCommand("Webhook", "Deletes a webhook."))
    .addCommand(deliveriesCommand());
}

function namedCommand(name: string, description: string): Command {
  return clientCommand(name, description).argument("<name>", "name of the webhook");
}

function listCommand(): Command {
  return tableCommand("list", "Lists webhooks.", {
    read: (client) => client.webhooks.list(),
    columns: COLUMNS,
    none: "No webhooks. See: baton webhooks put --help",
  });
}

function getCommand(): Command {
  return namedCommand("get", "Shows a webhook.").action(
    async (name: string, flags: ClientFlags) => {
      const webhook = await useClient(flags, (client) => client.webhooks.get(name));
      if (flags.json) return writeView(webhook);
      const { secrets, input, updatedAt } = webhook;
      const fields = Object.entries({
        ...webhook,
        secrets: secrets.join(", "),
        input: JSON.stringify(input),
        startInput: JSON.stringify(webhook.startInput),
        updatedAt: updatedAt && agoText(updatedAt),
      }).filter(([, value]) => value);
      const lines = fields.map(([field, value]) => `${field}: ${printable(String(value))}`);
      await writeLine(lines.join("\n"));
    },
  );
}

interface PutFlags extends ClientFlags, Omit<Webhook, "name" | "input" | "trustsDeliveryHeader"> {
  readonly input?: string;
  readonly startInput?: string;
  readonly tag?: string;
  readonly trustDeliveryHeader?: boolean;
}

function putCommand(): Command {
  return namedCommand("put", "Creates or replaces a webhook, and prints its URL.")
    .addOption(
      new Option("--scheme <scheme>", "how the sender signs")
        .choices(["standard", "github", "stripe"])
        .makeOptionMandatory(),
    )
    .requiredOption("--secrets <names>", "the secrets that hold its signing keys", parseList)
    .option("--filter <condition>", "ignore deliveries for which this is false")
    .option("--task <task>", "submit a job of this task")
    .option(
      "--workflow <workflow>",
      "start a run of this workflow; with --signal, only its runs get it",
    )
    .option("--signal <name>", "send this signal to a run")
    .option("--emit <name>", "emit this app event")
    .option("--input <json>", "template of the input or payload (default: the body)")
    .option("--run-id <template>", "id of the run to signal")
    .option("--correlation-id <template>", "of the run to start or to signal")
    .option("--idempotency-key <template>", "of the job, or of the run to start or to signal")
    .option("--unique-key <template>", "of the run to start or to signal")
    .option("--tag <template>", "a tag for the job, the event or the new run")
    .option(
      "--start-input <json>",
      "with --signal: start a run with this input if the key has none",
    )
    .option(
      "--reply-timeout-ms <duration>",
      "with --signal: respond with the run's reply",
      parseDuration,
    )
    .option(
      "--trust-delivery-header",
      "for github: deduplicate by X-GitHub-Delivery, not by the body",
    )
    .action(async (name: string, flags: PutFlags) => {
      const { scheme, secrets, filter, task, workflow, signal, uniqueKey, replyTimeoutMs } = flags;
      const { runId, correlationId, idempotencyKey, trustDeliveryHeader } = flags;
      const input = flags.input === undefined ? undefined : parseJsonText(flags.input, "--input");
      const startInput =
        flags.startInput === undefined
          ? undefined
          : parseJsonText(flags.startInput, "--start-input");
      const webhook = await useClient(flags, (client) =>
        client.webhooks.put({
          ...{ name, scheme, secrets, filter, task, workflow, signal, input },
          ...{ uniqueKey, startInput, replyTimeoutMs, emit: flags.emit, tag: flags.tag },
          ...{ runId, correlationId, idempotencyKey, trustsDeliveryHeader: trustDeliveryHeader },
        }),
      );
      if (flags.json) return writeView(webhook);
      note(`Webhook ${printable(name)} is saved. Give this URL to its sender:`);
      await writeLine(printable(webhook.url));
    });
}

interface DeliveriesFlags extends ClientFlags {
  readonly outcome?: string;
  readonly limit: number;
}

function deliveriesCommand(): Command {
  return namedCommand("deliveries", "Lists what became of deliveries, newest first.")
    .option("--outcome <outcome>", "only accepted, ignored, discarded, failed or rejected ones")
    .addOption(limitOption())
    .action(async (name: string, flags: DeliveriesFlags) => {
      const { items, hasMore } = await useClient(flags, (client) =>
        take(client.webhooks.deliveries(name, { outcome: flags.outcome }), flags.limit),
      );
      if (flags.json) return writeView({ items, hasMore });
      if (items.length === 0) return note("No deliveries.");
      await writeLine(tableText(DELIVERY_COLUMNS, items));
      if (hasMore) noteMore();
    });
}

const COLUMNS: readonly Column<WebhookView>[] = [
  { head: "WEBHOOK", cell: ({ name }) => name },
  { head: "SCHEME", cell: ({ scheme }) => scheme },
  {
    head: "TARGET",
    cell: ({ task, workflow, signal, emit }) => {
      if (emit !== undefined) return `app event ${emit}`;
      if (task !== undefined) return `task ${task}`;
      return signal === undefined ? `workflow ${workflow}` : `signal ${signal}`;
    },
  },
  { head: "URL", cell: ({ url }) => url },
];

const DELIVERY_COLUMNS: readonly Column<WebhookDelivery>[] = [
  { head: "AT", cell: ({ at }) => agoText(at) },
  { head: "DELIVERY", cell: ({ deliveryId }) => deliveryId ?? "" },
  { head: "ATTEMPTS", cell: ({ attemptCount }) => String(attemptCount) },
  {
    head: "OUTCOME",
    cell: ({ outcome }) => outcome,
    style: ({ outcome }) => (outcome === "accepted" || outcome === "ignored" ? "green" : "red"),
  },
  { head: "RESULT", cell: resultText },
];

function resultText({ outcome, error, jobId, runId, event }: WebhookDelivery): string {
  if (outcome === "failed") return `The sender must send it again: ${error}`;
  if (event === undefined)
    return error ?? (jobId && `job ${jobId}`) ?? (runId && `run ${runId}`) ?? "app event";
  const trouble =
    event.quarantinedCount > 0 ? ", quarantined" : event.subscriberCount === 0 ? ", untaken" : "";
  return `app event ${event.name} ${JSON.stringify(event.id)}${trouble}`;
}
