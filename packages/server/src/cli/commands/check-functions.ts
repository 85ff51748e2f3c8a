/** `baton workflows check` */
import type { FunctionCheck } from "@baton/sdk";
import { loadWorkflows } from "@baton/tasks";

import { useClient, type ClientFlags } from "../client.ts";
import { CliError, usageError } from "../failure.ts";
import { countText } from "../output/count-text.ts";
import { writeJson, writeLine } from "../output/output.ts";
import { paint, printable, printableLines } from "../output/terminal.ts";

interface Finding extends FunctionCheck {
  readonly workflow: string;
}

interface CheckFlags extends ClientFlags {
  readonly failOnWarnings?: boolean;
}

/** @throws CliError invalid_file if the code does not fit a run */
export async function checkFunctions(files: readonly string[], flags: CheckFlags): Promise<void> {
  const functions = (await Promise.all(files.map(loadWorkflows)))
    .flat()
    .filter((one) => one.function !== undefined);
  if (functions.length === 0)
    throw usageError(
      "The files export no durable function: export what durable({ name, run }) returns.",
    );
  const findings: Finding[] = [];
  let runCount = 0;
  await useClient({ ...flags, needsValues: true }, async (client) => {
    for (const workflow of functions) {
      for await (const check of client.workflows.check(workflow)) {
        runCount += 1;
        if (check.mismatch !== undefined || check.warnings !== undefined)
          findings.push({ workflow: workflow.name, ...check });
      }
    }
  });
  if (flags.json) await writeJson({ runCount, items: findings });
  else for (const finding of findings) await writeLine(findingText(finding));
  const { length } = findings.filter(({ mismatch }) => mismatch !== undefined);
  if (length > 0)
    throw new CliError(
      "invalid_file",
      `The code does not fit ${length} of ${countText(runCount, "unfinished run")}.`,
    );
  if (flags.failOnWarnings === true && findings.length > 0)
    throw new CliError(
      "invalid_file",
      `There are warnings for ${findings.length} of ${countText(runCount, "unfinished run")}.`,
    );
  if (!flags.json) await writeLine(`The code fits ${countText(runCount, "unfinished run")}.`);
}

function findingText({ workflow, runId, mismatch, warnings = [] }: Finding): string {
  const run = `${printable(workflow)} ${runId}`;
  if (mismatch !== undefined)
    return `${paint("red", "mismatch:")} ${run}: ${printableLines(mismatch)}`;
  return warnings
    .map((text) => `${paint("yellow", "warning:")} ${run}: ${printable(text)}`)
    .join("\n");
}
