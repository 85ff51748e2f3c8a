/** A scenario while it is generated, and the place in it that is being filled. */
import type { Dice } from "../dice.ts";
import type { Fields } from "../json.ts";
import { NAME_PREFIX } from "../scenario.ts";

export interface Draft {
  readonly dice: Dice;
  readonly taskDefinitions: Fields[];
  readonly workflowDefinitions: Fields[];
  /** The number of references so far. It makes each one unique in the whole scenario. */
  references: number;
  /** From this number of references on, no task gets tasks inside it. */
  readonly size: number;
  /** Whether timeouts and delays of a few seconds occur. */
  readonly hasTimers: boolean;
}

export interface Place {
  readonly draft: Draft;
  /** The number of workflows above this one. */
  readonly level: number;
  /** Whether other branches run meanwhile, also those of a parent. Timers and failing system tasks would race with them. */
  readonly isParallel: boolean;
  /** The reference of the loop around it. */
  readonly loop?: string;
  /** Expressions that have a value here, without `${}`. */
  readonly readable: readonly string[];
}

export type Task = Fields & { readonly taskReferenceName: string; readonly type: string };

/** The fields that every task has. */
export function newTask(draft: Draft, type: string, word: string): Task & { name: string } {
  const reference = `${word}${++draft.references}`;
  return { name: NAME_PREFIX + reference, taskReferenceName: reference, type };
}

/** Registers a definition whose retries do not wait. */
export function defineTask(draft: Draft, name: string, different: Fields = {}): void {
  draft.taskDefinitions.push({
    name,
    ownerEmail: "owner@example.com",
    retryCount: draft.dice.pick([0, 0, 0, 1, 1, 2]),
    retryDelaySeconds: 0,
    ...different,
  });
}
