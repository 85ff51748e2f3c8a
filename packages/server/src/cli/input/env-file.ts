/** `.env` files, which are read only on request. */
import { readFileSync } from "node:fs";
import { parseEnv } from "node:util";

import { reasonOf } from "../../base/error-reason.ts";
import { decodeText } from "../../config/decode-text.ts";
import { warn } from "../output/warnings.ts";
import { usageError, CliError } from "../../base/shell/cli-error.ts";

export const ENV_FILE_OPTION = "--env-file";
const SETTING = /^(?:BATON_|DATABASE_URL$)/;
/** Noncharacters, which stand for `#`, `"` and a backslash while Node parses. */
const [HASH, QUOTE, BACKSLASH] = ["\uFFFF", "\uFDD0", "\uFDD1"];
const START = String.raw`^([ \t]*(?:export[ \t]+)?[\w.-]+[ \t]*=)[ \t]*`;
const EMPTY = new RegExp(`${START}$`, "gm");
const QUOTED = new RegExp(String.raw`${START}"((?:[^"\\\n]|\\.)*)"(?=[ \t]*(?:#.*)?$)`, "gm");

/** What the files of `--env-file` have said. */
let loaded: NodeJS.ProcessEnv = {};

/**
 * Sets the variables of each `--env-file`, before any option is read. The environment wins, and then the last file.
 *
 * @returns the other arguments
 * @throws CliError invalid_usage, invalid_file
 */
export function loadEnvFiles(argv: readonly string[]): readonly string[] {
  const rest: string[] = [];
  const variables: NodeJS.ProcessEnv = {};
  const given = argv.values();
  for (const argument of given) {
    if (argument === "--") rest.push(argument, ...given);
    else if (argument.split("=", 1)[0] !== ENV_FILE_OPTION) rest.push(argument);
    else {
      const file =
        argument === ENV_FILE_OPTION
          ? given.next().value
          : argument.slice(ENV_FILE_OPTION.length + 1);
      if (!file) throw usageError(`${ENV_FILE_OPTION} needs the name of a file.`);
      Object.assign(variables, variablesOf(file, warn));
    }
  }
  for (const [name, value] of Object.entries(variables)) process.env[name] ??= value;
  loaded = variables;
  return rest;
}

/** Whether a variable has the value of an `--env-file`, or of `.env`, which a shell or a process manager may have loaded. */
export function isFromEnvFile(name: string): boolean {
  const value = process.env[name];
  return value !== undefined && (loaded[name] === value || defaultFileVariables()[name] === value);
}

/** Those of `.env`. Nobody has asked for this file, so it may be missing or invalid. */
function defaultFileVariables(): NodeJS.ProcessEnv {
  try {
    return variablesOf(".env");
  } catch {
    return {};
  }
}

export function variablesOf(file: string, onDoubt?: (message: string) => void): NodeJS.ProcessEnv {
  let text: string;
  try {
    text = decodeText(readFileSync(file));
  } catch (cause) {
    throw new CliError(
      "invalid_file",
      `Cannot read ${file}: ${reasonOf(cause)}`,
      { path: file },
      { cause },
    );
  }
  // Node ends a value at any `#`, which cuts passwords. A shell does so only after a space.
  const mended = mendedForNode(text);
  const cut = parseEnv(mended);
  const variables: NodeJS.ProcessEnv = {};
  for (const [key, value] of Object.entries(parseEnv(mended.replaceAll(/(?<=\S)#/g, HASH)))) {
    // Node leaves it in the name of an empty value.
    const name = key.replace(/^export\s+/, "");
    const whole = value?.replaceAll(HASH, "#");
    variables[name] = whole?.replaceAll(QUOTE, '"').replaceAll(BACKSLASH, "\\");
    if (whole !== cut[key])
      onDoubt?.(
        `${file}: the # in ${name} is read as part of its value. Put the value in quotes, or a space before a comment.`,
      );
  }
  // Node skips a line that it cannot read, or takes it into the next name.
  const line = text.split("\n").findIndex((one) => {
    const name = /^\s*(?:export\s+)?(\w+)/.exec(one)?.[1] ?? "";
    return SETTING.test(name) && !Object.hasOwn(variables, name);
  });
  if (line < 0) return variables;
  throw new CliError("invalid_file", `${file}:${line + 1}: expected NAME=value`, { path: file });
}

/** Node takes the next line for the value of `NAME= `, and ends a quoted value at an escaped quote. */
function mendedForNode(text: string): string {
  return text.replaceAll(EMPTY, "$1").replaceAll(QUOTED, (line, start: string, value: string) => {
    if (!value.includes('"')) return line;
    return `${start}"${value.replaceAll("\\\\", BACKSLASH).replaceAll('\\"', QUOTE)}"`;
  });
}

/** A warning if `.env` has variables that are not set. @param which all, or only Baton's settings */
export function ignoredEnvFile(which: "all" | "settings"): string | undefined {
  const names = Object.keys(defaultFileVariables());
  const isMissed = (name: string): boolean =>
    process.env[name] === undefined && (which === "all" || SETTING.test(name));
  return names.some(isMissed)
    ? `.env is not read. To use its variables, add ${ENV_FILE_OPTION} .env.`
    : undefined;
}
