/** The fate of each tool call in a response. It is decided once, and recorded with the response. */
import { randomUUID } from "node:crypto";

import { asSchema, toUIMessageChunk } from "ai";
import type {
  ProviderMetadata,
  TextStreamPart,
  ToolContent,
  ToolResultPart,
  ToolSet,
  UIMessageChunk,
} from "ai";

import { toolStepName } from "../ai/step-names.ts";
import { detailsOf } from "../ai/tool-approval.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { toTagged, untaggable } from "../base/tagged-json.ts";
import { codeStep } from "../functions/step-options.ts";
import type {
  FunctionApprovalOptions,
  FunctionStepOptions,
} from "../functions/workflow-context.ts";
import { readOptions } from "../time/time-options.ts";
import { toolOf, toolOptionsOf, type ChatAgent } from "./agent.ts";
import { hashOf } from "./conversation.ts";
import { withoutCallback } from "./protocol.ts";

export type ModelOutput = ToolResultPart["output"];
export type Part<Type> = Extract<TextStreamPart<ToolSet>, { readonly type: Type }>;

export interface CallPlan {
  readonly toolCallId: string;
  /** Its id for the page, which needs one that does not recur. */
  readonly pageId: string;
  readonly toolName: string;
  readonly providerOptions?: ProviderMetadata | undefined;
  /** The input as the tool's schema has parsed it, encoded by `toTagged`. */
  readonly input: unknown;
  /** The input as the model has written it. */
  readonly rawInput?: unknown;
  /** The hash of the tool's input schema. Absent if encoding `input` has lost something, such as a class. */
  readonly schemaHash?: string | undefined;
  readonly runsIn: "worker" | "page" | "provider";
  /** Tagged: all that the model gets for a call that is invalid, denied or cut off. */
  readonly parts?: unknown;
  readonly approval?:
    | {
        readonly id: string;
        readonly providerId?: string | undefined;
        readonly options: FunctionApprovalOptions;
      }
    | undefined;
  readonly idempotent?: boolean | undefined;
  readonly readOnly?: boolean | undefined;
  readonly options?: FunctionStepOptions<unknown> | undefined;
  /** For the page. */
  readonly chunks: readonly UIMessageChunk[];
  /** The chunks that let the page run the call after its approval. */
  readonly allowed?: readonly UIMessageChunk[] | undefined;
}

/** A call as the library has reported it. */
export interface SeenCall {
  readonly part: Part<"tool-call">;
  readonly pageId: string;
  readonly rawInput: string | undefined;
  request?: Part<"tool-approval-request">;
  response?: Part<"tool-approval-response">;
}

interface Response {
  readonly step: string;
  /** The tool results that the AI SDK has made itself. `planCall` removes those of its call. */
  readonly results: ToolContent;
  /** The response has ended early, so its calls may be incomplete. */
  readonly isCut: boolean;
}

const APPROVAL_OPTIONS = ["title", "approvers", "timeoutMs"];
/** The default timeout of a tool, because a call that hangs blocks its conversation. */
const TOOL_TIMEOUT_MS = 600_000;
const CUT = "The call was not run, because the response was cut off.";

