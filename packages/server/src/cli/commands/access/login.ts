import { createClient } from "@baton/sdk";
import { Command } from "commander";

import { networkOf, withConnectionOptions, type ConnectionFlags } from "../../client.ts";
import { readHidden } from "../../input/hidden-input.ts";
import { note } from "../../output/output.ts";
import { saveKey } from "../../saved-keys.ts";
import { usageError } from "../../../base/shell/cli-error.ts";

interface LoginFlags extends ConnectionFlags {
  readonly forget?: true;
}

/** `baton login` */
export function createCommand(): Command {
  return withConnectionOptions(
    new Command("login")
      .description(
        "Saves an API key for later commands. Reads it from the terminal or from a pipe.",
      )
      .option("--forget", "delete the saved key instead"),
  ).action(async (flags: LoginFlags) => {
    const { address } = flags;
    if (flags.forget) {
      await saveKey(address, undefined);
      return note(`No key is saved for ${address} any more.`);
    }
    const apiKey = (await readHidden("API key")).trim();
    if (apiKey === "") throw usageError("baton login expects an API key, got an empty line.");
    const client = createClient({
      address,
      namespace: flags.namespace,
      ...networkOf(flags),
      apiKey,
    });
    try {
      const { name, roles } = await client.whoAmI();
      const file = await saveKey(address, apiKey);
      note(`Signed in to ${address} as ${name} (${roles.join(", ")}). The key is in ${file}.`);
    } finally {
      client.close();
    }
  });
}
