/** Questions and answers with their parts. */
import type { UseChatHelpers } from "@ai-sdk/react";
import type { ChatMetadata } from "@baton/sdk/chat";
import { isToolUIPart, type UIMessage } from "ai";
import { useState, type ReactNode, type SyntheticEvent } from "react";

import { ToolCall } from "./tool-call.tsx";

export type Message = UIMessage<ChatMetadata>;

export interface ChatProps {
  readonly chat: UseChatHelpers<Message>;
  readonly isBusy: boolean;
}

interface MessageProps extends ChatProps {
  readonly message: Message;
}

export function Question({ message, chat, isBusy }: MessageProps): ReactNode {
  const [draft, setDraft] = useState<string>();
  const text = message.parts.map((part) => (part.type === "text" ? part.text : "")).join("");
  const files = message.parts.filter((part) => part.type === "file");

  function save(event: SyntheticEvent): void {
    event.preventDefault();
    void chat.sendMessage({ messageId: message.id, text: draft ?? text, files });
    setDraft(undefined);
  }

  return (
    <article className="question">
      {files.map(({ url, filename }, index) => (
        <img key={index} src={url} alt={filename ?? "Photo"} />
      ))}
      {draft === undefined ? (
        <>
          {text !== "" && <p>{text}</p>}
          <footer>
            <button disabled={isBusy} onClick={() => setDraft(text)}>
              Edit
            </button>
          </footer>
        </>
      ) : (
        <form onSubmit={save}>
          <input
            aria-label="Edited message"
            autoFocus
            value={draft}
            onChange={({ target }) => setDraft(target.value)}
          />
          <button type="button" onClick={() => setDraft(undefined)}>
            Cancel
          </button>
          <button className="primary" disabled={isBusy || draft.trim() === ""}>
            Save
          </button>
        </form>
      )}
    </article>
  );
}

export function Answer({ message, chat, isBusy }: MessageProps): ReactNode {
  const state = message.metadata?.state;
  const isLast = message.id === chat.messages.at(-1)?.id;
  return (
    <article className="answer" data-state={state}>
      {message.parts.map((part, index) => {
        if (part.type === "text") return <p key={index}>{part.text}</p>;
        if (isToolUIPart(part))
          return <ToolCall key={index} part={part} onDecide={chat.addToolApprovalResponse} />;
        return null;
      })}
      {state === "retrying" && <output>The model is not available. Retrying…</output>}
      {message.metadata?.omitted && <output>The assistant could not read all of this chat.</output>}
      <footer>
        {state === "stopped" && <span>Stopped</span>}
        {state === "failed" && <span>Failed</span>}
        {isLast && !isBusy && state !== "waiting" && (
          <button onClick={() => void chat.regenerate()}>Regenerate</button>
        )}
      </footer>
    </article>
  );
}
