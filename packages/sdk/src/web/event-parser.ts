export interface ServerSentEvent {
  readonly event: string;
  readonly data: string;
}

/** Parses server-sent events (WHATWG HTML §9.2.6) from bytes that are cut anywhere. An incomplete event is never returned. */
export function eventParser(): (bytes: Uint8Array) => readonly ServerSentEvent[] {
  const decoder = new TextDecoder();
  let rest = "";
  let isAfterReturn = false;
  let event = "message";
  let data: string[] = [];
  return (bytes) => {
    const text = decoder.decode(bytes, { stream: true });
    if (text === "") return [];
    // Only new text is searched: one line can have many megabytes.
    const lines = text.slice(isAfterReturn && text.startsWith("\n") ? 1 : 0).split(/\r\n|\r|\n/);
    isAfterReturn = text.endsWith("\r");
    lines[0] = rest + (lines[0] ?? "");
    rest = lines.pop() ?? "";
    const events: ServerSentEvent[] = [];
    for (const line of lines) {
      const [start = "", field] = /^(event|data)(?:: ?|$)/.exec(line) ?? [];
      if (field === "event") event = line.slice(start.length);
      if (field === "data") data.push(line.slice(start.length));
      if (line !== "") continue;
      if (data.length > 0) events.push({ event, data: data.join("\n") });
      event = "message";
      data = [];
    }
    return events;
  };
}
