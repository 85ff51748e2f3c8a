/** The stored turns of a conversation, as a page reads them. Each read fetches only what is new. */
import type { UIMessage } from "ai";

import { BatonError } from "../base/errors.ts";
import { trusted } from "../base/trusted.ts";
import type { Http } from "../web/http.ts";
import { headOf, readLive } from "../web/live-stream.ts";
import { addEntry, joinPieces, TURNS, type Joiner, type TurnEntry } from "./protocol.ts";

export interface Stored {
  /** Empty if the next message begins a new conversation. */
  readonly runId: string;
  readonly turns: readonly TurnEntry[];
  /** The ids of the turns that have not ended, also of those that a queued one will replace. */
  readonly open: readonly string[];
  readonly messages: UIMessage[];
}

/** What is known of the history of one run. */
interface Read {
  readonly runId: string;
  entries: { readonly source: string; readonly position: number; readonly entry: TurnEntry }[];
  readonly join: Joiner<TurnEntry>;
  position: number;
  stored: Stored | undefined;
}

const OUTAGE_MS_MAX = 30_000;

export class PageHistory {
  readonly #http: Http;
  #read = unread("");
  #reading: Promise<unknown> = Promise.resolve();
  #expected: { readonly runId: string; readonly entry: TurnEntry }[] = [];

  constructor(http: Http) {
    this.#http = http;
  }

  /** Gives the same object until the conversation changes. */
  read(): Promise<Stored> {
    const stored = this.#reading.then(() => this.#readOn());
    this.#reading = stored.catch(() => undefined);
    return stored;
  }

  /** Remembers an accepted question until the history has it, because the reply arrives before the first entry of its turn. */
  expect(runId: string, turn: string, question: UIMessage): void {
    this.#expected.push({ runId, entry: { turn, question, state: "running", waits: 0 } });
  }

  async readWithExpected(): Promise<Stored> {
    const stored = await this.read();
    const { runId, entries } = this.#read;
    this.#expected = this.#expected.filter(
      (one) => one.runId === runId && entries.every(({ entry }) => entry.turn !== one.entry.turn),
    );
    return this.#expected.length === 0 ? stored : fold(runId, [...entries, ...this.#expected]);
  }

  async #readOn(): Promise<Stored> {
    const head = await headOf(this.#http, TURNS).catch((error: unknown) => {
      if (!(error instanceof BatonError) || error.code !== "run_not_found") throw error;
    });
    const { runId = "", position: last = 0 } = head?.state === "running" ? head : {};
    if (runId !== this.#read.runId) this.#read = unread(runId);
    const read = this.#read;
    const events = readLive(this.#http, TURNS, {
      runId,
      after: read.position,
      last,
      outageMsMax: OUTAGE_MS_MAX,
    });
    for await (const event of events) {
      if (event.kind === "end") break;
      [read.position, read.stored] = [event.position, undefined];
      const { source, position } = event;
      const entry = event.kind === "chunk" ? read.join(source, event.value) : undefined;
      if (entry !== undefined) read.entries.push({ source, position, entry });
      // A restart of the run discards turns.
      if (event.kind === "reset")
        read.entries = read.entries.filter(
          (one) => one.source !== source || one.position < event.from,
        );
    }
    return (read.stored ??= fold(runId, read.entries));
  }
}

function fold(runId: string, entries: readonly { readonly entry: TurnEntry }[]): Stored {
  const byId = new Map<string, TurnEntry>();
  for (const { entry } of entries) addEntry(byId, entry);
  const all = [...byId.values()];
  // A regenerate or an edit that is queued has not replaced its turn yet.
  const lastIds = new Map(all.map(({ question, turn }) => [question?.id, turn]));
  const turns = all.filter(
    ({ question, turn }) => question === undefined || lastIds.get(question.id) === turn,
  );
  let messages: UIMessage[] | undefined;
  return {
    runId,
    turns,
    open: all.flatMap(({ turn, state }) =>
      state === "running" || state === "waiting" ? turn : [],
    ),
    // Copies, or a page that changes a message in place would also change what it is compared with.
    get messages() {
      return (messages ??= trusted(
        JSON.parse(
          JSON.stringify(
            turns.flatMap(({ question, answer }) => [question ?? [], answer ?? []].flat()),
          ),
        ),
      ));
    },
  };
}

function unread(runId: string): Read {
  return { runId, entries: [], join: joinPieces(), position: 0, stored: undefined };
}