/** @returns undefined for a call that the provider runs without asking @throws BatonError invalid_argument: bad `steps` */
export async function planCall(
  agent: ChatAgent,
  seen: SeenCall,
  response: Response,
): Promise<CallPlan | undefined> {
  const { part, pageId, request } = seen;
  const {
    toolCallId,
    toolName,
    providerExecuted = false,
    providerMetadata: providerOptions,
  } = part;
  if (providerExecuted && request === undefined) return undefined;
  const tool = toolOf(agent, toolName);
  const runsIn = providerExecuted ? "provider" : tool?.execute ? "worker" : "page";
  const input = toTagged(part.input ?? null);
  const plan = { toolCallId, pageId, toolName, providerOptions, input, runsIn } as const;
  const toolMetadata = {
    ...part.toolMetadata,
    ...(tool && runsIn === "page" && { runsInPage: true }),
  };
  const own = {
    ...part,
    toolCallId: pageId,
    ...(Object.keys(toolMetadata).length > 0 && { toolMetadata }),
  };
  const shown = providerExecuted
    ? []
    : [toUIMessageChunk(own, { tools: agent.tools ?? {} }) ?? []].flat();
  const quiet = shown.flatMap(withoutCallback);
  const id = `approve ${toolStepName(toolName, randomUUID())}`;
  const asking = { type: "tool-approval-request", approvalId: id, toolCallId: pageId } as const;
  if (part.invalid === true)
    return { ...plan, chunks: shown, parts: take(response.results, toolCallId) };
  if (seen.response?.approved === false) {
    const { reason } = seen.response;
    const chunks: UIMessageChunk[] = [
      ...quiet,
      { ...asking, isAutomatic: true },
      {
        type: "tool-approval-response",
        approvalId: id,
        approved: false,
        ...(reason !== undefined && { reason }),
      },
      { type: "tool-output-denied", toolCallId: pageId },
    ];
    return {
      ...plan,
      chunks,
      parts: take(response.results, toolCallId, providerExecuted && request?.approvalId),
    };
  }
  if (providerExecuted && seen.response !== undefined)
    return { ...plan, chunks: [], parts: take(response.results, undefined, request?.approvalId) };
  if (response.isCut && !providerExecuted) {
    const parts = [
      { type: "tool-result", toolCallId, toolName, output: { type: "error-text", value: CUT } },
    ];
    return {
      ...plan,
      parts,
      chunks: [...quiet, { type: "tool-output-error", toolCallId: pageId, errorText: CUT }],
    };
  }
  const {
    approval = {},
    readOnly,
    idempotent,
    fatal,
    ...given
  } = toolOptionsOf(agent, toolName, part.input);
  checkOptionNames(given, ["maxAttempts", "retry", "timeout", "timeoutMs", "limit", "limits"]);
  const options = given.timeout === undefined ? { timeoutMs: TOOL_TIMEOUT_MS, ...given } : given;
  // The options are validated here, inside the model's step, where a bad option fails only this turn.
  codeStep(() => undefined, { ...options, idempotent, fatal });
  const isWhole = tool !== undefined && untaggable("input", part.input) === undefined;
  const schemaHash = isWhole ? await schemaHashOf(tool) : undefined;
  const runs = {
    ...plan,
    rawInput: parsed(seen.rawInput),
    schemaHash,
    readOnly,
    idempotent,
    options,
  };
  if (request === undefined || seen.response !== undefined) return { ...runs, chunks: shown };
  const { reason, approvalId } = request;
  const { title = reason ?? `Call ${toolName}?`, ...rest } = readOptions(
    approval,
    APPROVAL_OPTIONS,
  );
  return {
    ...runs,
    approval: {
      id,
      providerId: providerExecuted ? approvalId : undefined,
      options: { ...rest, title, details: detailsOf(title, input, response.step) },
    },
    chunks: [
      ...(runsIn === "page" ? quiet : shown),
      { ...asking, ...(reason !== undefined && { reason }) },
    ],
    allowed: runsIn === "page" ? shown : undefined,
  };
}

export async function schemaHashOf(tool: ToolSet[string]): Promise<string> {
  return hashOf(await asSchema(tool.inputSchema).jsonSchema);
}

function take(
  results: ToolContent,
  toolCallId: string | undefined,
  approvalId?: string | false,
): unknown {
  const indexes = [
    results.findIndex(
      (one) => one.type === "tool-approval-response" && one.approvalId === approvalId,
    ),
    results.findIndex((one) => one.type === "tool-result" && one.toolCallId === toolCallId),
  ];
  const taken = indexes.flatMap((index) => results[index] ?? []);
  for (const one of taken) results.splice(results.indexOf(one), 1);
  return toTagged(taken);
}

function parsed(text = ""): unknown {
  try {
    return JSON.parse(text.trim() || "{}");
  } catch {
    // The model's text was invalid JSON, which `repairToolCall` has repaired.
    return undefined;
  }
}
