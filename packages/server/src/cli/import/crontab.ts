/**
 * Reads crontabs as cron does (crontab(5)): comments, environment lines that hold for the lines below them, user columns of
 * system crontabs, and `%`, which ends the command and begins its standard input.
 */
import { cutText } from "../../base/cut-text.ts";
import { DESCRIPTION_CHARACTERS_MAX } from "../../base/limits.ts";
import type { FileProblem } from "../../config/definition-file.ts";
import { withoutReferences, type ImportedSchedule } from "./imported-schedule.ts";

export interface CrontabOptions {
  /** A system crontab, whose lines name a user before the command. Undefined: its lines tell. */
  readonly isSystem: boolean | undefined;
  /** In front of the schedules' names. */
  readonly prefix: string;
}

export interface CrontabLine extends ImportedSchedule {
  readonly shell: string;
  readonly variables: readonly string[];
}

export interface ReadCrontab {
  /** Their names may repeat. Only lines below CRON_TZ have a time zone. */
  readonly lines: readonly CrontabLine[];
  /** What could not be taken over, with the line's number. */
  readonly warnings: readonly string[];
  /** The lines that are neither an entry nor a variable. */
  readonly problems: readonly Omit<FileProblem, "file">[];
}

const ENVIRONMENT = /^(?:"([^"]+)"|'([^']+)'|([A-Za-z_]\w*))\s*=(.*)$/s;
/** The longest that the task shell takes. */
const SHELL_TIMEOUT_MS_MAX = 24 * 60 * 60 * 1_000;
const SHELL_DEFAULT = "/bin/sh";
const POSIX_SHELL = /(?:^|\/)(?:a|ba|da|k|z)?sh$/;
/** What cron itself uses; the others go to the command. */
const OF_CRON = new Set(["SHELL", "MAILTO", "MAILFROM", "CRON_TZ", "RANDOM_DELAY", "CONTENT_TYPE"]);
const NOT_KEPT: ReadonlyMap<string, string> = new Map([
  [
    "MAILTO",
    "no mail is sent. Output is kept with each job; for failures, see docs/notifications.md",
  ],
  ["RANDOM_DELAY", "commands start without a delay; a schedule's spreadMs adds one"],
  ["TZ", "it is passed to the commands, but does not move their times; CRON_TZ does"],
]);
/** Common Unix user names that are not also commands. */
const USER = /^(?:root|www-data|nobody|apache|ubuntu|ec2-user|daemon|debian)$/;
/** Programs that take a path first, and so look like an account before a command. */
const TAKES_PATH =
  /^(?:cd|test|cat|cp|mv|rm|ls|find|touch|source|exec|time|nice|ionice|nohup|flock|chronic|sudo|env|rsync|logrotate|run-parts|node|java|perl|ruby|php|python|\w*sh)[\d.]*$/;

/** Cron starts a command in the home directory of its user, and with these variables. Evaluated on the worker. */
export const AS_CRON =
  'export LOGNAME="${LOGNAME:-$(command -p id -un)}" SHELL="$0"; ' +
  'export USER="${USER:-$LOGNAME}" HOME="${HOME:-$(eval echo "~$LOGNAME")}"; cd || exit\n';

