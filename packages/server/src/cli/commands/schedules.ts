import type { AppliedSchedule, Client, PlannedTick, Schedule, Tick } from "@baton/sdk";
import { optionsAt } from "@baton/sdk/internal";
import { Command } from "commander";

import { expectedZone } from "../../base/time/time-zone.ts";
import { clientCommand, useClient, withClientOptions, type ClientFlags } from "../client.ts";
import { optionsOfFlags, withOptionFlags } from "../input/option-flags.ts";
import { limitOption, noteMore, take } from "../input/list-limit.ts";
import { parseInstant, parseInstantOrAge, parseInteger } from "../input/option-values.ts";
import {
  hasRuleOption,
  policyOf,
  ruleOf,
  withPolicyOptions,
  withRuleOptions,
  type PolicyFlags,
  type RuleFlags,
} from "../input/rule-options.ts";
import { countText } from "../../base/count-text.ts";
import { hintText } from "../output/hint-text.ts";
import { parseJsonText } from "../output/json-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import {
  plannedTicksText,
  previewText,
  schedulesText,
  scheduleText,
  ticksText,
  zonedText,
} from "../output/schedule-text.ts";
import { tableText, type Column } from "../output/table.ts";
import { printable } from "../output/terminal.ts";
import { usageError } from "../../base/shell/cli-error.ts";
import { withoutAbsent } from "../input/without-absent.ts";

const PLANNED_SHOWN_MAX = 50;
const PREVIEW_DEFAULT = 10;

