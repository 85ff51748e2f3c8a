"use client";
/** `@baton/sdk/react`: the stream of a run, and the history of a chat, as React state. See docs/browser.md and docs/chat.md. */
import { useEffect, useMemo, useRef, useState, useSyncExternalStore } from "react";

import { memberAt } from "./base/member-at.ts";
import type { JsonOf } from "./base/json-type.ts";
import { pause } from "./base/timeout.ts";
import { trusted } from "./base/trusted.ts";
import type { RunConnection, StreamSnapshot } from "./browser.ts";
import type { StreamDefinition } from "./streams/stream.ts";

const CONNECTING: StreamSnapshot<never> = { chunks: [], status: "connecting", error: undefined };
const LOADING: ChatHistoryState = { isLoaded: false, error: undefined };
const ACTIVE = ["running", "retrying"];
/** Each pause between polls is this much longer than the last. They add up to a minute, and stopping a turn takes at most 30 seconds. */
const POLL_MS = 200;
const POLLS_MAX = 25;

/**
 * Follows a stream while the component is mounted. On the server, and without a run, it is `connecting` and requests nothing.
 *
 * @param run must be the same object in each render: make it outside the component, or with `useMemo`
 */
export function useStream<Chunk = unknown>(
  run: RunConnection | null | undefined,
  stream: StreamDefinition<Chunk> | string,
): StreamSnapshot<JsonOf<Chunk>> {
  const name = typeof stream === "string" ? stream : stream.name;
  const store = useMemo(() => {
    let snapshot: StreamSnapshot<JsonOf<Chunk>> = CONNECTING;
    return {
      read: () => snapshot,
      subscribe: (onChange: () => void) =>
        run?.subscribe<Chunk>(name, (next) => {
          snapshot = next;
          onChange();
        }) ?? (() => undefined),
    };
  }, [run, name]);
  return useSyncExternalStore(store.subscribe, store.read, () => CONNECTING);
}

interface Identified {
  readonly id: string;
  readonly role?: string;
  readonly metadata?: unknown;
}

/** The part of the result of `useChat` that `useChatHistory` needs. */
interface Chat<Message> {
  readonly status: string;
  readonly messages: readonly Message[];
  readonly setMessages: (change: (messages: Message[]) => Message[]) => void;
  readonly resumeStream: () => Promise<void>;
}

export interface ChatHistoryState {
  readonly isLoaded: boolean;
  readonly error: Error | undefined;
}

/**
 * Gives `useChat` the messages of its conversation, and resumes an unfinished turn. It does so again when the tab gets the focus.
 *
 * @param transport of `connectChat`; it must be the same object in each render
 */