export function readCrontab(text: string, options: CrontabOptions): ReadCrontab {
  const numbered = text
    .split("\n")
    .map((line, index) => ({ text: line.trim(), number: index + 1 }))
    .filter((line) => line.text !== "" && !line.text.startsWith("#"));
  const warnings: string[] = [];
  const named = numbered.find((line) => USER.test(entryOf(line.text, true)?.user ?? ""));
  const isSystem = options.isSystem ?? named !== undefined;
  if (options.isSystem === undefined && named !== undefined)
    warnings.push(
      `line ${named.number}: names a user, so this is read as a system crontab; --no-system prevents that`,
    );
  const hasZone = numbered.some((line) => line.text.startsWith("CRON_TZ"));
  const environment = new Map<string, string>();
  const lines: CrontabLine[] = [];
  const problems: Omit<FileProblem, "file">[] = [];
  const told = new Set<string>();
  for (const { text: line, number } of numbered) {
    const warn = (message: string): void => {
      if (told.size < told.add(message).size) warnings.push(`line ${number}: ${message}`);
    };
    const [, double, single, plain, given] = ENVIRONMENT.exec(line) ?? [];
    if (given !== undefined) {
      const name = double ?? single ?? plain ?? "";
      const value = given.trim().replace(/^(["'])(.*)\1$/s, "$2");
      environment.set(name, value);
      const isSettled = value === "" || (name === "TZ" && hasZone);
      if (NOT_KEPT.has(name) && !isSettled) warn(`${name}: ${NOT_KEPT.get(name)}`);
      if (name === "SHELL" && !POSIX_SHELL.test(value))
        warn("this shell starts in a temporary folder, without HOME");
      continue;
    }
    const entry = entryOf(line, isSystem);
    if (entry === undefined) {
      const expected = `five fields or a macro, ${isSystem ? "a user, " : ""}and a command`;
      const message = `Expected ${expected}. Correct the line, or make it a comment with #.`;
      problems.push({ line: number, column: 1, message });
    } else if (entry.cron.toLowerCase() === "@reboot") {
      const message =
        "@reboot has no time to run at. Keep the line in cron, and import a copy without it.";
      problems.push({ line: number, column: 1, message });
    } else {
      const doubt = doubtOf(entry, options.isSystem);
      if (doubt !== undefined) warn(doubt);
      lines.push({
        ...scheduleOf(entry, environment, options.prefix),
        place: { line: number, column: 1 },
      });
    }
  }
  return { lines, warnings, problems };
}

interface Entry {
  readonly cron: string;
  readonly user: string | undefined;
  readonly command: string;
}

function entryOf(line: string, isSystem: boolean): Entry | undefined {
  // vixie-cron allows a minus before the minute: do not log.
  const match = /^-?(@\w+|[\d*~]\S*(?:\s+\S+){4})\s+(\S.*)$/s.exec(line);
  if (match === null) return undefined;
  const [, cron = "", rest = ""] = match;
  if (!isSystem) return { cron, user: undefined, command: rest };
  const [, user, command] = /^(\S+)\s+(\S.*)$/s.exec(rest) ?? [];
  return command === undefined ? undefined : { cron, user, command };
}

function doubtOf({ user, command }: Entry, isSystem: boolean | undefined): string | undefined {
  const [first = "", second = ""] = command.split(/\s+/, 2);
  if (/^[\d*?][\d*?/,-]*$/.test(user ?? first))
    return `has more than five fields; as in cron, ${JSON.stringify(user ?? first)} is not part of the time`;
  if (user !== undefined) return `runs as the worker's user, not as ${user}`;
  const mayBeUser =
    /^[a-z_][\w-]*$/.test(first) &&
    !TAKES_PATH.test(first) &&
    (/^\/\S*bin\//.test(second) || TAKES_PATH.test(second));
  return mayBeUser && isSystem === undefined
    ? `if ${first} is a user and no command, add --system`
    : undefined;
}

function scheduleOf(
  { cron, command }: Entry,
  environment: ReadonlyMap<string, string>,
  prefix: string,
): Omit<CrontabLine, "place"> {
  const [line = "", ...stdin] = partsOf(command);
  const passed = [...environment].filter(([variable]) => !OF_CRON.has(variable));
  const shell = environment.get("SHELL") ?? SHELL_DEFAULT;
  const input = {
    timeoutMs: SHELL_TIMEOUT_MS_MAX,
    keepsBackground: true,
    command: shell,
    args: ["-c", withoutReferences(POSIX_SHELL.test(shell) ? AS_CRON + line : line)],
    ...(stdin.length > 0 && { stdin: withoutReferences(`${stdin.join("\n")}\n`) }),
    ...(passed.length > 0 && {
      env: Object.fromEntries(passed.map(([key, value]) => [key, withoutReferences(value)])),
    }),
  };
  return {
    shell,
    variables: passed.map(([name]) => name),
    entry: {
      name: `${prefix}${nameOf(command)}`,
      description: cutText(command, DESCRIPTION_CHARACTERS_MAX),
      rule: { cron: cron.toLowerCase(), timeZone: environment.get("CRON_TZ") || undefined },
      // Cron starts a command whether the one before has ended or not.
      policy: { overlap: "allow", catchUp: "none" },
      // Nor does it end one that takes long.
      job: { maxAttempts: 1, attemptTimeoutMs: 0, task: "shell", input },
    },
  };
}

/** The command and the lines of its input: parted by `%`, where `\%` stands for the sign itself. */
function partsOf(command: string): readonly string[] {
  return command.split(/(?<!\\)%/).map((part) => part.replaceAll("\\%", "%"));
}

/** The program that a command runs, and what tells it from others: `backup.sh`, `php-artisan-schedule-run`. */
export function nameOf(command: string): string {
  const steps = command.split(/[;|&<>%]+/).map((step) => step.trim());
  const step = steps.find((text) => text !== "" && !/^(cd|test|\[|sleep)\s/.test(text)) ?? command;
  const words = step
    .split(/\s+/)
    .filter((word) => !word.startsWith("-") && !word.includes("="))
    .slice(0, 3)
    .map((word) => word.split("/").at(-1) ?? word);
  const name = words
    .join("-")
    .replace(/[^A-Za-z0-9_.]+/g, "-")
    .slice(0, 1_000);
  return name.replace(/^[^A-Za-z0-9]+|[^A-Za-z0-9]+$/g, "").slice(0, 80) || "command";
}
