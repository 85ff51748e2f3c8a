/** Runs the command and ends the process as it says: one place for errors, exit codes and closed pipes. */
import { type Command, CommanderError } from "commander";

import { embeddedAddresses } from "../embed/directory.ts";
import type { ConnectionFlags } from "./client.ts";
import { EXIT } from "./exit-codes.ts";
import { describeFailure, failureJson, failureText } from "./failure.ts";
import { loadEnvFiles } from "./input/env-file.ts";
import { expandShortIds } from "./input/short-ids.ts";
import { errorPage, manualLine } from "./output/manual-link.ts";
import { note, watchOutput } from "./output/output.ts";
import { forgetWarnings } from "./output/warnings.ts";
import { createProgram } from "./program.ts";
import { holdYoungGeneration } from "./run/bound-heap.ts";

/** @param given arguments after the program's name @returns the name of the command */
export async function run(given: readonly string[]): Promise<string> {
  watchOutput();
  forgetWarnings();
  let program: Command | undefined;
  let argv = given;
  let flags: Partial<ConnectionFlags> = {};
  try {
    argv = loadEnvFiles(given);
    if (argv[0] === "server" || argv[0] === "dev") holdYoungGeneration();
    program = await createProgram(argv);
    program.hook("preAction", (_program, command) => {
      flags = command.opts<Partial<ConnectionFlags>>();
      return expandShortIds(command);
    });
    await program.parseAsync(argv, { from: "user" });
  } catch (error) {
    process.exitCode = report(error, commandIn(program, argv), {
      ...flags,
      isJson: argv.includes("--json"),
    });
  }
  return argv[0] ?? "";
}

/** The names of the command and its subcommand at the start of the arguments; empty when there is no such command. */
function commandIn(program: Command | undefined, argv: readonly string[]): string {
  const names: string[] = [];
  let command = program;
  for (const argument of argv) {
    command = command?.commands.find((child) => child.name() === argument);
    if (command === undefined) break;
    names.push(argument);
  }
  return names.join(" ");
}

function report(
  error: unknown,
  command: string,
  { isJson, address, namespace }: Partial<ConnectionFlags> & { readonly isJson: boolean },
): number {
  if (error instanceof CommanderError && error.exitCode === 0) return EXIT.ok;
  // Without a command the help was printed already.
  if (error instanceof CommanderError && error.code === "commander.help") return EXIT.usage;
  const failure = describeFailure(error, command, namespace);
  process.stderr.write(`${isJson ? failureJson(failure) : failureText(failure)}\n`);
  const embedded = !isJson && failure.code === "connection_failed" ? embeddedAddresses() : [];
  for (const other of embedded) note(`An embedded server is at --address ${other}`);
  // A script may take the last line for the error. So in a pipe, a link follows only where a hint is the last line anyway.
  const isLinked = !isJson && (process.stderr.isTTY || failure.hint !== undefined);
  const page = isLinked ? errorPage(failure.code) : undefined;
  if (page !== undefined)
    note(manualLine(page, failure.code === "connection_failed" ? undefined : address));
  return failure.exitCode;
}
