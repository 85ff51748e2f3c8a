/**
 * The only way to change something on the server.
 *
 * Each request of a change has an id, which stays the same until the whole change has succeeded. The server carries out an id only
 * once, so a change whose response was lost can be sent again.
 */
import { useQueryClient, type QueryClient } from "@tanstack/react-query";
import { useEffect, useState } from "react";

import { endDoubleClick } from "../parts/double-press.ts";
// oxlint-disable-next-line no-restricted-imports -- This is the one caller.
import { Refusal, request, serverNow, type CallOptions, type Method } from "./client.ts";

/** A form cannot be closed while its request is under way, so a request that hangs must end. */
const ANSWER_MS_MAX = 60_000;
/** How long a button waits for the screen to show its change, before it can be pressed again. */
const REFRESH_MS_MAX = 2_000;

/** Sends the requests of one change. When the change is sent again, it must make the same requests in the same order. */
export interface Send {
  /** A request that was answered at an earlier press gives that answer again, also a GET. @returns the body, as text */
  (method: Method, path: string, options?: Omit<CallOptions, "signal">): Promise<string>;
  /** The server's time at the first press. A body with the current time would be another request at each press. */
  readonly startedAtMs: number;
  /** True after Stop, and once the form is gone. A change of many pages then sends no further page. */
  readonly isStopped: () => boolean;
}

export type Work = (send: Send) => Promise<unknown>;

export interface Failure {
  /**
   * - `refused`: the request had no effect.
   * - `lost`: there is no answer, and sending it again is safe.
   * - `refused_after_lost`: this request had no effect, but an earlier one may have had.
   * - `unknowable`: the server cannot tell either.
   * - `done_before`: an earlier press has had its effect, and its answer cannot be given again.
   */
  readonly kind: "refused" | "lost" | "refused_after_lost" | "unknowable" | "done_before";
  readonly error: Error;
}

interface State {
  /** `refreshing`: it has succeeded, and the screen does not show that yet. */
  readonly status: "idle" | "pending" | "refreshing" | "done" | "failed";
  readonly failure?: Failure;
}

export interface Change extends State {
  /** A press does nothing at present. */
  readonly isBusy: boolean;
  /** Does nothing while the change is under way. */
  readonly start: (work: Work) => void;
  /** Runs the work of the last press again, whatever has been read since. */
  readonly repeat: () => void;
  /** Forgets the ids and the failure. The next press is a new change, which can have a second effect. */
  readonly reset: () => void;
  readonly stop: () => void;
  /** These are current also between two renders. */
  readonly now: () => {
    readonly isBusy: boolean;
    readonly isSending: boolean;
    /** A request has had its effect, or may have had. */
    readonly hasBegun: boolean;
  };
}

/** One intention of a user, such as an open form or a button. Afterwards all queries are read again. */
export function useChange(): Change {
  const client = useQueryClient();
  const [state, setState] = useState<State>({ status: "idle" });
  const [actions] = useState(() => changeActions(client, setState));
  useEffect(() => actions.stop, [actions]);
  return { ...state, ...actions, isBusy: ["pending", "refreshing"].includes(state.status) };
}

/** The server has answered, and has not carried out the request. */
export function isRefusal(error: unknown): error is Refusal {
  return error instanceof Refusal && error.status < 500 && error.code !== "outcome_unknown";
}

/** Screens that were left are read anew when the user comes back, and never show what was there before a change. */
export function forgetLeftScreens(client: QueryClient): void {
  client.removeQueries({ predicate: (query) => query.getObserversCount() === 0 });
}

interface Sent {
  readonly id: string;
  answered?: { readonly asked: string; readonly text: string };
}

interface Intention {
  readonly startedAtMs: number;
  readonly requests: Sent[];
  hasBegun: boolean;
  /** The id of a request that got no answer. */
  lostId?: string | undefined;
}

function changeActions(client: QueryClient, setState: (state: State) => void) {
  let intention: Intention | undefined;
  let lastWork: Work | undefined;
  let isBusy = false;
  let isSending = false;
  let isStopped = false;

  const sender = (own: Intention): Send => {
    let count = 0;
    const send = async (method: Method, path: string, options: CallOptions = {}) => {
      const sent = (own.requests[count++] ??= { id: newId() });
      const asked = JSON.stringify([method, path, options]);
      if (sent.answered?.asked === asked) return sent.answered.text;
      const isChanging = method !== "GET";
      isSending = true;
      try {
        const signal = AbortSignal.timeout(ANSWER_MS_MAX);
        const text = await request(method, path, { ...options, signal }, sent.id);
        sent.answered = { asked, text };
        own.hasBegun ||= isChanging;
        if (own.lostId === sent.id) own.lostId = undefined;
        return text;
      } catch (error) {
        if (isChanging && !isRefusal(error))
          Object.assign(own, { hasBegun: true, lostId: sent.id });
        throw error;
      } finally {
        isSending = false;
        // The work may go on to another screen.
        if (isChanging) forgetLeftScreens(client);
      }
    };
    return Object.assign(send, { startedAtMs: own.startedAtMs, isStopped: () => isStopped });
  };

  const refresh = async ({ requests }: Intention) => {
    if (requests.length === 0) return;
    forgetLeftScreens(client);
    const tooLong = new Promise((resolve) => window.setTimeout(resolve, REFRESH_MS_MAX));
    await Promise.race([client.invalidateQueries(), tooLong]);
  };

  const run = async (work: Work) => {
    const own = (intention ??= { startedAtMs: serverNow(), requests: [], hasBegun: false });
    try {
      await work(sender(own));
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown : new Error(String(thrown));
      // Nothing has happened, so the next press may read newer data and a newer time.
      if (!own.hasBegun) intention = undefined;
      setState({ status: "failed", failure: { kind: kindOf(error, own), error } });
      void refresh(own);
      return;
    }
    intention = undefined;
    setState({ status: "refreshing" });
    await refresh(own);
    setState({ status: "done" });
  };

  const start = (work: Work) => {
    endDoubleClick();
    if (isBusy) return;
    isBusy = true;
    isStopped = false;
    lastWork = work;
    setState({ status: "pending" });
    void run(work).finally(() => (isBusy = false));
  };

  return {
    start,
    repeat: () => lastWork && start(lastWork),
    reset: () => {
      if (isBusy) return;
      intention = undefined;
      setState({ status: "idle" });
    },
    stop: () => void (isStopped = true),
    now: () => ({ isBusy, isSending, hasBegun: intention?.hasBegun === true }),
  };
}

function kindOf(error: Error, { hasBegun, lostId }: Intention): Failure["kind"] {
  if (!hasBegun) return "refused";
  const code = error instanceof Refusal ? error.code : undefined;
  if (code === "outcome_unknown") return "unknowable";
  if (code === "already_done" || code === "idempotency_conflict") return "done_before";
  if (!isRefusal(error)) return "lost";
  return lostId === undefined ? "refused" : "refused_after_lost";
}

/** A random UUID. Pages that are served over plain HTTP have no `crypto.randomUUID`. */
function newId(): string {
  const digits = crypto.getRandomValues(new Uint8Array(36));
  return "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replaceAll(/[xy]/g, (kind, index: number) => {
    const digit = (digits[index] ?? 0) % 16;
    return (kind === "x" ? digit : 8 + (digit % 4)).toString(16);
  });
}
