import { Command } from "commander";

import { usageError } from "../failure.ts";
import { runEmbedded } from "../run/run-embedded.ts";

/** `baton embed` */
export function createCommand(): Command {
  return new Command("embed")
    .summary("Runs the server of an application that embeds Baton.")
    .description(
      "Runs the server of an application that embeds Baton, until the application ends. " +
        "The SDKs start it, and pass its options as JSON on standard input.",
    )
    .action(async () => {
      if (process.stdin.isTTY)
        throw usageError(
          'Only applications start this command. Use "baton dev" or "baton server".',
        );
      // Its sockets and its seat must end together with the process.
      process.exit(await runEmbedded());
    });
}
