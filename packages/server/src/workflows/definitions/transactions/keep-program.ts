/** Compiles a definition and stores its program. */
import { invalidWorkflow } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import { compileWorkflow, hashOf } from "../domain/compile-workflow.ts";
import type { WorkflowDefinition } from "../domain/definition.ts";
import { type Program, isOutline } from "../domain/program.ts";
import { programInsert } from "../store/workflow.ts";

/**
 * Whether `given` is the outline of the same definition that schema 0075 has stored as a translation into steps. Clients
 * register their definitions at each start, and that must not replace the translation. An outline always gets the interpreter, so the
 * children that an execution from before the upgrade starts later would follow the present rules instead of those of their parent.
 */
export function isOutlineOf(stored: WorkflowDefinition, given: WorkflowDefinition): boolean {
  const source = ({ dialect, origin, inputSchema }: WorkflowDefinition): string =>
    JSON.stringify([dialect, origin, inputSchema]);
  return hasOutline(given) && !hasOutline(stored) && source(stored) === source(given);
}

function hasOutline(definition: WorkflowDefinition): boolean {
  return isOutline({ ...definition, steps: Object.values(definition.steps) });
}

/** Stores the program of a definition and its parts, unless they exist. @returns the program's id @throws AppError invalid_workflow */
export async function storeProgram(db: Db, definition: WorkflowDefinition): Promise<number> {
  const compiled = compileWorkflow(definition);
  if (compiled.kind === "problems") throw invalidWorkflow(compiled.problems);
  const hash = hashOf(compiled.program);
  const programs = new Map<string, Program>([...compiled.parts, [hash, compiled.program]]);
  const ids = await programInsert(db, programs);
  const id = ids.get(hash);
  if (id === undefined) throw new Error(`program ${hash} is not there`);
  return id;
}
