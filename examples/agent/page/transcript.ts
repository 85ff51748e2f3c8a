/** Turns the chunks of a conversation's stream into what the page shows. */

/** The first two are written by chat.ts. The others are of the type `AgentChunk`. */
export type ChatEvent =
  | { readonly type: "question" | "failure"; readonly text: string }
  | { readonly type: "done" }
  | { readonly type: "text-delta" | "reasoning-delta"; readonly text: string }
  | { readonly type: "tool-call"; readonly toolName: string }
  | {
      readonly type: "approval-request";
      readonly step: string;
      readonly toolName: string;
      readonly input?: unknown;
    }
  | { readonly type: "approval-response"; readonly step: string; readonly isApproved: boolean };

export interface Entry {
  readonly kind: "question" | "failure" | "answer" | "tool" | "approval";
  text: string;
  /** Of an approval. */
  readonly step?: string;
  decision?: string;
}

export function transcriptOf(events: readonly ChatEvent[]): readonly Entry[] {
  const entries: Entry[] = [];
  for (const event of events) {
    const last = entries.at(-1);
    switch (event.type) {
      case "question":
      case "failure":
        entries.push({ kind: event.type, text: event.text });
        break;
      case "text-delta":
        if (last?.kind === "answer") last.text += event.text;
        else entries.push({ kind: "answer", text: event.text });
        break;
      case "tool-call":
        entries.push({ kind: "tool", text: `Tool: ${event.toolName}` });
        break;
      case "approval-request": {
        const text = `Allow ${event.toolName} ${JSON.stringify(event.input) ?? ""}?`;
        entries.push({ kind: "approval", text, step: event.step });
        break;
      }
      case "approval-response": {
        const request = entries.findLast(({ step }) => step === event.step);
        if (request) request.decision = event.isApproved ? "Approved" : "Not approved";
        break;
      }
      case "reasoning-delta":
      case "done":
        break;
    }
  }
  return entries;
}
