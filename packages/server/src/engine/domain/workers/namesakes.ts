/** Python names a task after its function, so two modules can define one name by accident. */
import type { Finding } from "../../../base/finding.ts";

export const SOURCE_CHARACTERS_MAX = 256;
export const NAMESAKES_MAX = 100;

/** Another worker's definition of a task. */
export interface Namesake {
  readonly task: string;
  readonly source: string;
  readonly worker: string;
  readonly queues: string[];
}

export interface SharedName {
  readonly namespace: string;
  readonly task: string;
  readonly sources: readonly string[];
}

export function sharedNameFindings(names: readonly SharedName[]): readonly Finding[] {
  return names.map(({ namespace, task, sources }) => ({
    severity: "warning",
    check: "task names",
    message: `Workers of the namespace ${namespace} define the task ${task} in different places: ${sources.slice(0, 5).join(", ")}. A job can run any of them.`,
    remedy:
      'If the function has moved, finish the deployment. Otherwise give one another name, with name="...".',
  }));
}
