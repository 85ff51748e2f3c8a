/**
 * Compiles a definition and stores its program. During a rolling upgrade, it refuses definitions that a server which is still running would
 * execute wrongly.
 *
 * `keepNewProgram` serves a saved version, and a run that is started with an inline definition. A child whose Conductor definition is
 * translated while its parent runs calls `storeProgram` directly, and is not refused for an older server.
 */
import { AppError, invalidWorkflow } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import {
  hasServerOf010,
  hasServerWithoutPins,
  requireAppEvents,
  upgradeUnfinished,
} from "../../../engine/jobs/store/old-server.ts";
import { compileWorkflow, hashOf } from "../domain/compile-workflow.ts";
import type { WorkflowDefinition } from "../domain/definition.ts";
import { rulesOf } from "../domain/event-rules.ts";
import { type Program, isOutline } from "../domain/program.ts";
import { programInsert } from "../store/workflow.ts";

/**
 * Like {@link storeProgram}, for a definition from a caller, who can try again after a rolling upgrade. It refuses features that an older
 * live server does not know: that server would fail the run, or ignore its pin or its event rules.
 *
 * @throws AppError invalid_workflow, unavailable
 */
export async function keepNewProgram(db: Db, definition: WorkflowDefinition): Promise<number> {
  if (await mustWait(db, definition)) {
    const what =
      definition.function === undefined
        ? "Conductor's definitions cannot change"
        : "Functions cannot be defined";
    const message = `${what} until the last server of schema 0075 has stopped.`;
    throw new AppError("unavailable", message);
  }
  if (definition.pin === true && (await hasServerWithoutPins(db))) {
    throw upgradeUnfinished("use pin");
  }
  if (rulesOf(definition).length > 0) await requireAppEvents(db, "use cancelOn or signalOn");
  return storeProgram(db, definition);
}

/** Whether the definition is a function or an outline while a server of 0.1.0, which can execute neither, is still running. */
export async function mustWait(db: Db, definition: WorkflowDefinition): Promise<boolean> {
  const isNew = definition.function !== undefined || hasOutline(definition);
  return isNew && (await hasServerOf010(db));
}

/**
 * Whether `given` is the outline of the same Conductor definition that schema 0075 has stored as a translation into steps. Clients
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
