"use client";
/** The chat page: `useChat` as usual, with Baton's transport. */
import { useChat } from "@ai-sdk/react";
import { connectChat, isAnswered } from "@baton/sdk/chat";
import { useChatHistory } from "@baton/sdk/react";
import { useMemo, type ReactNode } from "react";

import { Composer } from "./composer.tsx";
import { Answer, Question, type Message } from "./message.tsx";

const SUGGESTIONS = ["Where is order A17?", "Refund order A17", "What time is it?"];

interface ConversationProps {
  readonly id: string;
  readonly batonUrl: string;
}

export function Chat({ id, batonUrl }: ConversationProps): ReactNode {
  const transport = useMemo(
    () => connectChat<Message>({ url: batonUrl, tokenUrl: `/api/chat/${id}` }),
    [id, batonUrl],
  );
  const chat = useChat<Message>({
    id,
    transport,
    sendAutomaticallyWhen: isAnswered,
    onToolCall({ toolCall: { toolName: tool, toolCallId } }): void {
      if (tool !== "localTime") return;
      const time = new Date().toLocaleTimeString([], { timeStyle: "short" });
      void chat.addToolOutput({ tool, toolCallId, output: { time } });
    },
  });
  const history = useChatHistory(chat, transport);
  const { messages, status } = chat;
  const isBusy = status === "submitted" || status === "streaming";
  const error = chat.error ?? history.error;

  return (
    <>
      <header>
        <h1>Shop assistant</h1>
        <a href="/">New chat</a>
      </header>
      <main>
        <div role="log" aria-busy={isBusy || !(history.isLoaded || error)}>
          {history.isLoaded && messages.length === 0 && (
            <section className="welcome">
              <h2>How can I help with your order?</h2>
              <p>Reload the page during an answer: it goes on.</p>
              {SUGGESTIONS.map((text) => (
                <button key={text} onClick={() => void chat.sendMessage({ text })}>
                  {text}
                </button>
              ))}
            </section>
          )}
          {messages.map((message) =>
            message.role === "user" ? (
              <Question key={message.id} message={message} chat={chat} isBusy={isBusy} />
            ) : (
              <Answer key={message.id} message={message} chat={chat} isBusy={isBusy} />
            ),
          )}
          {error && (
            <div role="alert" className="error">
              <span>{error.message}</span>
              {messages.at(-1)?.role === "user" && (
                <button onClick={() => void chat.regenerate()}>Try again</button>
              )}
            </div>
          )}
        </div>
      </main>
      <Composer chat={chat} isBusy={isBusy} />
    </>
  );
}
