import type { JobLimitView, StepLimitUse, WhenFull } from "@baton/sdk";
import { Command, Option } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseInteger, parseRate } from "../../input/option-values.ts";
import { hintText } from "../../output/hint-text.ts";
import { note, writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { durationText } from "../../output/time-text.ts";
import { deleteCommand } from "../../resource-commands.ts";

const WHEN_FULL: readonly WhenFull[] = ["wait", "refuse", "drop", "replace"];

/** `baton limits` */
export function createCommand(): Command {
  return new Command("limits")
    .description("Manages concurrency limits, rate limits and fair shares.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(setCommand())
    .addCommand(deleteCommand("Limit", "Deletes a limit and releases the jobs waiting for it."));
}

function listCommand(): Command {
  return clientCommand(
    "list",
    "Lists limits, each with the keys that are used most, and the limits that steps hold or wait for.",
  ).action(async (flags: ClientFlags) => {
    const [items, steps] = await useClient(flags, (client) =>
      Promise.all([client.limits.list(), client.limits.listSteps()]),
    );
    if (flags.json) return writeView({ items: items.map(limitJson), steps });
    const tables = [
      ...(items.length > 0 ? [tableText(COLUMNS, items)] : []),
      ...(steps.length > 0 ? [tableText(STEP_COLUMNS, steps)] : []),
    ];
    if (tables.length === 0)
      return note(
        `No limits. Create one: ${hintText({ name: "limits set", operands: [{ blank: "name" }, { blank: "count" }] }, flags)}`,
      );
    await writeLine(tables.join("\n\n"));
  });
}

interface SetFlags
  extends ClientFlags, Pick<JobLimitView, "ordered" | "whenDead" | "counts" | "sharedAs"> {
  readonly queue?: string;
  readonly task?: string;
  readonly key?: string;
  readonly permits?: string;
  readonly weight?: string;
  readonly rate?: { readonly count: number; readonly perMs: number };
  readonly burst?: number;
  readonly windowed?: boolean;
  readonly whenFull?: WhenFull;
}

function setCommand(): Command {
  return clientCommand(
    "set",
    "Creates or replaces a limit. Applies to new jobs immediately and to waiting jobs within seconds.",
  )
    .argument("<name>", "name of the limit")
    .argument("[count]", "maximum concurrent jobs per key", parseInteger(1, 1_000_000))
    .option("--rate <count/time>", "rate limit per key, such as 100/1m", parseRate(1_000_000))
    .option("--burst <count>", "burst size (default: 1)", parseInteger(1, 1_000_000))
    .option("--windowed", "use fixed windows, aligned to UTC")
    .addOption(
      new Option(
        "--when-full <choice>",
        "what happens to a new job when unfinished jobs take all permits (default: wait)",
      ).choices(WHEN_FULL),
    )
    .option("--ordered", "run the jobs of a key one at a time, in order, also through retries")
    .option("--no-ordered", "end the order of an ordered limit")
    .addOption(
      new Option(
        "--when-dead <choice>",
        "whether a dead job blocks its ordered key (default: block)",
      ).choices(["block", "skip"]),
    )
    .addOption(
      new Option(
        "--counts <choice>",
        "what it counts for a batch handler (default: items)",
      ).choices(["items", "batches"]),
    )
    .option("--shared-as <order>", "keeps one order with other ordered limits that name it")
    .option("--queue <queue>", "only for jobs of this queue")
    .option("--task <task>", "only for jobs of this task")
    .option(
      "--key <template>",
      "key template, such as ${input.customerId}; the limit applies per value",
    )
    .option("--weight <template>", "keys share their queue by weight, such as 2 or ${input.weight}")
    .option("--permits <template>", "permits that each job takes (default: 1)")
    .action(async (name: string, count: number | undefined, flags: SetFlags) => {
      const { queue, task, key, permits, weight, burst, windowed: isWindowed } = flags;
      const { whenFull, ordered, whenDead, counts, sharedAs } = flags;
      const choices = { whenFull, ordered, whenDead, counts, sharedAs };
      const rate = flags.rate && { ...flags.rate, burst, isWindowed };
      const limit = await useClient(flags, (client) =>
        client.limits.set({ name, count, rate, queue, task, key, permits, weight, ...choices }),
      );
      if (flags.json) return writeView(limitJson(limit));
      const ofKey = key === undefined ? "" : " for each key";
      note(`Limit ${printable(name)} is set: ${countText(limit)}${ofKey}.`);
    });
}

function countText(limit: Partial<JobLimitView>): string {
  const { count, rate, weight, whenFull, ordered, whenDead, counts, sharedAs } = limit;
  const parts = [
    count === undefined ? "" : `${count} at the same time`,
    ordered === true ? "in order" : "",
    sharedAs === undefined ? "" : `shared as ${sharedAs}`,
    whenDead === "skip" ? "skipping dead jobs" : "",
    counts === "batches" ? "counting batches" : "",
    whenFull === undefined ? "" : `then ${whenFull}`,
    rate === undefined ? "" : `${rate.count} in ${durationText(rate.perMs)}`,
    weight === undefined ? "" : `shares by weight ${weight}`,
  ];
  return parts.filter((part) => part !== "").join(", ");
}

const COLUMNS: readonly Column<JobLimitView>[] = [
  { head: "LIMIT", cell: ({ name }) => name },
  { head: "LETS RUN", cell: countText },
  { head: "QUEUE", cell: ({ queue }) => queue ?? "all" },
  { head: "TASK", cell: ({ task }) => task ?? "all" },
  { head: "KEY", cell: ({ key }) => key ?? "" },
  {
    head: "IN USE",
    cell: ({ keys }) =>
      keys
        .map(
          ({ key, inUse, blockedBy }) =>
            `${key || "all"}: ${blockedBy ? `blocked by ${blockedBy}` : inUse}`,
        )
        .join(", "),
    isElastic: true,
  },
];

const STEP_COLUMNS: readonly Column<StepLimitUse>[] = [
  { head: "STEP LIMIT", cell: ({ name }) => name },
  { head: "LETS RUN", cell: countText },
  { head: "KEY", cell: ({ key }) => key ?? "", isElastic: true },
  { head: "IN USE", cell: ({ inUse }) => String(inUse), align: "right" },
  { head: "WAITING", cell: ({ waitingCount }) => String(waitingCount), align: "right" },
];

function limitJson(limit: JobLimitView): object {
  return { ...limit, whenFull: limit.whenFull ?? "wait" };
}
