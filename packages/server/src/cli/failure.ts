/** What went wrong, for the person who typed the command. */
import { CommanderError } from "commander";

import { reasonOf } from "../base/error-reason.ts";
import { DEFAULT_NAMESPACE } from "../base/scope.ts";
import { EXIT, exitCodeOf, type ExitCode } from "./exit-codes.ts";
import { hintText } from "./output/hint-text.ts";
import {
  commandName,
  forTerminal,
  paint,
  printableJson,
  withCommandName,
} from "./output/terminal.ts";

/** A failure as it is reported. */
export interface Failure {
  readonly exitCode: ExitCode;
  readonly code: string;
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
  /** What to do next. */
  readonly hint: string | undefined;
  /** For faults of this program only. */
  readonly stack: string | undefined;
}

/**
 * Reads any thrown value: errors with a code are expected ones, everything else is a fault of this program.
 *
 * @param command what was typed after "baton", such as "runs start", for the hint that names its help
 */
export function describeFailure(error: unknown, command = "", namespace?: string): Failure {
  if (error instanceof CommanderError) {
    const message = error.message
      .replace(/^error: /, "")
      .replace(/\n\((Did you mean .*\?)\)$/, ". $1");
    return { ...failure("invalid_usage", message, {}, command), exitCode: EXIT.usage };
  }
  const coded = codedFailure(error, command, namespace);
  if (coded !== undefined) return coded;
  const message = reasonOf(error);
  const stack = error instanceof Error ? error.stack : undefined;
  return { ...failure("internal", message), stack };
}

/** The lines for standard error. */
export function failureText(told: Failure): string {
  const lines = [
    `${paint("red", "error:", process.stderr)} ${withCommandName(told.message)} ` +
      paint("dim", `(${told.code})`, process.stderr),
    ...itemLines(told.details),
  ];
  if (told.hint !== undefined) lines.push(paint("dim", told.hint, process.stderr));
  if (told.stack !== undefined) lines.push(paint("dim", told.stack, process.stderr));
  return forTerminal(lines.join("\n"));
}

/** The same for programs. */
export function failureJson({ code, message, details }: Failure): string {
  return printableJson(JSON.stringify({ error: { code, message, details } }));
}

function failure(
  code: string,
  message: string,
  details: Readonly<Record<string, unknown>> = {},
  command = "",
): Failure {
  return {
    exitCode: endOf(code, details),
    code,
    message,
    details,
    hint: hintFor(code, command),
    stack: undefined,
  };
}

/** Errors of the SDK, the server and this command; those of Node have codes of capitals. */
function codedFailure(error: unknown, command: string, namespace?: string): Failure | undefined {
  if (!(error instanceof Error)) return undefined;
  if (error.name === "TasksNotLoaded") {
    return { ...failure("tasks_not_loaded", error.message), exitCode: EXIT.usage };
  }
  if (!("code" in error) || typeof error.code !== "string" || !/^[a-z_]+$/.test(error.code)) {
    return undefined;
  }
  const details =
    "details" in error && typeof error.details === "object" && error.details !== null
      ? { ...error.details }
      : {};
  return {
    ...failure(error.code, error.message, details),
    hint: hintFor(error.code, command, namespace),
  };
}

function endOf(code: string, details: Readonly<Record<string, unknown>>): ExitCode {
  if (code !== "job_failed" && code !== "run_failed") return exitCodeOf(code);
  return details["state"] === "cancelled" ? EXIT.cancelled : EXIT.dead;
}

function hintFor(
  code: string,
  command: string,
  namespace: string = DEFAULT_NAMESPACE.namespace,
): string | undefined {
  const baton = commandName();
  const here = (name: string): string => hintText({ name }, { namespace });
  switch (code) {
    case "connection_failed":
      if (command === "import conductor")
        return "Are both servers running? --url and --to are their HTTP addresses.";
      return (
        `Is a server running? "${baton} dev" starts one. Its gRPC address is set by --address or BATON_ADDRESS; ` +
        "the default is localhost:9000."
      );
    case "unauthenticated":
      return `"${baton} login" saves your API key for this server.`;
    case "job_not_found":
      return `"${here("list")}" shows jobs.`;
    case "task_not_found":
      return `"${here("tasks")}" lists the registered tasks; a worker registers its tasks when it connects.`;
    case "workflow_not_found":
      return `"${here("workflows")}" shows the workflows.`;
    case "run_not_found":
      return `"${here("runs")}" shows runs.`;
    case "queue_not_found":
      return `"${here("queues")}" shows the queues.`;
    case "schedule_not_found":
      return `"${here("schedules")}" shows the schedules.`;
    case "calendar_not_found":
      return `"${here("calendars")}" shows the calendars.`;
    case "job_not_dead":
      return `"${here("dlq list")}" shows dead jobs.`;
    case "invalid_usage":
      return command === ""
        ? `"${baton} --help" lists the commands.`
        : `"${baton} ${command} --help" shows its usage.`;
    default:
      return undefined;
  }
}

/** What a refused bulk says of its items; `itemCount` where it names only the first of them. */
function itemLines({ items, itemCount }: Failure["details"]): readonly string[] {
  if (!Array.isArray(items)) return [];
  const known: readonly unknown[] = items;
  const lines = known.slice(0, ITEMS_SHOWN_MAX).map((item) => `  ${itemText(item)}`);
  const count = typeof itemCount === "number" ? itemCount : known.length;
  if (count > lines.length) lines.push(`  … and ${count - lines.length} more`);
  return lines;
}

const ITEMS_SHOWN_MAX = 20;

function valueText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function itemText(item: unknown): string {
  if (typeof item !== "object" || item === null) return valueText(item);
  const { line, index, code, message }: Partial<Record<string, unknown>> = { ...item };
  const place = line === undefined ? `item ${valueText(index)}` : `line ${valueText(line)}`;
  return `${place}: ${valueText(message)} (${valueText(code)})`;
}
