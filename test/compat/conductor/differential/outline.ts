/** Where the tasks of a scenario stand in their definitions. */
import { eachObject, fieldsOf, listOf, textOf, type Fields } from "./json.ts";
import type { Scenario } from "./scenario.ts";

export interface Position {
  readonly workflow: string;
  readonly task: Fields;
  /** The forks, choices and loops around it, the innermost last. */
  readonly within: readonly Container[];
  /** Whether it begins its branch, case, loop or workflow. */
  readonly isFirst: boolean;
}

interface Container {
  readonly type: string;
  readonly reference: string;
  readonly branch: number;
  /** The reference of the task after it: of a fork, its join. */
  readonly next: string;
}

export interface Outline {
  /** By reference. The branches of dynamic forks have none. */
  readonly positions: ReadonlyMap<string, Position>;
  /** Definitions by name, inline ones too. */
  readonly workflows: ReadonlyMap<string, Fields>;
  readonly taskDefinitions: ReadonlyMap<string, Fields>;
}

export function outlineOf(scenario: Scenario): Outline {
  const positions = new Map<string, Position>();
  const workflows = new Map<string, Fields>();
  const walk = (workflow: string, sequence: unknown, within: readonly Container[]): void => {
    const tasks = listOf(sequence).map(fieldsOf);
    for (const [index, task] of tasks.entries()) {
      const reference = textOf(task["taskReferenceName"]);
      const next = textOf(tasks[index + 1]?.["taskReferenceName"]);
      positions.set(reference, { workflow, task, within, isFirst: index === 0 });
      const branches = [
        ...listOf(task["forkTasks"]),
        ...Object.values(fieldsOf(task["decisionCases"])),
        task["defaultCase"],
        task["loopOver"],
      ];
      for (const [branch, inner] of branches.entries()) {
        walk(workflow, inner, [...within, { type: textOf(task["type"]), reference, branch, next }]);
      }
    }
  };
  eachObject(scenario.workflowDefinitions, (fields) => {
    if (!("ownerEmail" in fields)) return;
    workflows.set(textOf(fields["name"]), fields);
    walk(textOf(fields["name"]), fields["tasks"], []);
  });
  const taskDefinitions = new Map(
    scenario.taskDefinitions.map((definition) => [textOf(definition["name"]), definition]),
  );
  return { positions, workflows, taskDefinitions };
}
