/**
 * Reads crontabs as cron does (crontab(5)): comments, environment lines that hold for the lines below them, user columns of
 * system crontabs, and `%`, which ends the command and begins its standard input.
 */
import type { ScheduleRequest } from "@baton/sdk";

export interface CrontabOptions {
  /** A system crontab, whose lines name a user before the command. */
  readonly isSystem: boolean;
  /** In front of the schedules' names. */
  readonly prefix: string;
  /** Of lines that no CRON_TZ stands above. */
  readonly timeZone: string | undefined;
}

export interface ReadCrontab {
  readonly schedules: readonly ScheduleRequest[];
  /** What could not be taken over, with the line's number. */
  readonly warnings: readonly string[];
}

const ENVIRONMENT = /^\s*(?:"([^"]+)"|'([^']+)'|([A-Za-z_]\w*))\s*=\s*(.*?)\s*$/;
/** The longest that the task shell takes. */
const SHELL_TIMEOUT_MS_MAX = 24 * 60 * 60 * 1_000;
const SHELL_DEFAULT = "/bin/sh";
/** What cron itself uses; the others go to the command. */
const OF_CRON = new Set(["SHELL", "MAILTO", "MAILFROM", "CRON_TZ", "RANDOM_DELAY", "CONTENT_TYPE"]);

export function readCrontab(text: string, options: CrontabOptions): ReadCrontab {
  const environment = new Map<string, string>();
  const schedules: ScheduleRequest[] = [];
  const warnings: string[] = [];
  const names = new Map<string, number>();
  for (const [index, raw] of text.split(/\r?\n/).entries()) {
    const line = raw.trim();
    if (line === "" || line.startsWith("#")) continue;
    const setting = ENVIRONMENT.exec(line);
    if (setting !== null) {
      const [, double, single, plain = "", value = ""] = setting;
      environment.set(double ?? single ?? plain, value.replace(/^(["'])(.*)\1$/, "$2"));
      continue;
    }
    const entry = entryOf(line, options.isSystem);
    const place = `line ${index + 1}`;
    if (entry === undefined) {
      warnings.push(`${place}: expected five fields or a macro, and a command; left out: ${line}`);
      continue;
    }
    if (entry.cron.toLowerCase() === "@reboot") {
      warnings.push(`${place}: @reboot has no time to run at; left out: ${entry.command}`);
      continue;
    }
    if (entry.user !== undefined && entry.user !== "root") {
      warnings.push(`${place}: runs as the worker's user, not as ${entry.user}`);
    }
    const name = unique(names, `${options.prefix}${nameOf(entry.command)}`);
    schedules.push(scheduleOf(name, entry, environment, options));
  }
  return { schedules, warnings };
}

interface Entry {
  readonly cron: string;
  readonly user: string | undefined;
  readonly command: string;
}

function entryOf(line: string, isSystem: boolean): Entry | undefined {
  // vixie-cron allows a minus before the minute: do not log.
  const match = /^-?(@\w+|\S+(?:\s+\S+){4})\s+(.*)$/.exec(line);
  if (match === null) return undefined;
  const [, cron = "", rest = ""] = match;
  if (!isSystem) return { cron, user: undefined, command: rest };
  const [, user, command] = /^(\S+)\s+(.*)$/.exec(rest) ?? [];
  return command === undefined ? undefined : { cron, user, command };
}

function scheduleOf(
  name: string,
  { cron, command }: Entry,
  environment: ReadonlyMap<string, string>,
  options: CrontabOptions,
): ScheduleRequest {
  const [line = "", ...stdin] = partsOf(command);
  const passed = [...environment].filter(([variable]) => !OF_CRON.has(variable));
  return {
    name,
    description: command,
    cron: cron.toLowerCase(),
    timeZone: environment.get("CRON_TZ") ?? options.timeZone,
    // Cron starts a command whether the one before has ended or not.
    overlap: "allow",
    catchUp: "none",
    maxAttempts: 1,
    // Nor does it end one that takes long.
    attemptTimeoutMs: 0,
    task: "shell",
    input: {
      timeoutMs: SHELL_TIMEOUT_MS_MAX,
      command: environment.get("SHELL") ?? SHELL_DEFAULT,
      args: ["-c", line].map(withoutReferences),
      ...(stdin.length > 0 && { stdin: withoutReferences(`${stdin.join("\n")}\n`) }),
      ...(passed.length > 0 && {
        env: Object.fromEntries(passed.map(([key, value]) => [key, withoutReferences(value)])),
      }),
    },
  };
}

/** The command and the lines of its input: parted by `%`, where `\%` stands for the sign itself. */
function partsOf(command: string): readonly string[] {
  return command.split(/(?<!\\)%/).map((part) => part.replaceAll("\\%", "%"));
}

/** A schedule would take the shell's `${…}` for references to its tick. */
function withoutReferences(text: string): string {
  return text.split("${").join("$${");
}

/** The program that a command runs, and what tells it from others: `backup.sh`, `php-artisan-schedule-run`. */
function nameOf(command: string): string {
  const steps = command.split(/[;|&<>%]+/).map((step) => step.trim());
  const step = steps.find((text) => text !== "" && !/^(cd|test|\[|sleep)\s/.test(text)) ?? command;
  const words = step
    .split(/\s+/)
    .filter((word) => !word.startsWith("-") && !word.includes("="))
    .slice(0, 3)
    .map((word) => word.split("/").at(-1) ?? word);
  const name = words.join("-").replace(/[^A-Za-z0-9_.]+/g, "-");
  return name.replace(/^[^A-Za-z0-9]+|[^A-Za-z0-9]+$/g, "").slice(0, 80) || "command";
}

function unique(names: Map<string, number>, name: string): string {
  const count = (names.get(name) ?? 0) + 1;
  names.set(name, count);
  return count === 1 ? name : unique(names, `${name}-${count}`);
}
