/** The flags with which an operator decides about steps in a repair. */
import type { RetryDecision } from "@baton/sdk";
import { Option, type Command } from "commander";

import { parseInteger } from "./option-values.ts";
import { parseJsonText } from "../output/json-text.ts";
import { CliError } from "../../base/shell/cli-error.ts";

export interface DecisionFlags {
  readonly notHappened?: readonly string[];
  readonly happened?: readonly string[];
  readonly again?: readonly string[];
  /** By the index in `happened`. */
  readonly result?: ReadonlyMap<number, unknown>;
}

export function withDecisionOptions(command: Command): Command {
  const collect = (step: string, earlier: readonly string[] = []): string[] => [...earlier, step];
  const collectResult = (text: string, earlier?: DecisionFlags["result"]): Map<number, unknown> => {
    const index = (command.opts<DecisionFlags>().happened ?? []).length - 1;
    if (index < 0 || earlier?.has(index) === true)
      throw new CliError("invalid_argument", "Each --result must follow a --happened of its own.");
    return new Map(earlier).set(index, parseJsonText(text, "--result"));
  };
  return command
    .option("--happened <step>", "its effect holds, so it does not run; * ends a prefix", collect)
    .option("--result <json>", "what the step of the preceding --happened returns", collectResult)
    .option("--not-happened <step>", "it has no effect, or no longer, so it runs", collect)
    .option("--again <step>", "it runs, even if that repeats its effect", collect)
    .addOption(requireDecisionsOption());
}

/** It has no effect. Scripts that follow the guides of release 0.5 send it, and an unknown option would fail them. */
export function requireDecisionsOption(): Option {
  return new Option("--require-decisions").hideHelp();
}

export interface RepairCountFlags {
  readonly repairCount?: number;
}

/** For the repair of one run. */
export function withRepairCount(command: Command): Command {
  return command.option(
    "--repair-count <n>",
    "as the dry run prints it; refused if the run has accepted another repair since",
    parseInteger(0, 2 ** 31 - 1),
  );
}

export function decisionsOf({
  happened = [],
  notHappened = [],
  again = [],
  result,
}: DecisionFlags): readonly RetryDecision[] {
  return [
    ...happened.map(
      (step, index) => ({ step, answer: "happened", result: result?.get(index) }) as const,
    ),
    ...notHappened.map((step) => ({ step, answer: "not_happened" }) as const),
    ...again.map((step) => ({ step, answer: "again" }) as const),
  ];
}
