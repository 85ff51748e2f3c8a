/** `baton runs send`, `ask` and `state`. */
import type { RunAddress, RunMessage } from "@baton/sdk";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { readText, STDIN } from "../input/input.ts";
import { parseDuration } from "../input/option-values.ts";
import { parseJsonText } from "../output/json-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { printable } from "../output/terminal.ts";
import { CliError } from "../../base/shell/cli-error.ts";

interface MessageFlags extends ClientFlags {
  readonly key?: string;
  readonly start?: string;
  readonly id?: string;
  readonly waitTimeoutMs?: number;
}

export function sendCommand(): Command {
  return messageCommand("send", "Sends a message to a run, and prints the id of that run.").action(
    async (run: string, name: string, text: string | undefined, flags: MessageFlags) => {
      const [to, message] = [addressOf(run, flags), await messageOf(name, text, flags)];
      const sent = await useClient(flags, (client) => client.runs.send(to, message));
      await (flags.json ? writeJson(sent) : writeLine(sent.runId));
    },
  );
}

export function askCommand(): Command {
  return messageCommand("ask", "Sends a message to a run, and prints its reply.")
    .option(
      "--wait-timeout-ms <duration>",
      "maximum time to wait; the message stays",
      parseDuration,
    )
    .action(async (run: string, name: string, text: string | undefined, flags: MessageFlags) => {
      const [to, message] = [addressOf(run, flags), await messageOf(name, text, flags)];
      const wait = { timeoutMs: flags.waitTimeoutMs };
      await writeJson(
        await useClient({ ...flags, needsValues: true }, (client) =>
          client.runs.ask(to, message, wait),
        ),
      );
    });
}

export function stateCommand(): Command {
  return addressCommand("state", "Prints a value that a run has published.")
    .argument("<name>", "name of the value")
    .action(async (run: string, name: string, flags: MessageFlags) => {
      const value = await useClient({ ...flags, needsValues: true }, (client) =>
        client.runs.state(addressOf(run, flags), name),
      );
      if (value === undefined) note(`The run has not published ${printable(name)}.`);
      await writeJson(value ?? null);
    });
}

function addressCommand(name: string, description: string): Command {
  return clientCommand(name, description)
    .argument("<run>", "id of the run; with --key, name of its workflow")
    .option("--key <key>", "unique key of the run");
}

function messageCommand(name: string, description: string): Command {
  return addressCommand(name, description)
    .argument("<name>", "name of the message")
    .argument("[payload]", 'JSON; "-" reads it from standard input (default: null)')
    .option("--start <input>", "JSON: start a run with this input if the key has no unfinished one")
    .option("--id <id>", "deduplication id: a repeat is ignored, and another payload is refused");
}

function addressOf(run: string, { key, start }: MessageFlags): RunAddress {
  if (start === undefined) return key === undefined ? run : { workflow: run, key };
  if (key === undefined) throw new CliError("invalid_argument", "--start needs --key.");
  return { workflow: run, key, start: { input: parseJsonText(start, "--start") } };
}

async function messageOf(
  name: string,
  text: string | undefined,
  { id }: MessageFlags,
): Promise<RunMessage> {
  const json = text === STDIN ? await readText(STDIN, "the payload") : (text ?? "null");
  return { name, id, payload: parseJsonText(json, "the payload") };
}
