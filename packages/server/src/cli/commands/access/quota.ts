import type { Quota } from "@baton/sdk";
import { Command, Option } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseInteger } from "../../input/option-values.ts";
import { writeLine, writeView } from "../../output/output.ts";
import { sheetText } from "../../output/table.ts";
import { usageError } from "../../../base/shell/cli-error.ts";

/** `baton quota` */
export function createCommand(): Command {
  const count = parseInteger(1, Number.MAX_SAFE_INTEGER);
  const set = clientCommand(
    "set",
    "Sets the quotas of the namespace, and removes those that are omitted.",
  )
    .option("--queued-max <count>", "jobs that wait, scheduled ones included", count)
    .option("--running-max <count>", "jobs that run at the same time", count)
    .option("--submits-per-second <count>", "submitted jobs per second and server", count)
    .option("--stored-bytes-max <bytes>", "bytes of stored values", count)
    .addOption(
      new Option("--none", "remove all quotas").conflicts([
        "queuedMax",
        "runningMax",
        "submitsPerSecond",
        "storedBytesMax",
      ]),
    )
    .action(async (flags: ClientFlags & Partial<Quota> & { readonly none?: true }) => {
      const { queuedMax, runningMax, submitsPerSecond, storedBytesMax } = flags;
      if (
        !flags.none &&
        (queuedMax ?? runningMax ?? submitsPerSecond ?? storedBytesMax) === undefined
      ) {
        throw usageError("Expected a quota such as --queued-max, or --none to remove all quotas.");
      }
      const quota = await useClient(flags, (client) =>
        client.setQuota({ queuedMax, runningMax, submitsPerSecond, storedBytesMax }),
      );
      if (flags.json) return writeView(quota);
      await writeLine(
        sheetText([
          ["waiting jobs", String(quota.queuedMax ?? "no quota")],
          ["running jobs", String(quota.runningMax ?? "no quota")],
          ["submits per second", String(quota.submitsPerSecond ?? "no quota")],
          ["stored bytes", String(quota.storedBytesMax ?? "no quota")],
        ]),
      );
    });
  return new Command("quota").description("Manages the quotas of a namespace.").addCommand(set);
}
