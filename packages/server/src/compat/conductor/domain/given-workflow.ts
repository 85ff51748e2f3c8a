/** Workflows of Conductor that come as data while another one runs: for a SUB_WORKFLOW, or as a branch of a dynamic fork. */
import { allTasks, ConductorWorkflow } from "./definition.ts";
import { translateWorkflow, type TranslatedWorkflow } from "./translate-workflow.ts";

/** They are translated while a run is locked. */
const TASKS_MAX = 1_000;

export function translateGiven(value: unknown): TranslatedWorkflow {
  const { data, error } = ConductorWorkflow.safeParse(value);
  if (data === undefined) {
    const [issue] = error.issues;
    const field = `workflowDefinition.${issue?.path.join(".") ?? ""}`;
    return { kind: "problems", problems: [{ field, message: `${field}: ${issue?.message}` }] };
  }
  const { length } = allTasks(data.tasks);
  if (length <= TASKS_MAX) return translateWorkflow(data, value);
  const message = `An inline workflow has at most ${TASKS_MAX} tasks, got ${length}. Register it.`;
  return { kind: "problems", problems: [{ field: "workflowDefinition.tasks", message }] };
}
