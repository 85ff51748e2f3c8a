/** The options that select runs. */
import type { RunFilter } from "@baton/sdk";
import { InvalidArgumentError, Option, type Command } from "commander";

import { RUN_ACTIVITIES, RUN_STATES } from "../../workflows/runs/domain/shown-states.ts";
import { parseChoices, parseInstantOrAge } from "./option-values.ts";
import { withoutAbsent } from "./without-absent.ts";

export interface RunFilterFlags extends Omit<RunFilter, "states" | "errorCode" | "hasUnresolved"> {
  readonly state?: RunFilter["states"];
  readonly error?: string;
  readonly unresolved?: true;
}

/** Lists show the activity in place of the state `running`. */
const parseStates: ReturnType<typeof parseChoices<(typeof RUN_STATES)[number]>> = (
  text,
  ...rest
) => {
  if (RUN_ACTIVITIES.some((activity) => activity === text))
    throw new InvalidArgumentError(`Use --activity ${text}.`);
  return parseChoices(RUN_STATES)(text, ...rest);
};

export function withRunFilter(command: Command): Command {
  return command
    .option("--workflow <name>", "only runs of this workflow")
    .option(
      "--state <states>",
      `only runs in one of these states, separated by commas: ${RUN_STATES.join(", ")}`,
      parseStates,
    )
    .addOption(
      new Option("--activity <activity>", "only unfinished runs with this activity").choices(
        RUN_ACTIVITIES,
      ),
    )
    .option("--correlation-id <id>", "only runs with this correlation id")
    .option("--tag <tag>", "only runs with this tag")
    .option("--error <code>", "only runs with a dead step that has this error code or fingerprint")
    .option("--unresolved", "only runs with unresolved steps")
    .option("--hide-repaired", "leave out failed runs whose work a copy or a parent has taken over")
    .option(
      "--pinned-version <version>",
      "only unfinished runs that are pinned to this code version",
    )
    .option(
      "--created-after <time>",
      "only runs started after this time, or within this age",
      parseInstantOrAge,
    )
    .option("--created-before <time>", "only runs started before this time", parseInstantOrAge)
    .option(
      "--finished-after <time>",
      "only runs that ended after this time, or within this age",
      parseInstantOrAge,
    )
    .option("--finished-before <time>", "only runs that ended before this time", parseInstantOrAge);
}

export function runFilterOf(flags: RunFilterFlags): RunFilter {
  const { workflow, state: states, correlationId, tag, error: errorCode } = flags;
  const { activity, createdAfter, createdBefore, finishedAfter, finishedBefore } = flags;
  return withoutAbsent({
    ...{ workflow, states, correlationId, tag, errorCode, hasUnresolved: flags.unresolved },
    ...{ activity, createdAfter, createdBefore, finishedAfter, finishedBefore },
    pinnedVersion: flags.pinnedVersion,
    hideRepaired: flags.hideRepaired,
  });
}
