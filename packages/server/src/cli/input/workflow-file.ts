/** Workflows from YAML and JSON files and from modules, with the places of what is wrong with them. */
import { isDeepStrictEqual } from "node:util";

import type { SpecProblem } from "../../base/names.ts";
import { NO_PLACE, type FileProblem } from "../../config/definition-file.ts";
import { checkWorkflow } from "../../workflows/definitions/domain/check-workflow.ts";
import type { WorkflowDefinition } from "../../workflows/definitions/domain/definition.ts";
import { readDefinitionFile } from "./definitions.ts";
import { isModuleFile } from "./input.ts";

export { problemText } from "../../config/definition-file.ts";
export { refuseProblems } from "./definitions.ts";

export interface WorkflowFile {
  readonly workflows: readonly WorkflowDefinition[];
  readonly problems: readonly FileProblem[];
}

/**
 * Reads the workflows of a file and checks them without a server. A YAML file may have several, with `---` between them.
 *
 * @throws CliError file_unreadable
 */
export async function readWorkflowFile(file: string): Promise<WorkflowFile> {
  if (isModuleFile(file)) return readModule(file);
  const read = await readDefinitionFile(file);
  const workflows: WorkflowDefinition[] = [];
  const problems = [...read.problems];
  for (const definition of read.definitions) {
    const checked = checkWorkflow(definition.value);
    const placed = (found: readonly SpecProblem[]): readonly FileProblem[] =>
      found.map(({ field, message }) => ({ file, ...definition.placeOf(field), message }));
    if (checked.kind === "problems") problems.push(...placed(checked.problems));
    else workflows.push(checked.definition);
  }
  if (workflows.length + problems.length === 0)
    problems.push({ file, ...NO_PLACE, message: "has no workflow" });
  problems.sort((a, b) => a.line - b.line || a.column - b.column);
  return { workflows, problems };
}

/** Reads several files. Two workflows of one name are a problem unless they are equal, because the later one would replace the other. */
export async function readWorkflowFiles(files: readonly string[]): Promise<WorkflowFile> {
  const read = await Promise.all(
    files.map(async (file) => ({ file, ...(await readWorkflowFile(file)) })),
  );
  const problems = read.flatMap((one) => one.problems);
  const first = new Map<string, { readonly file: string; readonly workflow: WorkflowDefinition }>();
  for (const { file, workflows } of read)
    for (const workflow of workflows) {
      const earlier = first.getOrInsert(workflow.name, { file, workflow });
      const message = `has the workflow ${workflow.name}, which ${earlier.file} defines differently. Rename one of them`;
      if (!isDeepStrictEqual(earlier.workflow, workflow))
        problems.push({ file, ...NO_PLACE, message });
    }
  return { workflows: read.flatMap((one) => one.workflows), problems };
}

/** The workflows that a module exports. @throws TasksNotLoaded */
async function readModule(file: string): Promise<WorkflowFile> {
  const { loadWorkflows } = await import("@baton/tasks");
  const workflows: WorkflowDefinition[] = [];
  const problems: FileProblem[] = [];
  const note = (message: string): void => void problems.push({ file, line: 0, column: 0, message });
  const loaded = await loadWorkflows(file);
  for (const workflow of loaded) {
    const checked = checkWorkflow(workflow);
    if (checked.kind === "definition") workflows.push(checked.definition);
    else for (const { message } of checked.problems) note(`${workflow.name}: ${message}`);
  }
  if (loaded.length === 0)
    note("exports no workflow: export what workflow({ name, steps }) returns");
  return { workflows, problems };
}
