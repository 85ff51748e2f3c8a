/** A play of a scenario on Conductor, and its compact form on disk. */
import { isDeepStrictEqual } from "node:util";

import { fieldsOf, isFields, type Fields } from "./json.ts";
import type { Action } from "./scenario.ts";
import type { State } from "./state.ts";

export interface Step {
  readonly action: Action;
  readonly answer: Fields;
  /** After it has settled. */
  readonly state: State;

  /** What was still to happen when the wait ended. Such a step is the last one, and is not compared. */
  readonly unsettled?: string;
}

export type Recording = readonly Step[];

/** A step whose entries are changes. */
export interface PackedStep extends Omit<Step, "state"> {
  /** By key; null for an entry that is gone. */
  readonly changes: Readonly<Record<string, Fields | null>>;
}

/** Names the fields that a change removes. */
const REMOVED = "-";

/** Each entry is written as a change: of itself before, or else of the last new entry of its sort. */
export function pack(recording: Recording): readonly PackedStep[] {
  const bases = new Bases();
  return recording.map(({ state, ...step }) => {
    const changes: Record<string, Fields | null> = {};
    for (const key of Object.keys(bases.state)) if (!(key in state)) changes[key] = null;
    const answer = mapPolled(step.answer, (key, task) => changeOf(bases.state[key] ?? {}, task));
    for (const [key, fields] of Object.entries(state)) {
      if (isDeepStrictEqual(bases.state[key], fields)) continue;
      changes[key] = changeOf(bases.of(key), fields);
      bases.set(key, fields);
    }
    bases.state = { ...state };
    return { ...step, answer, changes };
  });
}

export function unpack(packed: readonly PackedStep[]): Recording {
  const bases = new Bases();
  return packed.map(({ changes, ...step }) => {
    const answer = mapPolled(step.answer, (key, change) => changed(bases.state[key] ?? {}, change));
    for (const [key, change] of Object.entries(changes)) {
      if (change === null) delete bases.state[key];
      else bases.set(key, changed(bases.of(key), change));
    }
    return { ...step, answer, state: { ...bases.state } };
  });
}

class Bases {
  state: Record<string, Fields> = {};
  readonly #newest = new Map<boolean, Fields>();

  of(key: string): Fields {
    return this.state[key] ?? this.#newest.get(key.includes(":")) ?? {};
  }

  set(key: string, fields: Fields): void {
    if (!(key in this.state)) this.#newest.set(key.includes(":"), fields);
    this.state[key] = fields;
  }
}

function changeOf(base: Fields, fields: Fields): Fields {
  const removed = Object.keys(base).filter((name) => !(name in fields));
  const different = Object.entries(fields).filter(
    ([name, value]) => !isDeepStrictEqual(base[name], value),
  );
  return { ...Object.fromEntries(different), ...(removed.length > 0 && { [REMOVED]: removed }) };
}

function changed(base: Fields, { [REMOVED]: removed, ...different }: Fields): Fields {
  const kept = Object.entries(base).filter(
    ([name]) => !(Array.isArray(removed) && removed.includes(name)),
  );
  return { ...Object.fromEntries(kept), ...different };
}

function mapPolled(answer: Fields, map: (key: string, task: Fields) => Fields): Fields {
  if (!isFields(answer["polled"])) return answer;
  const polled = Object.entries(answer["polled"]).map(
    ([key, task]) => [key, map(key, fieldsOf(task))] as const,
  );
  return { ...answer, polled: Object.fromEntries(polled) };
}
