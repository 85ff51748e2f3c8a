/** The scenarios that are kept in the repository with Conductor's answers, one in each line. */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

import { textOf } from "./json.ts";
import { pack, unpack, type PackedStep, type Recording } from "./recording.ts";
import type { Scenario } from "./scenario.ts";
import { executionsOf, membersOf, tasksOf } from "./state.ts";

const FILE = path.join(import.meta.dirname, "recorded.jsonl");
const COUNT = 40;

export interface Recorded {
  /** The options that have generated it. A later generator can make another scenario of them. */
  readonly name: string;
  readonly scenario: Scenario;
  readonly recording: Recording;
}

export function readRecorded(): readonly Recorded[] {
  const lines = readFileSync(FILE, "utf8").trimEnd().split("\n");
  return lines.map((line) => {
    const kept: Omit<Recorded, "recording"> & { steps: PackedStep[] } = JSON.parse(line);
    return { name: kept.name, scenario: kept.scenario, recording: unpack(kept.steps) };
  });
}

/** Keeps those that show the most for their size. */
export function writeRecorded(candidates: readonly Recorded[]): void {
  const rest = candidates.map(({ name, scenario, recording }) => ({
    line: `${JSON.stringify({ name, scenario, steps: pack(recording) })}\n`,
    features: featuresOf(recording),
  }));
  const shown = new Set<string>();
  const worth = ({ line, features }: (typeof rest)[number]): number =>
    (features.difference(shown).size + 0.1) / line.length;
  const lines: string[] = [];
  while (lines.length < COUNT) {
    const best = rest.sort((one, other) => worth(one) - worth(other)).pop();
    if (best === undefined) break;
    for (const feature of best.features) shown.add(feature);
    lines.push(best.line);
  }
  writeFileSync(FILE, lines.join(""));
}

function featuresOf(recording: Recording): ReadonlySet<string> {
  const depth = (key: string): number => key.split("/").length;
  return new Set(
    recording.flatMap(({ action, answer, state }) => [
      JSON.stringify([
        action.kind,
        answer["status"],
        "execution" in action && depth(action.execution),
        "task" in action && state[action.task]?.["workflowTask"],
        "resumesChildren" in action && action.resumesChildren,
      ]),
      ...executionsOf(state).map(({ key, status }) => `${depth(key)} ${status}`),
      ...tasksOf(state).map(({ type, status }) => `${type} ${status}`),
      ...[...executionsOf(state), ...tasksOf(state)]
        .filter(({ fields }) => textOf(fields["reasonForIncompletion"]).startsWith("Schema "))
        .map(({ status, fields }) => `schema ${status} ${String(fields["pollCount"])}`),
      ...tasksOf(state).flatMap((join) =>
        membersOf(state, join).map((member) => `${join.type} ${join.status} on ${member?.type}`),
      ),
    ]),
  );
}
