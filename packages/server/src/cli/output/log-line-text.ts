/** Lines of job logs for people. */
import type { LogLevel, LogLine } from "@baton/sdk";

import { paint, printable, type Style } from "./terminal.ts";
import { clockText } from "./time-text.ts";

const STYLE_OF_LEVEL: Readonly<Record<LogLevel, Style>> = {
  debug: "dim",
  info: "green",
  warn: "yellow",
  error: "red",
};
const LEVEL_CHARACTERS = 5;

export function logLineText({ at, attempt, level, message, fields }: LogLine): string {
  const head = `${paint("dim", clockText(at))}  ${paint("dim", `#${attempt}`)}`;
  const name = paint(STYLE_OF_LEVEL[level], level.padEnd(LEVEL_CHARACTERS));
  const rest = fields === undefined ? "" : `  ${paint("dim", printable(JSON.stringify(fields)))}`;
  return `${head}  ${name}  ${message}${rest}`;
}
