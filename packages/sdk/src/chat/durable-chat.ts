import type { ToolSet } from "ai";

import { requireLibrary } from "../ai/library-version.ts";
import { refuse } from "../base/errors.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { trusted } from "../base/trusted.ts";
import type { DurableSettings } from "../functions/define-function.ts";
import { codeStep } from "../functions/step-options.ts";
import type { FunctionStepOptions } from "../functions/workflow-context.ts";
import { readRetryPolicy } from "../jobs/enqueue-options.ts";
import type { Durations } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import { durable } from "../workflows/durable.ts";
import type { Workflow } from "../workflows/typed-workflow.ts";
import { AGENT_OPTIONS, type ChatAgent, type Prepare } from "./agent.ts";
import { Chat } from "./chat-function.ts";
import type { CarriedInput, ChatInput } from "./conversation.ts";
import { timeoutsOf } from "./library-settings.ts";

export interface ChatOptions<Context>
  extends
    Pick<DurableSettings, "name" | "description" | "queue" | "requires" | "notify">,
    Pick<FunctionStepOptions<unknown>, "retry" | "limit">,
    Durations<"idleTimeout"> {
  /** Of each model call. @default 5 */
  readonly maxAttempts?: number | undefined;
  /** Lets a conversation go on, with a rounded number, when its input or a message has an integer beyond 2^53. @default it pauses */
  readonly largeIntegers?: "round" | undefined;
  /** Ends the conversation after this long without a message. @default never */
  readonly idleTimeoutMs?: number | undefined;
  /** Runs in each step of the model and of tools, and gives further settings. Its `tools` and `steps` add to the others. */
  readonly prepare?: Prepare<Context> | undefined;
}

const OWN_OPTIONS = [
  "name",
  "description",
  "queue",
  "requires",
  "notify",
  "largeIntegers",
  "retry",
  "limit",
  "maxAttempts",
  "idleTimeoutMs",
  "prepare",
];
const ATTEMPTS_DEFAULT = 5;

/**
 * Defines a chat agent: a durable function with one run for each conversation. See docs/chat.md.
 *
 * @example export const support = durableChat({ name: "support", model, instructions, tools: { refund } });
 * @throws BatonError invalid_argument
 */
export function durableChat<Tools extends ToolSet, Context = unknown>(
  options: ChatOptions<Context> & ChatAgent<Tools>,
): Workflow<ChatInput<Context> | null, null> {
  requireLibrary("durableChat", "7.0.187");
  checkOptionNames(options, [...OWN_OPTIONS, "idleTimeout", ...AGENT_OPTIONS]);
  const entries = Object.entries(options);
  const agent: ChatAgent = Object.fromEntries(
    entries.filter(([name]) => AGENT_OPTIONS.includes(name)),
  );
  const own: ChatOptions<unknown> = trusted(
    Object.fromEntries(entries.filter(([name]) => !(name in agent))),
  );
  const {
    prepare,
    idleTimeoutMs: idleMs,
    maxAttempts = ATTEMPTS_DEFAULT,
    retry,
    limit,
    ...settings
  } = readOptions(own, OWN_OPTIONS);
  // The step is discarded. Building it checks these options, so that a mistake shows here and not in a conversation.
  codeStep(() => undefined, { maxAttempts, retry, limit });
  // A turn catches the errors of its model calls to show them, so a breaker would see only successes.
  if (limit?.breaker)
    refuse("the limit of a chat cannot have a breaker; a turn retries by its own rules");
  // `prepare` can supply the model and further tools, so with it neither can be checked yet.
  if (prepare === undefined) {
    if (agent.model === undefined) refuse("durableChat needs a model");
    checkOptionNames(agent.steps ?? {}, Object.keys(agent.tools ?? {}));
  }
  // A worker with a deadline begins a model call only if this much time is left. The call's own timeout can still be changed by `prepare`.
  const { totalMs } = timeoutsOf(agent.timeout);
  const policy = { maxAttempts, limit, totalMs, retry: readRetryPolicy(retry) };
  // A long conversation continues as a new generation of its run, whose input carries its state. Callers see only `ChatInput`.
  const chat = durable<CarriedInput | null>({
    ...settings,
    run: (input, ctx) => new Chat(ctx, input, { agent, prepare, policy, idleMs }).run(),
  });
  return trusted(chat);
}
