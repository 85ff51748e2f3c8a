/** `baton runs move` */
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { countText } from "../../base/count-text.ts";
import { note, writeLine, writeView } from "../output/output.ts";
import { tableText } from "../output/table.ts";
import { printable } from "../output/terminal.ts";
import { CHANGE_COLUMNS } from "./run-triage.ts";
import { usageError, CliError } from "../../base/shell/cli-error.ts";

interface MoveFlags extends ClientFlags {
  readonly workflow?: string;
  readonly from?: string;
  readonly to: string;
  readonly dryRun?: true;
}

export function moveCommand(): Command {
  return clientCommand(
    "move",
    "Moves pinned runs to another code version, if it fits their histories.",
  )
    .argument("[run]", "id of one run, in place of --workflow and --from")
    .option("--workflow <name>", "the function whose runs move")
    .option("--from <version>", "the code version that they are pinned to")
    .requiredOption("--to <version>", "a code version that a connected worker has")
    .option("--dry-run", "check the runs, and move none")
    .action((run: string | undefined, flags: MoveFlags) => {
      const given = [flags.workflow, flags.from].filter((one) => one !== undefined);
      if (given.length !== (run === undefined ? 2 : 0))
        throw usageError("Expected either the id of a run, or --workflow and --from.");
      return run === undefined ? moveMany(flags) : moveOne(run, flags);
    });
}

async function moveOne(runId: string, flags: MoveFlags): Promise<void> {
  const { to, dryRun: isDryRun = false } = flags;
  await useClient(flags, (client) => client.runs.move(runId, { to, isDryRun }));
  if (flags.json) return writeView({ runId, isDryRun });
  await writeLine(printable(`Run ${runId} ${isDryRun ? "can move" : "is pinned"} to ${to}.`));
}

async function moveMany(flags: MoveFlags): Promise<void> {
  const { workflow, from: pinnedVersion, to, dryRun: isDryRun = false } = flags;
  const items = await useClient(flags, (client) =>
    client.runs.moveMany({ workflow, pinnedVersion }, { to, isDryRun }),
  );
  const refusedCount = items.filter(({ refusal }) => refusal !== undefined).length;
  if (flags.json) await writeView({ items, isDryRun });
  else if (items.length === 0)
    note("No unfinished run of this workflow is pinned to this version.");
  else {
    await writeLine(tableText(CHANGE_COLUMNS, items));
    const count = countText(items.length - refusedCount, "run");
    note(isDryRun ? `Nothing was changed. ${count} can move.` : `Moved: ${count}.`);
  }
  if (refusedCount > 0)
    throw new CliError("change_refused", `${countText(refusedCount, "run")} cannot move.`);
}
