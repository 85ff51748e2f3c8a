/** `.env` files, which are read only on request. Node's own parser takes the next line for the value of `NAME= `, so dotenv reads them. */
import { readFileSync } from "node:fs";

import { parse } from "dotenv";

import { reasonOf } from "../../base/error-reason.ts";
import { decodeText } from "../../config/decode-text.ts";
import { usageError, CliError } from "../../base/shell/cli-error.ts";

export const ENV_FILE_OPTION = "--env-file";
const SETTING = /^(?:BATON_|DATABASE_URL$)/;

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
      Object.assign(variables, variablesOf(file));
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
    return parse(readFileSync(".env"));
  } catch {
    return {};
  }
}

/** @throws CliError invalid_file */
export function variablesOf(file: string): NodeJS.ProcessEnv {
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
  const variables = parse(text);
  for (const [index, line] of text.split("\n").entries()) {
    const problem = problemOf(line, variables);
    if (problem !== undefined)
      throw new CliError("invalid_file", `${file}:${index + 1}: ${problem}`, { path: file });
  }
  return variables;
}

/** dotenv reports no errors. It skips a line that it cannot read, and would cut or change some passwords. */
function problemOf(line: string, variables: NodeJS.ProcessEnv): string | undefined {
  const [, name = "", rest = ""] = /^\s*(?:export\s+)?([\w.-]+)\s*[=:]?(.*)/.exec(line) ?? [];
  const value = Object.hasOwn(variables, name) ? variables[name] : undefined;
  if (value === undefined) return SETTING.test(name) ? "expected NAME=value" : undefined;
  // In 'se'#cret', the last quote shows that the rest is meant as a part of the value.
  const isCutInQuotes = /^\s*(["'`])(?:(?!\1).)*\1#.*\1/.test(rest);
  if (isCutInQuotes || (value === "" ? rest : rest.trimStart()).startsWith(`${value}#`))
    return `# would end the value of ${name}. Put the value in quotes that it does not contain, or a space before a comment.`;
  if (rest.trimStart().startsWith('"') && value.includes('\\"'))
    return `\\" would keep its backslash in ${name}. Put the value in single quotes, without such backslashes.`;
  // dotenv may take the end of 'C:\data\' for an escaped quote, and read the following lines into the value.
  const quote = /^\s*(['`])/.exec(rest)?.[1];
  if (quote !== undefined && value.includes(`\\${quote}`))
    return `\\${quote} would not end the value of ${name}. Put the value in ${quote === "'" ? "backticks" : "single quotes"}.`;
  return undefined;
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
