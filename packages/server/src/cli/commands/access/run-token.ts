import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseDuration, parseList } from "../../input/option-values.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";

interface Flags extends ClientFlags {
  readonly streams?: readonly string[];
  readonly messages?: readonly string[];
  readonly state?: readonly string[];
  readonly subject?: string;
  readonly expiresIn?: number;
}

/** `baton runs token` */
export function tokenCommand(): Command {
  return clientCommand("token", "Prints a short-lived token that opens one run to a browser.")
    .argument("<run>", "id of the run")
    .option("--streams <names>", "streams that it can read, separated by commas", parseList)
    .option("--messages <names>", "messages that it can send", parseList)
    .option("--state <names>", "published values that it can read", parseList)
    .option("--subject <name>", "who gets it; each subject has its own message ids")
    .option("--expires-in <duration>", "such as 1h (default: 15m)", parseDuration)
    .action(async (id: string, flags: Flags) => {
      const { streams, messages, state, subject, expiresIn: expiresInMs } = flags;
      const { token, expiresAt } = await useClient(flags, (client) =>
        client.tokens.create(id, { streams, messages, state, subject, expiresInMs }),
      );
      if (flags.json) return writeJson({ token, expiresAt });
      note(`Valid until ${expiresAt.toISOString()}:`);
      await writeLine(token);
    });
}
