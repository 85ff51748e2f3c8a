/** The answer of a running turn, from the chunks of its stream. The library's own reader would bring the whole library with it. */
import { type Fields, fieldsOf, type Part, partsOf, textOf } from "./message-parts.ts";

export interface Answer {
  readonly parts: readonly Part[];
  /** While it waits for the next attempt of the model: the time of that attempt. */
  readonly retryAt: string | undefined;
}

/** @throws RangeError for a chunk that is nested too deeply, so that `foldAnswer` never does */
export function readChunk(fields: Fields): Fields | undefined {
  JSON.stringify(fields);
  return typeof fields.type === "string" ? fields : undefined;
}

export function foldAnswer(chunks: readonly Fields[]): Answer {
  const draft = new Draft();
  for (const chunk of chunks) draft.take(chunk);
  return { parts: partsOf(draft), retryAt: draft.retryAt };
}

type DraftPart = Record<string, unknown>;

class Draft {
  /** As in a `UIMessage`. */
  readonly parts: DraftPart[] = [];
  retryAt: string | undefined;
  /** The number of parts before the current response of the model. */
  #stepStart = 0;
  /** By kind and id. */
  readonly #known = new Map<string, DraftPart>();

  take(chunk: Fields): void {
    const type = textOf(chunk.type) ?? "";
    const [kind = "", phase] = type.split("-");
    if (type === "start-step" || type === "finish-step") this.#stepStart = this.parts.length;
    else if (type === "reset-step") this.parts.length = this.#stepStart;
    else if (kind === "tool") this.#takeCall(type, chunk);
    else if (type === "message-metadata") {
      const at = textOf(fieldsOf(chunk.messageMetadata).retryAt) ?? "";
      this.retryAt = Number.isNaN(Date.parse(at)) ? undefined : at;
    } else if (kind === "text" || kind === "reasoning") {
      const key = `${kind} ${textOf(chunk.id)}`;
      if (phase === "start") this.#add(key, { type: kind });
      const part = this.#known.get(key);
      if (part !== undefined) part.text = joined(part.text, chunk.delta);
    } else if (["file", "source", "data"].includes(kind)) this.parts.push({ ...chunk });
  }

  #takeCall(type: string, chunk: Fields): void {
    const { toolName, toolMetadata, input, output, errorText, approved, reason } = chunk;
    const [key, approvalKey] = [
      `call ${textOf(chunk.toolCallId)}`,
      `approval ${textOf(chunk.approvalId)}`,
    ];
    // A later attempt can use the id of a call that was reset.
    const isNew = !this.parts.includes(this.#known.get(key) ?? {});
    if (isNew && toolName !== undefined) this.#add(key, { type: "dynamic-tool", toolName });
    const part = this.#known.get(type === "tool-approval-response" ? approvalKey : key);
    if (part === undefined) return;
    part.toolMetadata = toolMetadata ?? part.toolMetadata;
    part.input = input ?? part.input;
    if (type === "tool-input-start") part.inputText = undefined;
    else if (type === "tool-input-delta")
      part.inputText = joined(part.inputText, chunk.inputTextDelta);
    else if (type === "tool-approval-request") {
      part.state = "approval-requested";
      part.approval = { id: chunk.approvalId, isAutomatic: chunk.isAutomatic };
      this.#known.set(approvalKey, part);
    } else if (type === "tool-approval-response") {
      part.state = "approval-responded";
      part.approval = { ...fieldsOf(part.approval), approved, reason };
    } else {
      const state = type === "tool-input-error" ? "output-error" : type.slice("tool-".length);
      Object.assign(part, { state, output, errorText });
    }
  }

  #add(key: string, part: DraftPart): void {
    this.parts.push(part);
    this.#known.set(key, part);
  }
}

function joined(start: unknown, more: unknown): string {
  return (textOf(start) ?? "") + (textOf(more) ?? "");
}
