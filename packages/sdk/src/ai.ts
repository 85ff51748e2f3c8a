/** `@baton/sdk/ai`: runs the model calls and tool calls of the AI SDK (npm `ai`, version 7) as steps. See docs/agents.md. */
export type { AgentChunk } from "./ai/agent-chunk.ts";
export { durableApproval, type DurableApprovalOptions } from "./ai/durable-approval.ts";
export { durableModel, type DurableModelOptions } from "./ai/durable-model.ts";
export {
  durableTools,
  toolStep,
  type DurableToolsOptions,
  type ToolStepOptions,
} from "./ai/durable-tools.ts";
