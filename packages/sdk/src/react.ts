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
/** Each pause is longer by this much. They add up to a minute, and a stop takes at most 30 seconds. */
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

/** What it needs of the result of `useChat`. */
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
  transport: { history(): Promise<NoInfer<Message>[] | readonly Identified[]> },
): ChatHistoryState {
  const [state, setState] = useState<ChatHistoryState & { readonly transport?: object }>(LOADING);
  const latest = useRef(chat);
  const reload = useRef<() => void>(() => undefined);
  useEffect(() => void (latest.current = chat));
  useEffect(() => {
    const unmount = new AbortController();
    let shown: unknown;
    const show = (history: readonly Identified[]): void => {
      const { status, setMessages, resumeStream } = latest.current;
      const isBusy = status === "submitted" || status === "streaming";
      if (
        unmount.signal.aborted ||
        history === shown ||
        (shown !== undefined && status !== "ready")
      )
        return;
      shown = history;
      // A message that was sent before the history came stays after it.
      const isEarlier = (own: readonly Message[]) => (one: Identified) =>
        own.every(({ id }) => id !== one.id);
      setMessages((own) =>
        trusted(isBusy ? [...history.filter(isEarlier(own)), ...own] : [...history]),
      );
      setState({ transport, isLoaded: true, error: undefined });
      if (!isBusy) void resumeStream();
    };
    const load = (): void =>
      void transport.history().then(show, (cause: unknown) => {
        const error = cause instanceof Error ? cause : new Error(String(cause));
        if (!unmount.signal.aborted && shown === undefined)
          setState({ transport, isLoaded: false, error });
      });
    (reload.current = load)();
    const page: Partial<EventTarget> = trusted(globalThis);
    page.addEventListener?.("focus", load, { signal: unmount.signal });
    return () => unmount.abort();
  }, [transport]);
  // Answers to queued messages come out of place, or to another page.
  const questionIds = chat.messages.flatMap(({ id, role }, index) =>
    role === "user" && chat.messages[index + 1]?.role === "user" ? id : [],
  );
  const unansweredId = chat.status === "ready" ? questionIds.at(-1) : undefined;
  useEffect(() => (unansweredId === undefined ? undefined : reload.current()), [unansweredId]);
  const staleId = staleIdOf(chat);
  useEffect(() => {
    const unmount = new AbortController();
    const update = async (): Promise<void> => {
      for (let count = 1; count <= POLLS_MAX && !unmount.signal.aborted; count += 1) {
        const ended = (await transport.history()).find(
          (one) => one.id === staleId && !["waiting", ...ACTIVE].includes(stateOf(one)),
        );
        if (ended !== undefined && !unmount.signal.aborted)
          return latest.current.setMessages((own) =>
            own.map((one) => (one.id === staleId ? trusted(ended) : one)),
          );
        await pause(count * POLL_MS, unmount.signal);
      }
    };
    if (staleId !== undefined) update().catch(() => undefined);
    return () => unmount.abort();
  }, [transport, staleId]);
  return state.transport === transport ? state : LOADING;
}

/** An answer whose end `useChat` does not read: it has stopped reading, or a later message has withdrawn what the turn waited for. */
function staleIdOf({
  messages,
  status,
}: Pick<Chat<Identified>, "messages" | "status">): string | undefined {
  const isBusy = status === "submitted" || status === "streaming";
  return messages.findLast((message, index) => {
    const laterCount = messages.length - 1 - index;
    if (stateOf(message) === "waiting") return laterCount >= 2;
    return ACTIVE.includes(stateOf(message)) && (laterCount > 0 || !isBusy);
  })?.id;
}

function stateOf({ metadata }: Identified): string {
  return String(memberAt(metadata, "state"));
}
