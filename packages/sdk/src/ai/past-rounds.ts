/**
 * In a replay, the AI SDK decides each tool call again, with the current tools and rules. This file reads from the history what really
 * happened to the call. A round is a model response, its tool calls, and the model call that followed them.
 */
import { fromTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import { factsOf } from "../functions/context-facts.ts";
import { baseOf } from "../functions/core/cursor.ts";
import type { RecordedStep } from "../functions/core/history.ts";
import type { Replay } from "../functions/core/replay.ts";
import type { ModelResponse } from "./model-interface.ts";
import { numbered, toolStepName } from "./step-names.ts";

export interface PastCall {
  readonly part: Extract<ModelResponse["content"][number], { readonly type: "tool-call" }>;
  /** The step that has run the call's tool. */
  step?: RecordedStep;
  /** A step with the call's id but another tool name, as after `repairToolCall`. */
  repaired?: RecordedStep;
}

/** What has become of a call that the library is about to make. */
interface Fate {
  /** The call's recorded steps, by the prefix of their names: `approve`, `allow`, or empty for the tool's own step. */
  readonly steps: ReadonlyMap<string, RecordedStep>;
  /** Whether another model call has followed. If so, a call without a step has never run. */
  readonly isOver: boolean;
}

export interface Round {
  readonly response: ModelResponse;
  readonly calls: readonly PastCall[];
  /** The step of the response, followed by all steps whose names have the id of one of its calls. */
  readonly steps: readonly RecordedStep[];
  /** The step of the next model call. If it exists, a tool call without a step has certainly not run. */
  readonly next: RecordedStep | undefined;
}

const NAME = /^(?:(approve|allow) )?(\S+ (\S+))( #\d+)?(?: in \d+)?( request| response| details)?$/;
const pasts = new WeakMap<object, Past>();

export function pastOf(ctx: object): Past | undefined {
  const { replay } = factsOf(ctx) ?? {};
  if (replay !== undefined && !pasts.has(ctx)) pasts.set(ctx, new Past(replay));
  return pasts.get(ctx);
}

/** The next numbered form of a step name. It skips the names of recorded steps that this replay has left out. */
export function freeName(ctx: object, name: string): string {
  const past = pastOf(ctx);
  return numbered(ctx, name, (one) => [one, `approve ${one}`].some((own) => past?.isLeftOut(own)));
}

function nameOf({ part }: PastCall): string {
  return toolStepName(part.toolName, part.toolCallId);
}

/** Splits a step name such as `approve refund call_0 #2`. */
function partsOf(
  step: RecordedStep,
): Record<"kind" | "call" | "id" | "count", string> & { readonly step: RecordedStep } {
  const [, kind = "", call = "", id = "", count = "", note = ""] = NAME.exec(step.name) ?? [];
  return { step, kind: kind + note, call, id, count };
}

class Past {
  /** The rounds whose responses this replay has delivered, the latest last. */
  readonly rounds: Round[] = [];
  readonly replay: Replay;
  /** The steps of these rounds, and of those that have followed. */
  readonly #known = new Set<string>();
  #byAfter: Map<number, RecordedStep[]> | undefined;
  /** The round of each call id, unless a later response has reused the id. */
  readonly #byCall = new Map<string, Round>();
  /** By round and name, how many calls the library has made. */
  readonly #runs = new Map<string, number>();

  constructor(replay: Replay) {
    this.replay = replay;
  }

  /** Call it with each response that the library gets. */
  delivered(name: string, { content = [] }: Partial<ModelResponse>): void {
    for (const part of content) if (part.type === "tool-call") this.#byCall.delete(part.toolCallId);
    const step = this.replay.history.steps.get(name);
    if (step === undefined || !this.replay.isReplaying) return;
    const round = this.roundOf(step);
    if (round.calls.length > 0) this.rounds.push(round);
    for (const { part } of round.calls) this.#byCall.set(part.toolCallId, round);
    for (let { next } = round; next && !this.#known.has(next.name); { next } = this.roundOf(next))
      this.#known.add(next.name);
  }

  roundOf(step: RecordedStep): Round {
    const response: ModelResponse = trusted(
      fromTagged(JSON.parse(String(step.output ?? '{"content":[]}'))),
    );
    const calls = (response.content ?? []).flatMap((part): PastCall[] =>
      part.type === "tool-call" && part.providerExecuted !== true ? [{ part }] : [],
    );
    const unnumbered = ({ name }: RecordedStep): string => name.replace(/ #\d+$/, "");
    const reached = calls.length > 0 ? [step] : [];
    let next: RecordedStep | undefined;
    // The loop also visits what it adds.
    for (const { number } of reached)
      for (const one of this.reactionsTo(number)) {
        const { kind, call, id } = partsOf(one);
        const own = calls.filter((past) => nameOf(past).endsWith(` ${id}`));
        if (own.length === 0 && unnumbered(one) === unnumbered(step)) next = one;
        if (own.length === 0) continue;
        const free = kind === "" ? own.filter((past) => past.step === undefined) : [];
        const exact = free.find((past) => nameOf(past) === call);
        if (exact !== undefined) exact.step = one;
        else if (free[0] !== undefined) free[0].repaired ??= one;
        this.#known.add(one.name);
        reached.push(one);
      }
    return { response, calls, next, steps: reached };
  }

  /** The recorded steps that the function has created when it got the record of this number. */
  reactionsTo(number: number): readonly RecordedStep[] {
    if (this.#byAfter === undefined) {
      this.#byAfter = new Map();
      for (const step of this.replay.history.steps.values())
        this.#byAfter.set(step.after, [...(this.#byAfter.get(step.after) ?? []), step]);
    }
    return this.#byAfter.get(number) ?? [];
  }

  /**
   * `repairToolCall` can change a call's name and id, so neither has to be in the response.
   *
   * @param purpose the AI SDK asks about each call once for each purpose
   * @returns undefined if only the name of its step can tell
   */
  fateOf(toolName: string, toolCallId: string, purpose: "allow" | "run"): Fate | undefined {
    const { cursor, after } = this.replay;
    const round =
      this.rounds.findLast(({ steps }) => steps.some(({ number }) => number === after)) ??
      this.#byCall.get(toolCallId);
    if (round === undefined) return undefined;
    const name = toolStepName(toolName, toolCallId);
    const names = [name, baseOf(cursor.nameOf(name))];
    const own = [...new Set([...round.steps, ...this.reactionsTo(after)])]
      .map(partsOf)
      .filter(({ call }) => names.includes(call));
    // One response can have an id twice.
    const recordedCount = new Set(
      own.flatMap(({ kind, count }) => (kind === "" || kind === "approve" ? count : [])),
    ).size;
    const key = `${round.steps[0]?.name} ${name}`;
    if (purpose === "run") this.#runs.set(key, (this.#runs.get(key) ?? 0) + 1);
    const mine = purpose === "run" && (this.#runs.get(key) ?? 0) > recordedCount ? [] : own;
    const hasTwin =
      round.calls.filter((call) => nameOf(call) === name).length > 1 ||
      new Set(own.map(({ kind }) => kind)).size < own.length;
    if (hasTwin && mine.length > 0) return undefined;
    return {
      steps: new Map(mine.map(({ kind, step }) => [kind, step])),
      isOver: round.next !== undefined && !cursor.hasReached(round.next.name),
    };
  }

  /** Whether an earlier round has the step, and the library has left it out in this replay. */
  isLeftOut(name: string): boolean {
    const { history, cursor, after } = this.replay;
    const step = history.steps.get(name);
    return (
      this.#known.has(name) &&
      !cursor.hasReached(name) &&
      step !== undefined &&
      step.firstNumber < after &&
      step.after !== after
    );
  }
}
