/** `@baton/sdk/ai`: runs the model calls and tool calls of the AI SDK (npm `ai`, version 7) as steps. See docs/chat.md. */
export type { AgentChunk } from "./ai/agent-chunk.ts";
export { durableApproval, type DurableApprovalOptions } from "./ai/durable-approval.ts";
export { durableModel, type DurableModelOptions } from "./ai/durable-model.ts";
export {
  durableTools,
  toolStep,
  type DurableToolsOptions,
  type ToolStepOptions,
} from "./ai/durable-tools.ts";
export type { ChatAgent, ChatFacts, ChatToolOptions } from "./chat/agent.ts";
export type { ChatInput } from "./chat/conversation.ts";
export { durableChat, type ChatOptions } from "./chat/durable-chat.ts";
