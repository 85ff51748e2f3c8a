/** The flags with which an operator decides about steps in a repair. */
import type { RetryDecision, RetryOptions } from "@baton/sdk";
import type { Command } from "commander";

import { parseInteger } from "./option-values.ts";
import { parseJsonText } from "../output/json-text.ts";
import { CliError } from "../../base/shell/cli-error.ts";

export interface DecisionFlags {
  readonly notHappened?: readonly string[];
  readonly happened?: readonly string[];
  readonly neverHappened?: readonly string[];
  readonly reversed?: readonly string[];
  readonly again?: readonly string[];
  readonly keep?: readonly string[];
  readonly questions?: string;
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
    .option("--happened <step>", "its effect stands, so it does not run; * ends a prefix", collect)
    .option("--result <json>", "what the step of the preceding --happened returns", collectResult)
    .option("--never-happened <step>", "it had no effect, so it runs under its old key", collect)
    .option("--reversed <step>", "its effect was taken back, so it runs under a new key", collect)
    .option("--again <step>", "it runs, even if that repeats its effect", collect)
    .option(
      "--keep <step>",
      "it does not run, and the run reuses its result without asking again",
      collect,
    )
    .option(
      "--not-happened <step>",
      "prefer --never-happened or --reversed, which say which key it needs",
      collect,
    )
    .option("--questions <id>", "as the dry run prints it; a run that has other questions refuses");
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

export function answersOf(flags: DecisionFlags): Omit<RetryOptions, "repairCount"> {
  const those = (answer: RetryDecision["answer"], steps: readonly string[] = []): RetryDecision[] =>
    steps.map((step) => ({ step, answer }));
  const decisions = [
    ...those("happened", flags.happened).map((one, index) => ({
      ...one,
      result: flags.result?.get(index),
    })),
    ...those("never_happened", flags.neverHappened),
    ...those("reversed", flags.reversed),
    ...those("again", flags.again),
    ...those("keep", flags.keep),
    ...those("not_happened", flags.notHappened),
  ];
  return { decisions, questionsId: flags.questions };
}
