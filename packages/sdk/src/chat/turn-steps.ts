/** The steps of one turn: those that a stop must reach, and those that write to its readers. */
import { readUIMessageStream, type UIMessage, type UIMessageChunk } from "ai";

import { trusted } from "../base/trusted.ts";
import { factsOf } from "../functions/context-facts.ts";
import { UNDOABLE } from "../functions/core/fold-record.ts";
import { originalMessageOf, StepFailed } from "../functions/step-failed.ts";
import type {
  FunctionStepOptions,
  StepContext,
  WorkflowContext,
} from "../functions/workflow-context.ts";
import { piecesOf, TURN, TURNS, type TurnEntry } from "./protocol.ts";
import type { RecordedError } from "./unavailable-tool.ts";
import { brief } from "../functions/core/needed-time.ts";

/** How long a stop waits for a step, also for one that only waits for a retry or a permit. */
const STOP_GRACE_MS = 30_000;

export type Attempted<Result> =
  | { readonly result: Result; readonly error?: undefined }
  | { readonly result?: undefined; readonly error: RecordedError };

export class TurnSteps {
  readonly ctx: WorkflowContext;
  readonly turn: string;
  /** All that the page has got, with each text in one piece. */
  readonly chunks: UIMessageChunk[] = [];
  readonly stopped: Promise<void>;
  count = 0;
  hasDoubt = false;
  readonly #stop = new AbortController();

  constructor(ctx: WorkflowContext, turn: string) {
    [this.ctx, this.turn] = [ctx, turn];
    this.stopped = new Promise((resolve) => this.signal.addEventListener("abort", () => resolve()));
  }

  /** It aborts when the record of the stop is delivered, so in each replay at the same point. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  stop(): void {
    this.#stop.abort();
  }

  /** A step that runs the user's code. Only a stop of the run makes it reject. */
  async attempt<Result>(
    name: string,
    run: (step: StepContext) => Promise<Result>,
    options: FunctionStepOptions<unknown> = {},
  ): Promise<Attempted<Result>> {
    this.count += 1;
    const step = this.ctx.step<unknown>(name, run, options);
    try {
      const hasEnded = await Promise.race([step.then(() => true), this.stopped]);
      const late = (): Promise<void> => this.ctx.sleep(`grace ${name}`, STOP_GRACE_MS);
      if (
        hasEnded !== true &&
        (await this.ctx.race(`stop ${name}`, { step, late })).winner === "late"
      )
        return { error: { code: "timed_out", message: "It was stopped." } };
      const result = await step;
      if (result !== undefined) return { result: trusted(result) };
      return { error: { code: "skipped", message: "An operator has skipped it." } };
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      return {
        error: {
          code: error.code,
          causeCode: error.causeCode,
          message: originalMessageOf(error),
        },
      };
    }
  }

  /** Whether a failed step may have taken effect, by the same rules as in any durable function. */
  isInDoubt(name: string): boolean {
    return factsOf(this.ctx)?.replay.history.isInDoubt(name) === true;
  }

  /**
   * Marks a step in doubt as undoable, so that the server lists it as unresolved. A real `compensate` would run the tool again at a cancel.
   *
   * @returns false if a worker of an earlier release has gone on without that
   */
  leaveUnresolved(name: string): boolean {
    if (!this.ctx.patched(`doubt ${name}`)) return false;
    factsOf(this.ctx)?.replay.cursor.mark(UNDOABLE + name);
    return (this.hasDoubt = true);
  }

  /** @param entry for the history; it gets the answer so far, unless the turn is running @param earlier entries before it */
  async show(
    name: string,
    chunks: readonly UIMessageChunk[],
    entry?: Omit<TurnEntry, "turn">,
    earlier: readonly TurnEntry[] = [],
  ): Promise<void> {
    this.count += 1;
    this.chunks.push(...chunks);
    const code = brief(async (step: StepContext) => {
      // The history entry is written first, so that a page that has seen the end of a response finds it in the history.
      if (entry !== undefined) {
        const answer = entry.state === "running" ? undefined : await this.#answer();
        const entries = [...earlier, { ...entry, turn: this.turn, answer }];
        await step.stream(TURNS).pipe(entries.flatMap((one) => [...piecesOf(one)]));
      }
      await this.write(step, chunks);
    });
    await this.ctx.step(name, code);
  }

  write(step: StepContext, chunks: readonly UIMessageChunk[]): Promise<void> {
    return step.stream(TURN + this.turn).pipe(chunks.flatMap((chunk) => [...piecesOf(chunk)]));
  }

  async #answer(): Promise<UIMessage | undefined> {
    const stream = ReadableStream.from(this.chunks.filter(({ type }) => type !== "error"));
    let answer: UIMessage | undefined;
    for await (answer of readUIMessageStream({ stream: trusted(stream) }));
    return answer;
  }
}
