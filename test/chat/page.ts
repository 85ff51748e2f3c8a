/** What `useChat` is, without React. */
import { AbstractChat, type ChatInit, type ChatState, type UIMessage } from "ai";

import { connectChat, isAnswered, type DurableChatTransport } from "../../packages/sdk/src/chat.ts";

class State implements ChatState<UIMessage> {
  error: Error | undefined;
  messages: UIMessage[] = [];
  status: ChatState<UIMessage>["status"] = "ready";
  snapshot = structuredClone.bind(undefined);
  pushMessage = (message: UIMessage) => void (this.messages = [...this.messages, message]);
  popMessage = () => void (this.messages = this.messages.slice(0, -1));
  replaceMessage = (index: number, message: UIMessage) =>
    void (this.messages = this.messages.with(index, structuredClone(message)));
}

export class Page extends AbstractChat<UIMessage> {
  constructor({ messages = [], ...init }: ChatInit<UIMessage>) {
    super({ ...init, state: Object.assign(new State(), { messages }) });
  }

  /** The tool parts of the last message. */
  get calls() {
    return (this.lastMessage?.parts ?? []).filter((part) => "toolCallId" in part);
  }

  /** Texts and the states of calls, message by message. */
  get shown(): string[] {
    return this.messages.map(({ parts }) =>
      parts
        .flatMap((part) =>
          part.type === "text" ? part.text : "toolCallId" in part ? `[${part.state}]` : [],
        )
        .join(" "),
    );
  }

  /** Sends by itself what `sendAutomaticallyWhen` would, so that a test can await it. */
  async answer(): Promise<void> {
    while (this.status === "ready" && isAnswered(this)) await this.sendMessage();
  }
}

/** Loads the history, and leaves the resume to the caller. */
export async function openPage(
  options: Parameters<typeof connectChat>[0],
  init: ChatInit<UIMessage> = {},
  connect = connectChat,
): Promise<{ page: Page; transport: DurableChatTransport }> {
  const transport = connect(options);
  return { transport, page: new Page({ ...init, transport, messages: await transport.history() }) };
}
