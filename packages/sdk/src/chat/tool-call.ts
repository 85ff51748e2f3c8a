/** One tool call of a response, from its recorded plan to the result that the model gets. */
import type { ToolContent, UIMessageChunk } from "ai";

import { fromTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import { toolStepName } from "../ai/step-names.ts";
import { StepFailed } from "../functions/step-failed.ts";
import type { FinishedCall } from "./call-model.ts";
import type { CallPlan, ModelOutput } from "./plan-calls.ts";
import type { Decision, ToolOutput } from "./protocol.ts";
import { acceptOutput, checkTool, runTool, type Call, type ToolResult } from "./run-tool.ts";
import type { Attempted, TurnSteps } from "./turn-steps.ts";

const STOPPED =
  "The call was not run, because the user has stopped the answer or has sent another message.";
/** Baton's own codes, after which nobody knows whether the tool has had its effect. */
const IN_DOUBT: ReadonlySet<string> = new Set(["worker_lost", "timed_out", "skipped"]);
const LOST_RESULT: ReadonlySet<string> = new Set(["invalid_result", "payload_too_large"]);

export class ToolCall {
  hasEnded: boolean;
  mayHaveEffect = false;
  /** For the model. */
  readonly parts: ToolContent;
  readonly #plan: CallPlan;
  readonly #name: string;
  readonly #steps: TurnSteps;
  readonly #call: Call;
  #decision: Omit<Decision, "id"> | undefined;
  #decideOnPage: ((decision: Decision) => void) | undefined;
  #isAllowed: boolean;
  #pageOutput: ToolOutput | undefined;
  #output: { readonly value: unknown } | undefined;

  /** @param place the numbers of its turn, its response and itself */
  constructor(call: Call, place: string) {
    const { plan, steps } = call;
    [this.#call, this.#plan, this.#steps] = [call, plan, steps];
    this.#name = toolStepName(plan.toolName, place);
    this.#isAllowed = plan.approval === undefined;
    this.hasEnded = plan.parts !== undefined;
    this.parts = trusted(fromTagged(plan.parts ?? []));
  }

  /** The name of its step, too. */
  get approvalId(): string | undefined {
    return this.#plan.approval?.id;
  }

  get isUndecided(): boolean {
    return !this.hasEnded && !this.#isAllowed && this.#decision === undefined;
  }

  get awaitsApprovers(): boolean {
    return this.isUndecided && this.#plan.approval?.options.approvers !== undefined;
  }

  get awaitsPage(): boolean {
    if (!this.#isAllowed) return this.isUndecided && this.#decideOnPage !== undefined;
    return !this.hasEnded && this.#plan.runsIn === "page" && this.#pageOutput === undefined;
  }

  /** The page learns of a call only when it is recorded. */
  get opening(): readonly UIMessageChunk[] {
    return this.#plan.chunks;
  }

  /** The library gives the model the results of its own loop first, then those of the page, of approved calls, and of rejected ones. */
  get rank(): number {
    const { approval, runsIn, parts } = this.#plan;
    if (approval !== undefined) return this.#isAllowed ? 2 : 3;
    return Number(runsIn === "page" && parts === undefined);
  }

  get finished(): FinishedCall {
    const { toolCallId, toolName, input } = this.#plan;
    return { toolCallId, toolName, input, output: this.#output };
  }

  answer(decisions: readonly Decision[], outputs: readonly ToolOutput[]): void {
    const decision = decisions.find(({ id }) => id === this.approvalId);
    if (decision !== undefined) {
      this.#decideOnPage?.(decision);
      this.#decideOnPage = undefined;
    }
    if (this.#isAllowed)
      this.#pageOutput ??= outputs.find(({ toolCallId }) => toolCallId === this.#plan.pageId);
  }

  /** Resolves when its approval is decided or stopped. */
  async ask(): Promise<void> {
    if (this.#plan.approval === undefined) return;
    const { id, options } = this.#plan.approval;
    const { ctx, stopped } = this.#steps;
    const onPage = new Promise<Decision>((resolve) => {
      if (options.approvers === undefined) this.#decideOnPage = resolve;
    });
    this.#steps.count += 2;
    try {
      const { value } = await ctx.race(`decide ${this.#name}`, {
        operator: () => ctx.approval(id, options).then(() => ({ approved: true })),
        page: () => onPage,
        stop: () => stopped,
      });
      this.#decision = value ?? undefined;
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      this.#decision = {
        approved: false,
        reason: error.message.replace(`Step ${error.step} failed: `, ""),
      };
    }
  }

  /** Takes it to its end, or to where it needs the page's output. */
  async advance(): Promise<void> {
    const steps = this.#steps;
    if (!this.hasEnded && !this.#isAllowed) await this.#takeDecision();
    if (this.hasEnded) return;
    const [call, plan, given] = [this.#call, this.#plan, this.#pageOutput];
    if (given !== undefined) {
      this.mayHaveEffect = plan.readOnly !== true;
      return this.#end(await steps.attempt(this.#name, (step) => acceptOutput(step, call, given)));
    }
    if (plan.runsIn === "page") {
      if (!steps.signal.aborted) return;
      this.mayHaveEffect = plan.readOnly !== true;
      return this.#end({
        result: { error: "The page has given no result. The call may have taken effect." },
      });
    }
    if (steps.signal.aborted) return this.#end({ result: { error: STOPPED } });
    const { code, options } = runTool(call);
    const attempted = await steps.attempt(this.#name, code, options);
    this.mayHaveEffect = plan.readOnly !== true && attempted.result?.isUnrun !== true;
    await this.#end(attempted);
  }

  async #takeDecision(): Promise<void> {
    const [plan, steps] = [this.#plan, this.#steps];
    const { pageId: toolCallId, approval, runsIn } = plan;
    const isStopped = steps.signal.aborted && this.#decision?.approved !== false;
    const { approved = false, reason } = isStopped ? { reason: STOPPED } : (this.#decision ?? {});
    const verdict = { approved, ...(reason !== undefined && { reason }) };
    const response = {
      type: "tool-approval-response",
      approvalId: approval?.id ?? "",
      ...verdict,
    } as const;
    if (approval?.providerId !== undefined)
      this.parts.push({ ...response, approvalId: approval.providerId, providerExecuted: true });
    if (!approved) {
      const { providerId: approvalId } = approval ?? {};
      const ofProvider = approvalId !== undefined && {
        providerOptions: { openai: { approvalId } },
      };
      this.#add({
        type: "execution-denied",
        ...(reason !== undefined && { reason }),
        ...ofProvider,
      });
      return steps.show(`deny ${this.#name}`, [
        response,
        { type: "tool-output-denied", toolCallId },
      ]);
    }
    // A deployment may have changed the tool since the call was shown.
    const checked =
      runsIn !== "provider"
        ? await steps.attempt(`check ${this.#name}`, (step) => checkTool(step, this.#call))
        : undefined;
    const error = checked?.error?.message ?? checked?.result?.error;
    await steps.show(`allow ${this.#name}`, [
      response,
      ...(runsIn === "page" && error === undefined ? (plan.allowed ?? []) : []),
    ]);
    [this.#isAllowed, this.hasEnded, this.mayHaveEffect] = [
      true,
      runsIn === "provider",
      runsIn === "provider",
    ];
    if (error !== undefined) await this.#end({ result: { error } });
  }

  #end({ result, error }: Attempted<ToolResult>): Promise<void> {
    const { pageId: toolCallId } = this.#plan;
    const errorText = error === undefined ? result.error : errorTextOf(error, this.#plan);
    const { output = null, forModel } = result ?? {};
    if (errorText !== undefined) this.#add({ type: "error-text", value: errorText });
    else if (forModel !== undefined) this.#add(trusted(fromTagged(forModel)));
    else
      this.#add(
        typeof output === "string"
          ? { type: "text", value: output }
          : { type: "json", value: trusted(output) },
      );
    this.#output = errorText === undefined ? { value: output } : undefined;
    return this.#steps.show(`show ${this.#name}`, [
      errorText === undefined
        ? { type: "tool-output-available", toolCallId, output }
        : { type: "tool-output-error", toolCallId, errorText },
    ]);
  }

  #add(output: ModelOutput): void {
    const { toolCallId, toolName, providerOptions } = this.#plan;
    this.parts.push({
      type: "tool-result",
      toolCallId,
      toolName,
      output,
      ...(providerOptions && { providerOptions }),
    });
    this.hasEnded = true;
  }
}

/** As the library words the error of a tool. A model that is told of a plain failure would call it again. */
function errorTextOf(
  { code, message }: Pick<StepFailed, "code" | "message">,
  { readOnly }: CallPlan,
): string {
  if (LOST_RESULT.has(code)) return `The tool has run, but its result cannot be stored: ${message}`;
  if (!IN_DOUBT.has(code)) return code === "thrown" ? message : `${code}: ${message}`;
  const interrupted = "The call was interrupted.";
  return readOnly === true
    ? interrupted
    : `${interrupted} It may have taken effect, so check that before you repeat it.`;
}
