/** Programs of definitions: compiled once, and never changed. */
import { compileWorkflow, hashOf } from "../domain/workflow/compile-workflow.ts";
import type { WorkflowDefinition } from "../domain/workflow/definition.ts";
import type { Program } from "../domain/workflow/program.ts";
import { invalidWorkflow } from "../errors.ts";
import type { Db } from "../store/db.ts";
import { programInsert } from "../store/workflow.ts";

/** The id of a definition's program. @throws AppError invalid_workflow */
export async function keepProgram(db: Db, definition: WorkflowDefinition): Promise<number> {
  const compiled = compileWorkflow(definition);
  if (compiled.kind === "problems") throw invalidWorkflow(compiled.problems);
  const hash = hashOf(compiled.program);
  const programs = new Map<string, Program>([...compiled.parts, [hash, compiled.program]]);
  const ids = await programInsert(db, programs);
  const id = ids.get(hash);
  if (id === undefined) throw new Error(`program ${hash} is not there`);
  return id;
}
