/** When a schedule ticks, and what it does when it is busy or late: options of `baton schedules`. */
import type { Instant, SchedulePolicy, ScheduleRule } from "@baton/sdk";
import { InvalidArgumentError, Option, type Command } from "commander";

import { reasonOf } from "../../base/error-reason.ts";
import {
  parseDuration,
  parseRuleInstant,
  parseInteger,
  parseList,
  parseOneMore,
} from "./option-values.ts";
import { usageError } from "../../base/shell/cli-error.ts";

const DIALECTS = ["standard", "quartz", "spring"] as const;
const SKIPPED_TIMES = ["run_at_jump", "shift", "skip"] as const;
const DOUBLED_TIMES = ["first", "last", "both"] as const;
const OVERLAPS = ["skip", "allow", "buffer_one", "buffer_all", "cancel_running"] as const;
const CATCH_UPS = ["last", "none", "all"] as const;
const COUNT_MAX = 1_000;

/** Options of {@link withRuleOptions}. */
export interface RuleFlags {
  readonly cron?: readonly string[];
  readonly dialect?: (typeof DIALECTS)[number];
  readonly every?: number;
  readonly anchorAt?: Instant;
  readonly at?: readonly Instant[];
  readonly custom?: string;
  readonly customOptions?: unknown;
  readonly timeZone?: string;
  readonly skippedTimes?: (typeof SKIPPED_TIMES)[number];
  readonly doubledTimes?: (typeof DOUBLED_TIMES)[number];
  readonly leaveOut?: readonly string[];
  readonly keep?: readonly string[];
  readonly nextDay?: true;
  readonly startAt?: Instant;
  readonly endAt?: Instant;
  readonly tickCount?: number;
  readonly spreadMs?: number;
}

/** Options of {@link withPolicyOptions}. */
export interface PolicyFlags {
  readonly overlap?: (typeof OVERLAPS)[number];
  readonly catchUp?: (typeof CATCH_UPS)[number];
  readonly catchUpWindowMs?: number;
  readonly pauseAfterFailures?: number;
  readonly notify?: readonly string[];
}

const RULE_GROUP = "When (one of --cron, --every, --at and --custom):";

export function withRuleOptions(command: Command): Command {
  const options = [
    new Option("--cron <line>", 'such as "0 9 * * 1-5"; can be given several times').argParser(
      parseOneMore,
    ),
    new Option("--dialect <name>", "cron dialect (default: standard)").choices(DIALECTS),
    new Option("--every <duration>", "a fixed interval, such as 90s").argParser(parseDuration),
    new Option("--anchor-at <instant>", "a time at which --every ticks").argParser(
      parseRuleInstant,
    ),
    new Option("--at <instant>", "a time; can be given several times").argParser(
      (text: string, before: readonly Instant[] | undefined) => [
        ...(before ?? []),
        parseRuleInstant(text),
      ],
    ),
    new Option("--custom <kind>", "a kind of rule that a plugin adds"),
    new Option("--custom-options <json>", "its options").argParser(parseOptions),
    new Option("--time-zone <name>", "such as Europe/Lisbon (default: UTC)"),
    new Option(
      "--skipped-times <what>",
      "what to do with a local time that a clock change skips (default: run_at_jump)",
    ).choices(SKIPPED_TIMES),
    new Option(
      "--doubled-times <which>",
      "when to run if a clock change repeats a local time (default: first)",
    ).choices(DOUBLED_TIMES),
    new Option("--leave-out <calendars>", "skip the days and hours of these calendars").argParser(
      parseList,
    ),
    new Option(
      "--keep <calendars>",
      "tick only on the days and hours of these calendars",
    ).argParser(parseList),
    new Option("--next-day", "run a skipped tick on the next allowed day"),
    new Option("--start-at <instant>", "earliest time of a tick").argParser(parseRuleInstant),
    new Option("--end-at <instant>", "no ticks at or after this time").argParser(parseRuleInstant),
    new Option(
      "--tick-count <n>",
      "end the schedule after this number of ticks, counted from --start-at",
    ).argParser(parseInteger(1, COUNT_MAX)),
    new Option(
      "--spread-ms <duration>",
      "delay the schedule by a fixed offset between 0 and this value",
    ).argParser(parseDuration),
  ];
  for (const option of options) command.addOption(option.helpGroup(RULE_GROUP));
  return command;
}

function parseOptions(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new InvalidArgumentError(`Expected JSON: ${reasonOf(error)}`);
  }
}

const POLICY_GROUP = "Overlap and catch-up:";

export function withPolicyOptions(command: Command): Command {
  const options = [
    new Option(
      "--overlap <what>",
      "what to do if the previous job has not ended (default: skip)",
    ).choices(OVERLAPS),
    new Option(
      "--catch-up <which>",
      "which missed ticks to run after an outage (default: last)",
    ).choices(CATCH_UPS),
    new Option(
      "--catch-up-window-ms <duration>",
      "maximum age of the ticks that --catch-up all runs (default: 1d)",
    ).argParser(parseDuration),
    new Option(
      "--pause-after-failures <n>",
      "pause the schedule after this number of failed ticks in a row",
    ).argParser(parseInteger(1, COUNT_MAX)),
    new Option(
      "--notify <names>",
      "channels to notify of dead jobs and failed runs, separated by commas",
    ).argParser(parseList),
  ];
  for (const option of options) command.addOption(option.helpGroup(POLICY_GROUP));
  return command;
}

/** Whether the command line has any option of {@link withRuleOptions}. */
export function hasRuleOption(command: Command): boolean {
  return command.options.some(
    (option) =>
      option.helpGroupHeading === RULE_GROUP &&
      command.getOptionValue(option.attributeName()) !== undefined,
  );
}

/** The rule that the command line says. @throws CliError invalid_usage: it says none, or an option would have no effect */
export function ruleOf(flags: RuleFlags): ScheduleRule {
  if ((flags.cron ?? flags.every ?? flags.at ?? flags.custom) === undefined) {
    throw usageError(
      'Expected when it ticks: --cron "0 9 * * 1-5", --every 15m or --at, got none.',
    );
  }
  const { skippedTimes, doubledTimes, leaveOut, keep, nextDay } = flags;
  if (flags.anchorAt !== undefined && flags.every === undefined)
    throw usageError("--anchor-at needs --every.");
  if (flags.customOptions !== undefined && flags.custom === undefined)
    throw usageError("--custom-options needs --custom.");
  if (nextDay && (leaveOut ?? keep) === undefined)
    throw usageError("--next-day needs --leave-out or --keep.");
  const hasPolicy = (skippedTimes ?? doubledTimes) !== undefined;
  return {
    cron: flags.cron,
    dialect: flags.dialect,
    every:
      flags.every === undefined ? undefined : { intervalMs: flags.every, anchorAt: flags.anchorAt },
    at: flags.at,
    custom:
      flags.custom === undefined ? undefined : { kind: flags.custom, options: flags.customOptions },
    timeZone: flags.timeZone,
    clockChange: hasPolicy ? { skipped: skippedTimes, doubled: doubledTimes } : undefined,
    calendars:
      (leaveOut ?? keep) === undefined ? undefined : { leaveOut, keep, isMovedToNextDay: nextDay },
    startAt: flags.startAt,
    endAt: flags.endAt,
    tickCount: flags.tickCount,
    spreadMs: flags.spreadMs,
  };
}

export function policyOf(flags: PolicyFlags): SchedulePolicy {
  const { overlap, catchUp, catchUpWindowMs, pauseAfterFailures, notify } = flags;
  return { overlap, catchUp, catchUpWindowMs, pauseAfterFailures, notify };
}
