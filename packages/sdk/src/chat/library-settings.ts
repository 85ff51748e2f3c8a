/** The options of `streamText` for one model call of a chat. */
import { createDownload, isStepCount, wrapLanguageModel } from "ai";
import type {
  Experimental_DownloadFunction,
  LanguageModel,
  LanguageModelMiddleware,
  ModelMessage,
  StepResult,
  streamText,
  ToolSet,
} from "ai";

import type { ModelPart } from "../ai/model-interface.ts";
import { resolveModel } from "../ai/resolve-model.ts";
import { withSignedReasoning } from "../ai/signed-reasoning.ts";
import { trusted } from "../base/trusted.ts";
import { Fatal } from "../jobs/control-errors.ts";
import type { ChatAgent } from "./agent.ts";
import type { Notes } from "./conversation.ts";
import type { CallEntry } from "./protocol.ts";

export type MutableNotes = { -readonly [Name in keyof Notes]: Notes[Name] };
type Settings = Parameters<typeof streamText<ToolSet>>[0];

interface CallFacts {
  readonly messages: ModelMessage[];
  readonly steps: StepResult<ToolSet>[];
  readonly notes: Notes;
  /** Gets what later calls must know. */
  readonly newNotes: MutableNotes;
  readonly onRequest: (facts: Pick<CallEntry, "provider" | "model" | "instructions">) => void;
  readonly onRawInput: (input: string) => void;
}

/** Reasoning models can be silent for long. */
const TIMEOUTS = { firstChunkMs: 180_000, chunkMs: 120_000, totalMs: 1_800_000 };
const DOWNLOAD_BYTES_MAX = 8 * 1024 * 1024;

export function timeoutsOf(timeout: ChatAgent["timeout"]): typeof TIMEOUTS {
  return { ...TIMEOUTS, ...(typeof timeout === "number" ? { totalMs: timeout } : timeout) };
}

export function librarySettings(
  agent: ChatAgent,
  model: LanguageModel,
  facts: CallFacts,
): Settings {
  const {
    steps: _steps,
    sendReasoning: _sendReasoning,
    download,
    tools = {},
    timeout,
    prepareStep,
    ...settings
  } = agent;
  const others: object = settings;
  const { messages, steps } = facts;
  const declared = Object.entries(tools).map(
    ([name, { execute: _execute, ...tool }]) => [name, tool] as const,
  );
  return {
    ...others,
    model,
    tools: trusted(Object.fromEntries(declared)),
    timeout: timeoutsOf(timeout),
    experimental_download: downloadOnce(
      download ?? createDownload({ maxBytes: DOWNLOAD_BYTES_MAX }),
      facts,
    ),
    ...{ maxRetries: 0, stopWhen: isStepCount(1), onError: () => undefined },
    // The AI SDK would validate all earlier messages in each call. So it gets only the last question here, and the rest from `prepareStep`.
    messages: [messages.findLast(({ role }) => role === "user") ?? { role: "user", content: "" }],
    async prepareStep(given) {
      const own = await prepareStep?.({
        ...given,
        messages,
        initialMessages: messages,
        steps,
        stepNumber: steps.length,
      });
      const observed = wrapLanguageModel({
        model: resolveModel(own?.model ?? given.model),
        middleware: observer(facts),
      });
      return { ...own, messages: own?.messages ?? messages, model: observed };
    },
  };
}

function observer({ notes, newNotes, onRequest, onRawInput }: CallFacts): LanguageModelMiddleware {
  return {
    async wrapStream({ model, params }) {
      const texts = params.prompt.flatMap(({ role, content }) =>
        role === "system" ? content : [],
      );
      onRequest({
        provider: model.provider,
        model: model.modelId,
        instructions: texts.join("\n\n"),
      });
      const { stream, ...rest } = await withSignedReasoning(
        params,
        (request) => model.doStream(request),
        {
          isDropping: notes.dropsReasoning,
          onDrop: () => (newNotes.dropsReasoning = true),
        },
      );
      const counts = new Map<string, number>();
      // Providers refuse a prompt in which one response has an id twice.
      const unique = (id: string): string =>
        counts.has(id) ? `${id}_${(counts.get(id) ?? 0) + 1}` : id;
      const tap = new TransformStream<ModelPart, ModelPart>({
        transform(part, controller) {
          if (part.type === "tool-call") onRawInput(part.input);
          if (
            part.type === "tool-input-start" ||
            part.type === "tool-input-delta" ||
            part.type === "tool-input-end"
          )
            return controller.enqueue({ ...part, id: unique(part.id) });
          if (part.type !== "tool-call" || part.providerExecuted === true)
            return controller.enqueue(part);
          controller.enqueue({ ...part, toolCallId: unique(part.toolCallId) });
          counts.set(part.toolCallId, (counts.get(part.toolCallId) ?? 0) + 1);
        },
      });
      return { ...rest, stream: stream.pipeThrough(tap) };
    },
  };
}

/** Downloads each link once, and keeps its content in the notes, because a conversation can outlive its links. */
function downloadOnce(
  download: Experimental_DownloadFunction,
  { notes, newNotes }: CallFacts,
): Experimental_DownloadFunction {
  return async (links) => {
    const missing = links.filter(({ url }) => notes.files?.[url.href] === undefined);
    const contents = await Promise.resolve(missing.length > 0 ? download(missing) : []).catch(
      (error: unknown) => {
        throw new Fatal(`A file could not be downloaded: ${String(error)}`, {
          code: "download_failed",
          cause: error,
        });
      },
    );
    for (const [index, content] of contents.entries()) {
      const file =
        content &&
        ([content.mediaType ?? "", Buffer.from(content.data).toString("base64")] as const);
      if (file) newNotes.files = { ...newNotes.files, [missing[index]?.url.href ?? ""]: file };
    }
    return links.map(({ url }) => {
      const [mediaType, data] = notes.files?.[url.href] ?? newNotes.files?.[url.href] ?? [];
      return data === undefined
        ? null
        : { data: Buffer.from(data, "base64"), mediaType: mediaType || undefined };
    });
  };
}
