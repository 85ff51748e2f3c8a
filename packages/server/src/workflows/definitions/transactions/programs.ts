/** A cache of programs by id. A run needs its program at each decision, and programs never change, so no entry becomes stale. */
import type { Db } from "../../../db/db.ts";
import type { Program } from "../domain/program.ts";
import { programRead } from "../store/workflow.ts";

/** Programs that one server remembers; a large one has 10,000 steps. */
const REMEMBERED_MAX = 1_000;

export class Programs {
  readonly #byId = new Map<number, Program>();

  recall(id: number): Program | undefined {
    return this.#byId.get(id);
  }

  async get(db: Db, id: number): Promise<Program> {
    return programOf(await this.read(db, [id]), id);
  }

  /** @returns the programs with these ids */
  async read(db: Db, ids: readonly number[]): Promise<ReadonlyMap<number, Program>> {
    const found = new Map<number, Program>();
    const missing = new Set<number>();
    for (const id of ids) {
      const program = this.#byId.get(id);
      if (program === undefined) missing.add(id);
      else found.set(id, program);
    }
    if (missing.size === 0) return found;
    for (const { id, program } of await programRead(db, [...missing])) {
      found.set(id, program);
      this.#byId.set(id, program);
    }
    for (const oldest of this.#byId.keys()) {
      if (this.#byId.size <= REMEMBERED_MAX) break;
      this.#byId.delete(oldest);
    }
    return found;
  }
}

export function programOf(programs: ReadonlyMap<number, Program>, id: number): Program {
  const program = programs.get(id);
  if (program === undefined) throw new Error(`program ${id} does not exist`);
  return program;
}
