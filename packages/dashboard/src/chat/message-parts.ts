/** The parts of a `UIMessage` as the page shows them. Any function can write them, so no field is trusted. */

export type Fields = Readonly<Record<string, unknown>>;

export type Part = TextPart | FilePart | DataPart | CallPart;

interface TextPart {
  readonly kind: "text" | "reasoning";
  readonly text: string;
}

export interface FilePart {
  readonly kind: "file";
  readonly name: string | undefined;
  readonly mediaType: string;
  /** Of a file that the message contains. */
  readonly bytes: number | undefined;
  /** Of any other. It is only ever shown as text. */
  readonly link: string | undefined;
}

interface DataPart {
  readonly kind: "data";
  readonly name: string;
  readonly json: string;
}

/** `denied`: by a rule. `rejected`: by a person, a timeout or a stop. */
export type Fate = "running" | "waiting" | "run" | "failed" | "invalid" | "denied" | "rejected";

export interface CallPart {
  readonly kind: "call";
  readonly tool: string;
  readonly fate: Fate;
  /** JSON text, as is `output`. It is incomplete while the model writes it. */
  readonly input: string | undefined;
  readonly output: string | undefined;
  /** Its error, or the reason of a refusal. */
  readonly problem: string | undefined;
  /** Of an open approval: the name of its step. */
  readonly approvalId: string | undefined;
  readonly isApproved: boolean;
}

/** The library gives an invalid call the same state as one that has thrown, so only its words tell them apart. */
const INVALID =
  /^(?:AI_\w+: )?(?:Invalid input for tool|Model tried to call unavailable tool|Error repairing tool call)/;

/** Unknown parts are left out. @throws RangeError for a value that is nested too deeply */
export function partsOf(message: unknown): readonly Part[] {
  const { parts } = fieldsOf(message);
  return Array.isArray(parts) ? parts.flatMap((part) => partOf(fieldsOf(part)) ?? []) : [];
}

function partOf(part: Fields): Part | undefined {
  const type = textOf(part.type) ?? "";
  if (type === "text" || type === "reasoning") {
    const text = textOf(part.text) ?? "";
    return text === "" ? undefined : { kind: type, text };
  }
  if (type === "file") return fileOf(part);
  if (type === "dynamic-tool") return callOf(textOf(part.toolName) ?? "", part);
  if (type.startsWith("tool-")) return callOf(type.slice("tool-".length), part);
  const { type: _, ...rest } = part;
  if (type.startsWith("source-")) return { kind: "data", name: type, json: JSON.stringify(rest) };
  if (!type.startsWith("data-")) return undefined;
  return { kind: "data", name: type, json: JSON.stringify(part.data ?? null) };
}

function fileOf(part: Fields): FilePart {
  const url = textOf(part.url) ?? "";
  const [start] = /^data:[^,]*;base64,/.exec(url) ?? [];
  const padding = url.endsWith("==") ? 2 : Number(url.endsWith("="));
  return {
    kind: "file",
    name: textOf(part.filename),
    mediaType: textOf(part.mediaType) ?? "",
    bytes:
      start === undefined ? undefined : Math.floor(((url.length - start.length - padding) * 3) / 4),
    link: start === undefined ? url : undefined,
  };
}

function callOf(tool: string, part: Fields): CallPart {
  const approval = fieldsOf(part.approval);
  const input = part.input ?? part.rawInput;
  return {
    kind: "call",
    tool,
    fate: fateOf(part, approval),
    input: input === undefined ? textOf(part.inputText) : JSON.stringify(input),
    output: part.state === "output-available" ? JSON.stringify(part.output ?? null) : undefined,
    problem: textOf(approval.approved === false ? approval.reason : part.errorText),
    approvalId: part.state === "approval-requested" ? textOf(approval.id) : undefined,
    isApproved: approval.approved === true,
  };
}

function fateOf({ state, errorText, toolMetadata }: Fields, approval: Fields): Fate {
  if (state === "output-available") return "run";
  if (state === "output-error") return INVALID.test(textOf(errorText) ?? "") ? "invalid" : "failed";
  if (state === "output-denied" || approval.approved === false)
    return approval.isAutomatic === true ? "denied" : "rejected";
  const isWaiting = state === "approval-requested" || fieldsOf(toolMetadata).runsInPage === true;
  return isWaiting ? "waiting" : "running";
}

/** The members of an object; none of anything else. */
export function fieldsOf(value: unknown): Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? { ...value } : {};
}

export function textOf(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}
