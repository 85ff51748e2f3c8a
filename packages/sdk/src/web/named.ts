/** A task or workflow of which a program has only the name and the type. */
export interface Named<Definition> {
  readonly named: string;
  /** For the compiler only. */
  readonly of?: Definition;
}

/**
 * Types calls by a task or workflow without loading its code, which may need Node.
 *
 * @example
 * import type { chat } from "./chat.ts";
 * await client.runs.start(named<typeof chat>("chat"), { question });
 */
export function named<Definition>(name: string): Named<Definition> {
  return { named: name };
}