/** `baton schedules` */
export function createCommand(): Command {
  return new Command("schedules")
    .description("Manages schedules: recurring jobs by cron expression, interval and calendar.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(showCommand())
    .addCommand(putCommand())
    .addCommand(applyCommand())
    .addCommand(previewCommand())
    .addCommand(planCommand())
    .addCommand(pauseCommand())
    .addCommand(resumeCommand())
    .addCommand(runCommand())
    .addCommand(backfillCommand())
    .addCommand(replayCommand())
    .addCommand(ticksCommand())
    .addCommand(deleteCommand());
}

interface ListFlags extends ClientFlags {
  readonly prefix?: string;
  readonly source?: string;
  readonly paused?: true;
  readonly limit: number;
}

function listCommand(): Command {
  return clientCommand("list", "Lists schedules with their next and latest tick.")
    .option("--prefix <text>", "only names that start with this text")
    .option("--source <name>", "only schedules that this program owns")
    .option("--paused", "only paused schedules")
    .addOption(limitOption())
    .action(async (flags: ListFlags) => {
      const filter = { namePrefix: flags.prefix, source: flags.source, isPaused: flags.paused };
      const { items, hasMore } = await useClient(flags, (client) =>
        take(client.schedules.list(filter), flags.limit),
      );
      if (flags.json) return writeJson({ items, hasMore });
      if (items.length === 0) {
        return note(
          `No schedules. Make one: ${hintText({ name: "schedules put", operands: ["nightly", "TASK"], flags: { cron: "0 3 * * *" } }, flags)}`,
        );
      }
      await writeLine(schedulesText(items));
      if (hasMore) note("There are more: set a higher --limit, or --prefix.");
    });
}

function showCommand(): Command {
  return withName("show", "Shows everything about a schedule.").action(
    async (name: string, flags: ClientFlags) => {
      await print(await useClient(flags, (client) => client.schedules.get(name)), flags);
    },
  );
}

interface PutFlags extends ClientFlags, RuleFlags, PolicyFlags {
  readonly description?: string;
}

function putCommand(): Command {
  const command = new Command("put")
    .description("Creates or replaces a schedule. A paused schedule stays paused.")
    .argument("<schedule>", "name of the schedule")
    .argument("<task>", "task of its jobs")
    .argument(
      "[input]",
      "JSON; strings can refer to ${tick.nominalTime} or ${tick.localDate} (default: null)",
    )
    .option("--description <text>", "description shown with the schedule");
  withClientOptions(
    withOptionFlags(withPolicyOptions(withRuleOptions(command)), optionsAt("schedule")),
  );
  return command.action(
    async (name: string, task: string, text: string | undefined, flags: PutFlags) => {
      const schedule = {
        name,
        description: flags.description,
        task,
        input: text === undefined ? null : parseJsonText(text, "the input"),
        isDefinition: true,
        ...ruleOf(flags),
        ...policyOf(flags),
        ...optionsOfFlags(optionsAt("schedule"), flags),
      };
      await print(await useClient(flags, (client) => client.schedules.put(schedule)), flags);
    },
  );
}

interface ApplyFlags extends ClientFlags {
  readonly source: string;
  readonly sourceVersion?: string;
  readonly prune?: true;
}

function applyCommand(): Command {
  return clientCommand("apply", "Creates and updates schedules from a file.")
    .argument(
      "<file>",
      'YAML, JSON, a module whose tasks or workflows have schedules, or "-" for standard input',
    )
    .option("--source <name>", "the application that owns the schedules", "cli")
    .option(
      "--source-version <version>",
      "application version; an older one never overwrites a newer one",
    )
    .option("--prune", "delete schedules of this source that are not in the file")
    .action(async (file: string, flags: ApplyFlags) => {
      const { readScheduleFile } = await import("../input/schedule-file.ts");
      const { calendars, schedules, explained } = await readScheduleFile(file);
      const applied = await useClient(flags, async (client) => {
        for (const calendar of calendars) await client.calendars.put(calendar);
        const definitions = schedules.map((one) => ({ ...one, isDefinition: true }));
        return client.schedules.apply(definitions, {
          source: flags.source,
          version: flags.sourceVersion,
          isPruning: flags.prune,
        });
      }).catch((error: unknown) => {
        throw explained(error);
      });
      if (flags.json) return writeJson({ items: applied });
      if (applied.length === 0) return note(`${file} has no schedules.`);
      await writeLine(tableText(APPLIED_COLUMNS, applied));
    });
}

const APPLIED: Readonly<Record<string, string>> = {
  newer: "kept: a newer version has set it",
  foreign: "kept: it belongs to another source, or to a person",
};

const APPLIED_COLUMNS: readonly Column<AppliedSchedule>[] = [
  { head: "SCHEDULE", cell: ({ name }) => name },
  {
    head: "RESULT",
    cell: ({ result }) => APPLIED[result] ?? result,
    style: ({ result }) =>
      result in APPLIED ? "yellow" : result === "unchanged" ? "dim" : "green",
  },
];

interface PreviewFlags extends ClientFlags, RuleFlags {
  readonly from?: Date;
  readonly limit: number;
  readonly in?: string;
}

function previewCommand(): Command {
  const command = new Command("preview")
    .description("Shows the next ticks of a schedule or of a rule, with clock changes marked.")
    .argument("[schedule]", "name of the schedule; omit it to preview a rule from options")
    .option("--from <instant>", "start of the range (default: now)", parseInstant)
    .option("--limit <n>", "how many ticks", parseInteger(1, 1_000), PREVIEW_DEFAULT)
    .option("--in <time zone>", "show times in this zone (default: the rule's)");
  return withClientOptions(withRuleOptions(command)).action(
    async (name: string | undefined, flags: PreviewFlags) => {
      if (name !== undefined && hasRuleOption(command)) {
        throw usageError("Expected the name of a schedule or a rule by options, got both.");
      }
      const { from, limit } = flags;
      const preview = await useClient(flags, (client) =>
        client.schedules.preview(name ?? ruleOf(flags), { from, limit }),
      );
      if (flags.json) return writeJson(preview);
      await writeLine(previewText(preview, checkZone(flags.in) ?? preview.timeZone));
    },
  );
}

interface PlanFlags extends ClientFlags, RuleFlags {
  readonly from?: Date;
  readonly to?: Date;
}

function planCommand(): Command {
  const command = new Command("plan")
    .description("Shows the ticks that a new rule would remove, add and keep. Changes nothing.")
    .argument("<schedule>", "name of the schedule")
    .option("--from <instant>", "start of the range (default: now)", parseInstant)
    .option("--to <instant>", "end of the range (default: four weeks)", parseInstant);
  return withClientOptions(withRuleOptions(command)).action(
    async (name: string, flags: PlanFlags) => {
      const rule = ruleOf(flags);
      const { plan, current } = await useClient(flags, async (client) => ({
        plan: await client.schedules.plan(name, rule, { from: flags.from, to: flags.to }),
        current: (await client.schedules.get(name)).rule,
      }));
      if (flags.json) return writeJson(plan);
      const changed = [marked(plan.removed, "removed"), marked(plan.added, "added")]
        .flat()
        .toSorted((a, b) => a.nominalAt.getTime() - b.nominalAt.getTime());
      const counts = [plan.removed, plan.added, plan.kept].map((ticks) => ticks.length);
      const [removed, added, kept] = counts;
      await writeLine(`${plan.summary}\n${removed} removed, ${added} added, ${kept} kept`);
      if (changed.length === 0) return note("Nothing changes.");
      const shown = changed.slice(0, PLANNED_SHOWN_MAX);
      await writeLine(`\n${plannedTicksText(shown, rule.timeZone ?? "UTC")}`);
      if (changed.length > shown.length) note(`And ${changed.length - shown.length} more.`);
      const { timeZone = "UTC" } = current;
      if (rule.timeZone === undefined && timeZone !== "UTC") {
        note(`The new rule is in UTC. To stay in ${timeZone}, add --time-zone ${timeZone}`);
      }
    },
  );
}

function marked(
  ticks: readonly PlannedTick[],
  change: string,
): readonly (PlannedTick & { readonly change: string })[] {
  return ticks.map((tick) => ({ ...tick, change }));
}

interface PauseFlags extends ClientFlags {
  readonly reason?: string;
  readonly until?: Date;
}

function pauseCommand(): Command {
  return withName("pause", "Pauses a schedule. Running jobs continue.")
    .option("--reason <text>", "shown with the schedule")
    .option("--until <instant>", "resume automatically at this time", parseInstant)
    .action(async (name: string, flags: PauseFlags) => {
      const { reason, until } = flags;
      const schedule = await useClient(flags, (client) =>
        client.schedules.pause(name, { reason, until }),
      );
      if (flags.json) return writeJson(schedule);
      const end = until ? ` until ${inZoneOf(schedule, until)}` : "";
      await writeLine(`Schedule ${printable(name)} is paused${end}.`);
    });
}

function resumeCommand(): Command {
  return withName("resume", "Resumes a paused schedule.").action(
    async (name: string, flags: ClientFlags) => {
      const schedule = await useClient(flags, (client) => client.schedules.resume(name));
      if (flags.json) return writeJson(schedule);
      const next = schedule.nextAt === undefined ? "never" : inZoneOf(schedule, schedule.nextAt);
      await writeLine(`Schedule ${printable(name)} is resumed. Next tick: ${next}.`);
    },
  );
}

function runCommand(): Command {
  return withName("run", "Starts the job of a schedule now, also while it is paused.").action(
    async (name: string, flags: ClientFlags) => {
      const { id } = await useClient(flags, (client) => client.schedules.run(name));
      await (flags.json ? writeJson({ jobId: id }) : writeLine(id));
    },
  );
}

interface BackfillFlags extends ClientFlags {
  readonly from: Date;
  readonly to?: Date;
  readonly yes?: true;
  readonly repeat?: true;
}

function backfillCommand(): Command {
  return withName(
    "backfill",
    "Runs the ticks of a past range, with the rules that were valid then.",
  )
    .requiredOption(
      "--from <instant>",
      "start of the range: a time, or an age such as 7d",
      parseInstantOrAge,
    )
    .option("--to <instant>", "end of the range, exclusive (default: now)", parseInstantOrAge)
    .option("--yes", "allow more than 1,000 ticks")
    .option(
      "--repeat",
      "run all ticks, and not only those that were skipped or precede the schedule",
    )
    .action(async (name: string, flags: BackfillFlags) => {
      const { from, yes = false } = flags;
      // The server's clock may be a little behind.
      const to = flags.to ?? new Date(Date.now() - 1_000);
      const backfill = await useClient(flags, (client) =>
        client.schedules.backfill(name, { from, to, isConfirmed: yes, isRepeat: flags.repeat }),
      );
      if (flags.json) return writeJson(backfill);
      const more = backfill.isCountExact ? "" : "more than ";
      await writeLine(
        `${more}${countText(backfill.tickCount, "tick")} will run: ${hintText({ name: "schedules ticks", operands: [name] }, flags)}`,
      );
      if (backfill.skippedCount === 0) return;
      await writeLine(
        `Left out ${countText(backfill.skippedCount, "tick")}: not missing. Redrive or retry a failed tick. To run the whole range again, add --repeat.`,
      );
    });
}

interface ReplayFlags extends ClientFlags {
  readonly from?: Date;
  readonly to?: Date;
  readonly dismiss?: true;
}

function replayCommand(): Command {
  return withName("replay", "Runs the ticks that a schedule has missed while it was inactive.")
    .option("--from <instant>", "only the ticks from this time on", parseInstantOrAge)
    .option("--to <instant>", "only the ticks before this time", parseInstantOrAge)
    .option("--dismiss", "give these ticks up instead")
    .action(async (name: string, flags: ReplayFlags) => {
      const range = { from: flags.from, to: flags.to };
      const { tickCount } = await useClient(flags, (client) =>
        flags.dismiss
          ? client.schedules.dismissMissed(name, withoutAbsent(range))
          : client.schedules.replayMissed(name, withoutAbsent(range)),
      );
      if (flags.json) return writeJson({ tickCount });
      if (tickCount === 0) return writeLine("No missed ticks are listed for this range.");
      const ticks = countText(tickCount, "missed tick");
      const hint = hintText({ name: "schedules ticks", operands: [name] }, flags);
      await writeLine(flags.dismiss ? `Dismissed ${ticks}.` : `${ticks} will run: ${hint}`);
    });
}

function ticksCommand(): Command {
  return withName("ticks", "Shows past ticks and what happened to them, newest first.")
    .addOption(limitOption())
    .option("--in <time zone>", "show times in this zone (default: the schedule's)")
    .action(
      async (
        name: string,
        flags: ClientFlags & { readonly limit: number; readonly in?: string },
      ) => {
        const { items, hasMore, zone } = await useClient(flags, (client) =>
          ticksOf(client, name, flags.limit),
        );
        if (flags.json) return writeJson({ items, hasMore });
        if (items.length === 0) return note("No ticks yet.");
        await writeLine(ticksText(items, checkZone(flags.in) ?? zone));
        if (hasMore) noteMore();
      },
    );
}

async function ticksOf(
  client: Client,
  name: string,
  limit: number,
): Promise<{ items: readonly Tick[]; hasMore: boolean; zone: string }> {
  const { rule } = await client.schedules.get(name);
  return { ...(await take(client.schedules.ticks(name), limit)), zone: rule.timeZone ?? "UTC" };
}

function deleteCommand(): Command {
  return withName("delete", "Deletes a schedule. Its running jobs continue.").action(
    async (name: string, flags: ClientFlags) => {
      await useClient(flags, (client) => client.schedules.delete(name));
      await (flags.json
        ? writeJson({ name })
        : writeLine(`Schedule ${printable(name)} is deleted.`));
    },
  );
}

function withName(command: string, description: string): Command {
  return clientCommand(command, description).argument("<schedule>", "name of the schedule");
}

function inZoneOf({ rule }: Schedule, instant: Date): string {
  return zonedText(instant, rule.timeZone ?? "UTC");
}

async function print(schedule: Schedule, flags: ClientFlags): Promise<void> {
  await (flags.json ? writeJson(schedule) : writeLine(scheduleText(schedule)));
}

function checkZone(zone: string | undefined): string | undefined {
  const expected = zone === undefined ? undefined : expectedZone(zone);
  if (expected !== undefined)
    throw usageError(`Expected ${expected}, got ${JSON.stringify(zone)}.`);
  return zone && new Intl.DateTimeFormat("en-US", { timeZone: zone }).resolvedOptions().timeZone;
}
