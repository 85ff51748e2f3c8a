import { Command } from "commander";
import { usageError } from "../../base/shell/cli-error.ts";

/** The help of `baton embed`. baton.ts runs the command itself. */
export function createCommand(): Command {
  return new Command("embed")
    .summary("Runs the server of an application that embeds Baton.")
    .description(
      "Runs the server of an application that embeds Baton, until the application ends. " +
        "The SDKs start it, and pass its options as JSON on standard input.",
    )
    .action(() => {
      throw usageError('Only applications start this command. Use "baton dev" or "baton server".');
    });
}
