import { stepsOf, type Task } from "../jobs/task.ts";
import { WORKFLOW, type Workflow } from "../workflows/typed-workflow.ts";
import type { AppSubscriptionSpec } from "./app-events.ts";
import type { Declared } from "./declarations.ts";

/** The entries of `on`. */
export function subscriptionsOf(
  tasks: Iterable<Task>,
  workflows: readonly Workflow[],
): readonly { readonly subject: string; readonly spec: AppSubscriptionSpec }[] {
  const of = (declared: Declared | undefined, target: object) =>
    declared?.starts.map((start) => ({
      subject: declared.subject,
      spec: { ...start, ...target },
    })) ?? [];
  return [
    ...[...tasks].flatMap((one) => of(stepsOf(one).declared, { task: one.name })),
    ...workflows.flatMap((one) => of(one[WORKFLOW].declared, { workflow: one.name })),
  ];
}
