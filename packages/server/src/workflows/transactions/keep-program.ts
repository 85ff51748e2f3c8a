/** Programs of definitions: compiled once, and never changed. */
import { invalidWorkflow } from "../../base/errors.ts";
import type { Db } from "../../db/db.ts";
import { compileWorkflow, hashOf } from "../domain/compile-workflow.ts";
import type { WorkflowDefinition } from "../domain/definition.ts";
import type { Program } from "../domain/program.ts";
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
