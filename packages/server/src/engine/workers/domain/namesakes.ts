/** Python names a task after its function, so two modules can define one name by accident. */

export const SOURCE_CHARACTERS_MAX = 256;
export const NAMESAKES_MAX = 100;

/** Another worker's definition of a task. */
export interface Namesake {
  readonly task: string;
  readonly source: string;
  readonly worker: string;
  readonly queues: string[];
}
