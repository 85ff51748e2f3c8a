import { createParser } from "eventsource-parser";

export interface ServerSentEvent {
  readonly event: string;
  readonly data: string;
}

/** Parses server-sent events from bytes that are cut anywhere. An incomplete event is never returned. */
export function eventParser(): (bytes: Uint8Array) => readonly ServerSentEvent[] {
  const decoder = new TextDecoder();
  const events: ServerSentEvent[] = [];
  const parser = createParser({
    onEvent: ({ event = "message", data }) => void events.push({ event, data }),
  });
  return (bytes) => {
    parser.feed(decoder.decode(bytes, { stream: true }));
    return events.splice(0);
  };
}
