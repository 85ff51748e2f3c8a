import type { JobLimitView, StepLimitUse, TrippedBreaker, WhenFull } from "@baton/sdk";
import { Command, Option } from "commander";

import { RATE_COUNT_MAX } from "../../../base/limits.ts";
import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseDuration, parseInteger, parseRate } from "../../input/option-values.ts";
import { hintText } from "../../output/hint-text.ts";
import { note, writeLine, writeView } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText, durationText } from "../../output/time-text.ts";
import { deleteCommand } from "../../resource-commands.ts";

const WHEN_FULL: readonly WhenFull[] = ["wait", "refuse", "drop", "replace"];

/** `baton limits` */
export function createCommand(): Command {
  return new Command("limits")
    .description("Manages concurrency limits, rate limits, circuit breakers and fair shares.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(setCommand())
    .addCommand(resetCommand())
    .addCommand(deleteCommand("Limit", "Deletes a limit and releases the jobs waiting for it."));
}

function listCommand(): Command {
  return clientCommand(
    "list",
    "Lists limits, each with the keys that are used most, the limits that steps hold or wait for, and tripped breakers.",
  ).action(async (flags: ClientFlags) => {
    const [items, steps, breakers] = await useClient(flags, (client) =>
      Promise.all([client.limits.list(), client.limits.listSteps(), client.limits.listBreakers()]),
    );
    if (flags.json) return writeView({ items: items.map(limitJson), steps, breakers });
    const tables = [
      ...(items.length > 0 ? [tableText(COLUMNS, items)] : []),
      ...(steps.length > 0 ? [tableText(STEP_COLUMNS, steps)] : []),
      ...(breakers.length > 0 ? [tableText(BREAKER_COLUMNS, breakers)] : []),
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
  readonly breaker?: boolean;
  readonly breakerFailures?: number;
  readonly breakerProbe?: number;
  readonly breakerProbeMax?: number;
  readonly breakerGiveUp?: number;
}

function resetCommand(): Command {
  return clientCommand(
    "reset",
    "Resets a tripped circuit breaker, so that the work of its key starts at once.",
  )
    .argument("<name>", "name of the limit")
    .argument("[key]", "the key, unless the limit has none")
    .action(async (name: string, key: string | undefined, flags: ClientFlags) => {
      await useClient(flags, (client) => client.limits.resetBreaker(name, key));
      if (flags.json) return writeView({ name, key });
      note(`The breaker of ${printable(name)} is reset. If attempts still fail, it trips again.`);
    });
}

/** Any setting of the breaker turns it on. */
function breakerOf(flags: SetFlags): JobLimitView["breaker"] {
  const { breakerFailures: failures, breakerProbe: probeMs } = flags;
  const { breakerProbeMax: probeMaxMs, breakerGiveUp: giveUpMs } = flags;
  const isOn = (flags.breaker ?? failures ?? probeMs ?? probeMaxMs ?? giveUpMs) !== undefined;
  return isOn ? { failures, probeMs, probeMaxMs, giveUpMs } : undefined;
}

function setCommand(): Command {
  return clientCommand(
    "set",
    "Creates or replaces a limit. Applies to new jobs immediately and to waiting jobs within seconds.",
  )
    .argument("<name>", "name of the limit")
    .argument("[count]", "maximum concurrent jobs per key", parseInteger(1, 1_000_000))
    .option("--rate <count/time>", "rate limit per key, such as 100/1m", parseRate(RATE_COUNT_MAX))
    .option("--burst <count>", "burst size (default: 1)", parseInteger(1, RATE_COUNT_MAX))
    .option("--windowed", "use fixed windows, aligned to UTC")
    .option("--breaker", "make the jobs of a key wait while their attempts keep failing")
    .option(
      "--breaker-failures <count>",
      "consecutive failures that trip the breaker (default: 5)",
      parseInteger(1, 1_000_000),
    )
    .option("--breaker-probe <time>", "wait before the first probe (default: 5s)", parseDuration)
    .option(
      "--breaker-probe-max <time>",
      "longest wait between probes (default: 5m)",
      parseDuration,
    )
    .option(
      "--breaker-give-up <time>",
      "after this time, failed probes use up attempts (default: 24h)",
      parseDuration,
    )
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
      const choices = { whenFull, ordered, whenDead, counts, sharedAs, breaker: breakerOf(flags) };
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
    limit.breaker === undefined ? "" : "with a breaker",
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

const BREAKER_COLUMNS: readonly Column<TrippedBreaker>[] = [
  { head: "TRIPPED BREAKER", cell: ({ limit }) => limit },
  { head: "KEY", cell: ({ key }) => key },
  { head: "SINCE", cell: ({ trippedAt }) => agoText(trippedAt) },
  { head: "NEXT PROBE", cell: ({ nextProbeAt }) => agoText(nextProbeAt) },
  { head: "LAST ERROR", cell: ({ lastError }) => lastError ?? "", isElastic: true },
];

function limitJson(limit: JobLimitView): object {
  return { ...limit, whenFull: limit.whenFull ?? "wait" };
}
