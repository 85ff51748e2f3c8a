import type { Quota } from "@baton/sdk";
import { Command } from "commander";

import { useClient, withClientOptions, type ClientFlags } from "../../client.ts";
import { parseInteger } from "../../input/option-values.ts";
import { writeLine, writeView } from "../../output/output.ts";
import { sheetText } from "../../output/table.ts";

/** `baton quota`. It has no default command, because a bare `set` removes all quotas. */
export function createCommand(): Command {
  const count = parseInteger(1, Number.MAX_SAFE_INTEGER);
  const set = withClientOptions(
    new Command("set")
      .description("Sets the quotas of the namespace, and removes those that are omitted.")
      .option("--queued-max <count>", "jobs that wait, scheduled ones included", count)
      .option("--running-max <count>", "jobs that run at the same time", count)
      .option("--submits-per-second <count>", "submitted jobs per second and server", count),
  ).action(async (flags: ClientFlags & Partial<Quota>) => {
    const { queuedMax, runningMax, submitsPerSecond } = flags;
    const quota = await useClient(flags, (client) =>
      client.setQuota({ queuedMax, runningMax, submitsPerSecond }),
    );
    if (flags.json) return writeView(quota);
    await writeLine(
      sheetText([
        ["waiting jobs", String(quota.queuedMax ?? "no quota")],
        ["running jobs", String(quota.runningMax ?? "no quota")],
        ["submits per second", String(quota.submitsPerSecond ?? "no quota")],
      ]),
    );
  });
  return new Command("quota").description("Manages the quotas of a namespace.").addCommand(set);
}
