/** Reads the streams of one job or run over server-sent events. */
import type { JsonOf } from "../base/json-type.ts";
import { checkOptionNames } from "../base/option-names.ts";
import type { StreamEvent } from "../portable/stream-events.ts";
import {
  nameOf,
  type ReadStream,
  type ReadStreamOptions,
  type StreamDefinition,
} from "../streams/stream.ts";
import type { StreamInfo } from "../streams/streams.ts";
import type { Http } from "./http.ts";
import { queryOf, segment } from "./request-text.ts";

/** @param owner the path of the job or run */
export function streamsAt(http: Http, owner: string): ReadStream {
  return async function* <Chunk>(
    stream: StreamDefinition<Chunk> | string,
    options: ReadStreamOptions = {},
  ): AsyncGenerator<StreamEvent<JsonOf<Chunk>>, void, undefined> {
    checkOptionNames(options, ["after", "signal", "follow"]);
    const { signal, follow } = options;
    const name = nameOf(stream);
    let { after = 0 } = options;
    // A server that stops also closes the response, so that alone does not say that all was read.
    const last =
      follow === false
        ? ((await listStreams(http, owner)).find((one) => one.name === name)?.position ?? 0)
        : Infinity;
    const events = http.events<StreamEvent<JsonOf<Chunk>>>(
      () => `${owner}/streams/${segment("stream", name)}${queryOf({ after, follow })}`,
      { signal, isComplete: () => after >= last },
    );
    for await (const event of events) {
      if (event.kind !== "end") after = event.position;
      if (event.kind === "chunk") http.reader.exact("chunk", event.value);
      yield event;
      if (event.kind === "end") return;
    }
  };
}

export async function listStreams(http: Http, owner: string): Promise<readonly StreamInfo[]> {
  return (await http.call<{ items: StreamInfo[] }>("GET", `${owner}/streams`)).items;
}
