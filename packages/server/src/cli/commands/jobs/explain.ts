import { BatonError, type Client, type Explanation } from "@baton/sdk";
import type { Command } from "commander";

import { isUuid } from "../../../base/job-id.ts";
import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { fullId, isShortId } from "../../input/short-ids.ts";
import { explanationText } from "../../output/explanation-text.ts";
import { HOLDS_PAGE, manualLine } from "../../output/manual-link.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import { CliError } from "../../../base/shell/cli-error.ts";

/** `baton explain` */
export function createCommand(): Command {
  return clientCommand(
    "explain",
    "Shows why a job, run or queue is blocked, how to unblock it, and its estimated start.",
  )
    .argument("<id|queue>", "id of a job or a run, or name of a queue")
    .action(async (name: string, flags: ClientFlags) => {
      const explanation = await useClient(flags, (client) => explain(client, name));
      await (flags.json ? writeJson(explanation) : writeLine(explanationText(explanation)));
      if (!flags.json && explanation.holds.length > 0)
        note(`\n${manualLine(HOLDS_PAGE, flags.address)}`);
    });
}

async function explain(client: Client, name: string): Promise<Explanation> {
  if (!isUuid(name)) return explainNamed(client, name);
  try {
    return await client.explain("job", name);
  } catch (error) {
    if (!(error instanceof BatonError) || error.code !== "job_not_found") throw error;
    // Ids of runs look the same.
    return client.explain("run", name);
  }
}

/** A queue's name can look like a short id. The queue is tried first, and its error is reported if no job or run has that id either. */
async function explainNamed(client: Client, name: string): Promise<Explanation> {
  try {
    return await client.explain("queue", name);
  } catch (error) {
    const isNoQueue =
      error instanceof BatonError && ["queue_not_found", "permission_denied"].includes(error.code);
    if (!isNoQueue || !isShortId(name)) throw error;
    const id = await fullId(client, "job|run", name).catch((cause: unknown) => {
      if (!(cause instanceof CliError) || cause.code !== "job_not_found") throw cause;
      throw new CliError(error.code, `${error.message} ${cause.message}`, error.details);
    });
    return explain(client, id);
  }
}
