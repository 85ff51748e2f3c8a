/** Reads a stream with a token. Over HTTP/1.1 a browser has six connections to a host for all its tabs, so further readers poll. */
import { memberAt } from "../base/member-at.ts";
import { BatonError } from "../base/errors.ts";
import { pause } from "../base/timeout.ts";
import { trusted } from "../base/trusted.ts";
import type { StreamEvent } from "../portable/stream-events.ts";
import type { Http, Watch } from "./http.ts";
import { queryOf, segment } from "./request-text.ts";

export interface LiveRead extends Watch {
  readonly after?: number | undefined;
  /** The run of a key to which `after` belongs. @default the latest */
  readonly runId?: string | undefined;
  /** Ends at this position. @default at the end of the run */
  readonly last?: number | undefined;
  /** Whether the read counts against `CONNECTIONS_MAX`, which leaves connections free for the browser's other requests. */
  readonly isRationed?: boolean | undefined;
}

export interface StreamHead {
  readonly runId: string;
  readonly state: string;
  readonly position: number;
}

interface Locks {
  request(name: string, options: object, use: (lock: unknown) => unknown): Promise<unknown>;
}

const CONNECTIONS_MAX = 4;
const POLL_MS = 500;
const ignore = (): undefined => undefined;

/** @throws BatonError run_not_found */
export function headOf(http: Http, name: string, read: LiveRead = {}): Promise<StreamHead> {
  const { runId, signal } = read;
  return http.call("GET", `/live/streams${queryOf({ name, runId })}`, { signal });
}

/** Reconnects without limit, and waits for the first run of a key. */
export async function* readLive<Chunk>(
  http: Http,
  name: string,
  read: LiveRead,
): AsyncGenerator<StreamEvent<Chunk>, void, undefined> {
  const { signal, last: end = Infinity } = read;
  const path = `/live/streams/${segment("stream", name)}`;
  let { after = 0, runId } = read;
  const onConnect = (headers?: Headers): void => {
    runId ??= headers?.get("baton-run-id") ?? undefined;
    read.onConnect?.();
  };
  while (after < end) {
    if (signal?.aborted === true) return;
    const release = read.isRationed === true ? await takeConnection() : ignore;
    try {
      // Without a free connection, read only up to the current head. If that request fails or the run has ended, open the stream anyway: it
      // gives better errors, and ends at once for a finished run.
      const head = release ? undefined : await headOf(http, name, { runId, signal }).catch(ignore);
      const last = head?.state === "running" ? Math.min(end, head.position) : end;
      const follow = last === Infinity ? undefined : false;
      const watch = { outageMsMax: Infinity, ...read, onConnect, isComplete: () => after >= last };
      const events = http.events<StreamEvent<Chunk>>(
        () => path + queryOf({ after, follow, runId }),
        watch,
      );
      if (after >= last) onConnect();
      else
        for await (const event of events) {
          if (event.kind !== "end") after = event.position;
          if (event.kind === "chunk") http.reader.exact("chunk", event.value);
          yield event;
          if (event.kind === "end") return;
        }
    } catch (error) {
      const hasNoRun = error instanceof BatonError && error.details["key"] !== undefined;
      if (!hasNoRun || runId !== undefined) throw error;
    } finally {
      release?.();
    }
    if (after < end) await pause(POLL_MS, signal);
  }
}

/** Reserves a connection, with a Web Lock that all tabs share. @returns a function that releases it; undefined if none is free */
async function takeConnection(): Promise<(() => void) | undefined> {
  const locks = locksOfPage();
  if (locks === undefined) return ignore;
  for (let number = 0; number < CONNECTIONS_MAX; number += 1) {
    const release = await new Promise<(() => void) | undefined>((resolve) => {
      const hold = (lock: unknown): unknown =>
        lock === null ? resolve(undefined) : new Promise<void>((done) => resolve(done));
      // A sandboxed frame has no locks.
      locks
        .request(`baton stream ${number}`, { ifAvailable: true }, hold)
        .catch(() => resolve(ignore));
    });
    if (release !== undefined) return release;
  }
  return undefined;
}

function locksOfPage(): Locks | undefined {
  const isPage = memberAt(globalThis, "document") !== undefined;
  return isPage ? trusted(memberAt(globalThis, "navigator", "locks")) : undefined;
}