export function useChatHistory<Message extends Identified>(
  chat: Chat<Message>,
  transport: {
    history(isShown?: () => boolean): Promise<NoInfer<Message>[] | readonly Identified[]>;
  },
): ChatHistoryState {
  const [state, setState] = useState<ChatHistoryState & { readonly transport?: object }>(LOADING);
  const latest = useRef(chat);
  const reload = useRef<() => void>(() => undefined);
  useEffect(() => void (latest.current = chat));
  useEffect(() => {
    const unmount = new AbortController();
    let shown: unknown;
    const mayShow = (): boolean =>
      !unmount.signal.aborted && (shown === undefined || latest.current.status === "ready");
    const show = (history: readonly Identified[]): void => {
      const { status, setMessages, resumeStream } = latest.current;
      const isBusy = status === "submitted" || status === "streaming";
      if (history === shown || !mayShow()) return;
      shown = history;
      setMessages((own) => {
        // Initial messages, such as a greeting, are stored with the first question.
        const isNew = history.length === 0 && own.every((one) => waitsOf(one) === undefined);
        return trusted(isBusy || isNew ? merged(history, own) : [...history]);
      });
      setState({ transport, isLoaded: true, error: undefined });
      if (!isBusy) void resumeStream();
    };
    const load = (): void =>
      void transport.history(mayShow).then(show, (cause: unknown) => {
        const error = cause instanceof Error ? cause : new Error(String(cause));
        if (!unmount.signal.aborted && shown === undefined)
          setState({ transport, isLoaded: false, error });
      });
    (reload.current = load)();
    const page: Partial<EventTarget> = trusted(globalThis);
    page.addEventListener?.("focus", load, { signal: unmount.signal });
    return () => unmount.abort();
  }, [transport]);
  // The answer to a queued message can arrive out of order, or in another tab. So a question without an answer reloads the history.
  const questionIds = chat.messages.flatMap(({ id, role }, index) =>
    role === "user" && chat.messages[index + 1]?.role === "user" ? id : [],
  );
  const unansweredId = chat.status === "ready" ? questionIds.at(-1) : undefined;
  useEffect(() => (unansweredId === undefined ? undefined : reload.current()), [unansweredId]);
  // Other tabs may have added messages before this question. The model sees them, so this page fetches them too.
  const answerId = chat.status === "streaming" ? chat.messages.at(-1)?.id : undefined;
  useEffect(() => {
    if (answerId === undefined) return;
    const ids = new Set(latest.current.messages.map(({ id }) => id));
    const catchUp = (history: readonly Identified[]): void => {
      const earlier = history.slice(0, history.findLastIndex(({ id }) => ids.has(id)) + 1);
      if (earlier.some(({ id }) => !ids.has(id)))
        latest.current.setMessages((own) =>
          own.at(-1)?.id === answerId ? trusted(merged(earlier, own)) : own,
        );
    };
    transport.history(() => false).then(catchUp, () => undefined);
  }, [transport, answerId]);
  const staleId = staleIdOf(chat);
  useEffect(() => {
    const unmount = new AbortController();
    const update = async (): Promise<void> => {
      for (let count = 1; count <= POLLS_MAX && !unmount.signal.aborted; count += 1) {
        const stored = (await transport.history(() => false)).find(({ id }) => id === staleId);
        if (unmount.signal.aborted) return;
        if (stored !== undefined && !["waiting", ...ACTIVE].includes(stateOf(stored)))
          return latest.current.setMessages((own) =>
            own.map((one) => (one.id === staleId ? trusted(stored) : one)),
          );
        // Another tab has answered its calls, and the turn waits again.
        const last = latest.current.messages.at(-1);
        if (
          stored &&
          last?.id === stored.id &&
          stateOf(last) === "waiting" &&
          waitsOf(stored) !== waitsOf(last)
        )
          reload.current();
        await pause(count * POLL_MS, unmount.signal);
      }
    };
    if (staleId !== undefined) update().catch(() => undefined);
    return () => unmount.abort();
  }, [transport, staleId]);
  return state.transport === transport ? state : LOADING;
}

/** Inserts the stored messages that the page lacks into the page's messages. Messages that the page has sent since then stay last. */
function merged(history: readonly Identified[], own: readonly Identified[]): Identified[] {
  const all = [...own];
  let place = 0;
  for (const message of history) {
    const index = all.findIndex(({ id }) => id === message.id);
    if (index < 0) all.splice(place, 0, message);
    place = (index < 0 ? place : index) + 1;
  }
  return all;
}

/**
 * The id of an answer whose end `useChat` will not see, and which must be polled. That happens when `useChat` has stopped reading, when a
 * later message has withdrawn the answer's wait, or when another tab runs its tool.
 */
function staleIdOf({
  messages,
  status,
}: Pick<Chat<Identified>, "messages" | "status">): string | undefined {
  const isBusy = status === "submitted" || status === "streaming";
  return messages.findLast((message, index) => {
    const laterCount = messages.length - 1 - index;
    if (stateOf(message) === "waiting") return laterCount >= 2 || (!isBusy && hasOpenCall(message));
    return ACTIVE.includes(stateOf(message)) && (laterCount > 0 || !isBusy);
  })?.id;
}

function hasOpenCall(message: Identified): boolean {
  return [memberAt(message, "parts")]
    .flat()
    .some((part) => memberAt(part, "state") === "input-available");
}

function waitsOf({ metadata }: Identified): unknown {
  return memberAt(metadata, "waits");
}

function stateOf({ metadata }: Identified): string {
  return String(memberAt(metadata, "state"));
}
