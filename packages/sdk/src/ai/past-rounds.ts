/**
 * The library decides each tool call anew in a replay, with the tools and rules of today. This reads from the history what became of it.
 * A round is a response, its calls, and the model call that has followed them.
 */
import { fromTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import { factsOf } from "../functions/context-facts.ts";
import type { RecordedStep } from "../functions/core/history.ts";
import type { Replay } from "../functions/core/replay.ts";
import type { ModelResponse } from "./model-interface.ts";
import { numbered, toolStepName } from "./step-names.ts";

export interface PastCall {
  readonly part: Extract<ModelResponse["content"][number], { readonly type: "tool-call" }>;
  /** By what stands before the call's name in theirs: `approve`, `allow`, or nothing for the tool itself. */
  readonly steps: Map<string, RecordedStep>;
}

export interface Round {
  readonly response: ModelResponse;
  readonly calls: readonly PastCall[];
  /** With it, a call without a step has certainly not run. */
  readonly next: RecordedStep | undefined;
}

const NAME = /^(?:(approve|allow) )?(\S+ \S+)(?: #\d+)?(?: in \d+)?( request| response| details)?$/;
const pasts = new WeakMap<object, Past>();

export function pastOf(ctx: object): Past | undefined {
  const replay = factsOf(ctx)?.replay;
  if (replay !== undefined && !pasts.has(ctx)) pasts.set(ctx, new Past(replay));
  return pasts.get(ctx);
}

/** The next name of its kind that no earlier round has. */
export function freeName(ctx: object, name: string): string {
  const past = pastOf(ctx);
  return numbered(ctx, name, (one) => [one, `approve ${one}`].some((own) => past?.isLeftOut(own)));
}

class Past {
  /** Those that this replay has been given, the latest last. */
  readonly rounds: Round[] = [];
  readonly replay: Replay;
  /** The steps of these rounds, and of those that have followed. */
  readonly #known = new Set<string>();
  #byAfter: Map<number, RecordedStep[]> | undefined;

  constructor(replay: Replay) {
    this.replay = replay;
  }

  /** Call it with each response that the library gets. */
  delivered(name: string): void {
    const step = this.replay.history.steps.get(name);
    if (step === undefined || !this.replay.isReplaying) return;
    const round = this.roundOf(step);
    if (round.calls.length > 0) this.rounds.push(round);
    for (let { next } = round; next && !this.#known.has(next.name); { next } = this.roundOf(next))
      this.#known.add(next.name);
  }

  roundOf(step: RecordedStep): Round {
    const response: ModelResponse = trusted(
      fromTagged(JSON.parse(String(step.output ?? '{"content":[]}'))),
    );
    const calls = (response.content ?? []).flatMap((part) =>
      part.type === "tool-call" && part.providerExecuted !== true
        ? { part, steps: new Map<string, RecordedStep>() }
        : [],
    );
    const baseOf = ({ name }: RecordedStep): string => name.replace(/ #\d+$/, "");
    const reached = calls.length > 0 ? [step] : [];
    let next: RecordedStep | undefined;
    // The loop also visits what it adds.
    for (const { number } of reached)
      for (const one of this.reactionsTo(number)) {
        const [, kind = "", id, note] = NAME.exec(one.name) ?? [];
        const own = calls.filter(({ part }) => toolStepName(part.toolName, part.toolCallId) === id);
        if (own.length === 0 && baseOf(one) === baseOf(step)) next = one;
        if (own.length === 0) continue;
        if (note === undefined) own.find(({ steps }) => !steps.has(kind))?.steps.set(kind, one);
        this.#known.add(one.name);
        reached.push(one);
      }
    return { response, calls, next };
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

  /** Undefined for a call of a response that is new. */
  fateOf(
    toolName: string,
    toolCallId: string,
  ): (PastCall & { readonly isOver: boolean }) | undefined {
    const isIt = ({ part }: PastCall): boolean =>
      part.toolName === toolName && part.toolCallId === toolCallId;
    const round = this.replay.isReplaying
      ? this.rounds.findLast(({ calls }) => calls.some(isIt))
      : undefined;
    const [call, twin] = round?.calls.filter(isIt) ?? [];
    return call && !twin ? { ...call, isOver: round?.next !== undefined } : undefined;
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
