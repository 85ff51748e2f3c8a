/** `client.streams`. */
import type { JsonOf } from "../base/json-type.ts";
import { checkOptionNames, optionNames } from "../base/option-names.ts";
import type { ReadStreamRequest, ReadStreamResponse } from "../gen/baton/v1/stream.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { isAborted, resumed, type Watched } from "../jobs/watch.ts";
import type { StreamEvent } from "../portable/stream-events.ts";
import { checkMessage } from "../transport/check-message.ts";
import type { Calls, Services } from "../transport/services.ts";
import { nameOf, type ReadStreamOptions, type StreamDefinition } from "./stream.ts";

/** The jobs of a run write to the streams of that run. */
export type StreamOwner = { readonly runId: string } | { readonly jobId: string };

export interface StreamInfo {
  readonly name: string;
  /** Of its latest event. */
  readonly position: number;
  /** Of all its chunks, void ones included. */
  readonly bytes: number;
}

export interface Streams {
  /**
   * Each event once and in order, through any number of reconnects. A stream without chunks is waited for.
   *
   * @throws BatonError run_not_found, job_not_found, invalid_argument, connection_failed (no server for 5 minutes)
   */
  read<Chunk = unknown>(
    owner: StreamOwner,
    stream: StreamDefinition<Chunk> | string,
    options?: ReadStreamOptions,
  ): AsyncIterable<StreamEvent<JsonOf<Chunk>>>;
  /** By name. @throws BatonError run_not_found, job_not_found */
  list(owner: StreamOwner): Promise<readonly StreamInfo[]>;
}

const OPTION_NAMES = optionNames<ReadStreamOptions>({ after: true, signal: true, follow: true });
const NO_OWNER = { runId: "", jobId: "" };

export function makeStreams({ services, ask }: Calls): Streams {
  return {
    read: (owner, stream, options) => readStream(services, owner, stream, options),
    list: async (owner) => (await ask(services.streams.list, { ...NO_OWNER, ...owner })).streams,
  };
}

export async function* readStream(
  services: Services,
  owner: StreamOwner,
  stream: StreamDefinition | string,
  options: ReadStreamOptions = {},
): AsyncGenerator<StreamEvent<never>, void, undefined> {
  checkOptionNames(options, OPTION_NAMES);
  const { signal, follow } = options;
  let { after = 0 } = options;
  const name = nameOf(stream);
  const request = (): ReadStreamRequest => ({ ...NO_OWNER, ...owner, name, after, follow });
  checkMessage(request());
  const watched: Watched<ReadStreamResponse> = {
    open: () => services.streams.read(request(), services.connection.metadata()),
    isResponse: (response): response is ReadStreamResponse => "entries" in response,
    isLast: ({ isLast }) => isLast,
  };
  for await (const { entries, endState } of resumed(services, watched, signal)) {
    for (const { position, source, chunks, resetFrom } of entries) {
      after = position;
      if (resetFrom !== undefined) yield { kind: "reset", position, source, from: resetFrom };
      for (const [index, chunk] of chunks.entries()) {
        if (isAborted(signal)) return;
        after = position + index;
        const value = services.exact(
          "chunk",
          parseTrusted<never>(chunk, "chunk", services.parseJson),
        );
        yield { kind: "chunk", position: after, source, value };
      }
    }
    if (endState !== undefined) yield { kind: "end", state: endState };
  }
}
