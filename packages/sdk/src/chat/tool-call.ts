/** One tool call of a response, from its recorded plan to the result that the model gets. */
import type { ToolContent, UIMessageChunk } from "ai";

import { fromTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import { toolStepName } from "../ai/step-names.ts";
import { MAY_HAVE_EFFECT } from "../ai/true-prompt.ts";
import { originalMessageOf, StepFailed } from "../functions/step-failed.ts";
import type { FinishedCall } from "./call-model.ts";
import type { CallPlan, ModelOutput } from "./plan-calls.ts";
import type { Claim, ClaimReply, Decision, ToolOutput } from "./protocol.ts";
import { acceptOutput, checkTool, runTool, type Call, type ToolResult } from "./run-tool.ts";
import type { Attempted, TurnSteps } from "./turn-steps.ts";
import { isUnavailable, type RecordedError } from "./unavailable-tool.ts";
import { brief } from "../functions/core/needed-time.ts";

const STOPPED =
  "The call was not run, because the user has stopped the answer or has sent another message.";
/** Baton's own codes, after which nobody knows whether the tool has had its effect. */
const INTERRUPTED: ReadonlySet<string> = new Set(["worker_lost", "timed_out", "skipped"]);
const LOST_RESULT: ReadonlySet<string> = new Set(["invalid_result", "payload_too_large"]);
/** Size limit of the tool outputs in the reply to a claim. The page sees larger ones when the turn continues. */
const GIVEN_CHARACTERS_MAX = 64 * 1024;

/** @param calls of the latest response of the turn */
export function claimCalls(calls: readonly ToolCall[], claim: Claim): ClaimReply {
  const open = calls.filter((call) => call.awaitsOutput && claim.calls.includes(call.pageId));
  let room = GIVEN_CHARACTERS_MAX;
  // A page that is behind does not have the calls of this response.
  const isCurrent = calls.some((call) => !call.hasEnded && claim.calls.includes(call.pageId));
  return {
    granted: open.filter((call) => call.claim(claim.by)).map(({ pageId }) => pageId),
    received: claim.calls.filter((id) => open.every(({ pageId }) => pageId !== id)),
    chunks: (isCurrent ? calls : [])
      .flatMap((call) => call.given ?? [])
      .filter(
        (chunk) =>
          chunk.type === "tool-approval-response" || (room -= JSON.stringify(chunk).length) >= 0,
      ),
  };
}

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
  #claimant: string | undefined;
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

  /** The id of the call's approval, which is also the name of the approval's step. */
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
    return this.awaitsOutput || (this.isUndecided && this.#decideOnPage !== undefined);
  }

  get awaitsOutput(): boolean {
    return (
      this.#isAllowed &&
      !this.hasEnded &&
      this.#plan.runsIn === "page" &&
      this.#pageOutput === undefined
    );
  }

  get pageId(): string {
    return this.#plan.pageId;
  }

  /** The decision or output that this call has received, but that the turn has not written yet because it waits for other calls. */
  get given(): UIMessageChunk | undefined {
    const { pageId: toolCallId, approvalId = "" } = this;
    if (this.hasEnded) return undefined;
    if (!this.#isAllowed)
      return (
        this.#decision && {
          type: "tool-approval-response",
          approvalId,
          approved: this.#decision.approved,
        }
      );
    if (this.#pageOutput === undefined) return undefined;
    const { output = null, errorText } = this.#pageOutput;
    const own = { toolCallId, providerExecuted: false };
    return errorText === undefined
      ? { ...own, type: "tool-output-available", output }
      : { ...own, type: "tool-output-error", errorText };
  }

  /** The chunks that announce the call. They are written only after the call is recorded. */
  get opening(): readonly UIMessageChunk[] {
    return this.#plan.chunks;
  }

  /** Sorts results as the AI SDK does: first those of its own loop, then those of the page, of approved calls, and of rejected calls. */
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
    if (this.awaitsOutput)
      this.#pageOutput = outputs.find(({ toolCallId }) => toolCallId === this.#plan.pageId);
  }

  /** Whether this page may run it. */
  claim(by: string): boolean {
    const { readOnly = false, idempotent = false } = this.#plan;
    return readOnly || idempotent || (this.#claimant ??= by) === by;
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
        reason: originalMessageOf(error),
      };
    }
  }

  /** Advances the call until it ends, or needs the page's output. */
  async advance(): Promise<void> {
    const steps = this.#steps;
    if (!this.hasEnded && !this.#isAllowed) await this.#takeDecision();
    if (this.hasEnded) return;
    const [call, plan, given] = [this.#call, this.#plan, this.#pageOutput];
    if (given !== undefined) {
      this.mayHaveEffect = plan.readOnly !== true;
      return this.#end(
        await steps.attempt(
          this.#name,
          brief((step) => acceptOutput(step, call, given)),
        ),
      );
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
    const { error } = attempted;
    const isUnresolved =
      error !== undefined && this.#isInDoubt(error) && steps.leaveUnresolved(this.#name);
    await this.#end(attempted, isUnresolved);
  }

  #isInDoubt(error: RecordedError): boolean {
    const { code } = error;
    const { readOnly = false, idempotent = false } = this.#plan;
    // Only `prepare` has failed: an attempt that had reached the tool would have been the last.
    const isUnrun = !idempotent && isUnavailable(error);
    if (readOnly || isUnrun || code === "skipped") return false;
    return INTERRUPTED.has(code) || this.#steps.isInDoubt(this.#name);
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
        ? await steps.attempt(
            `check ${this.#name}`,
            brief((step) => checkTool(step, this.#call)),
          )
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

  #end({ result, error }: Attempted<ToolResult>, isUnresolved = false): Promise<void> {
    const { pageId: toolCallId } = this.#plan;
    const errorText =
      error === undefined ? result.error : errorTextOf(error, this.#plan, isUnresolved);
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

/** Words a tool's error as the AI SDK does. It adds a warning if the tool may have taken effect, or the model would call it again. */
function errorTextOf(
  { code, message }: Pick<StepFailed, "code" | "message">,
  { readOnly }: CallPlan,
  isUnresolved: boolean,
): string {
  if (LOST_RESULT.has(code)) return `The tool has run, but its result cannot be stored: ${message}`;
  if (INTERRUPTED.has(code))
    return `The call was interrupted.${readOnly === true ? "" : ` ${MAY_HAVE_EFFECT}`}`;
  const text = code === "thrown" ? message : `${code}: ${message}`;
  return isUnresolved ? `${text}\n${MAY_HAVE_EFFECT}` : text;
}
