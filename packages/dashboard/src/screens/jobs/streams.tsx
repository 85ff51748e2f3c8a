import { memo, useLayoutEffect, useRef, useState } from "react";

import { type StreamOwner, useStreams } from "../../api/streams.ts";
import type { StreamInfo } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import type { ShownChunk } from "../../live/stream-tail.ts";
import { useStreamTail } from "../../live/use-stream-tail.ts";
import { withOpaqueValues } from "../../parts/json-view.tsx";
import { Section } from "../../parts/page.tsx";
import { Select } from "../../parts/select.tsx";
import styles from "./streams.module.css";

/** A view that is scrolled this close to its end follows new chunks. */
const END_PIXELS = 24;

/** The streams of a run or job, one at a time; nothing when it has none. */
export function Streams(props: StreamOwner) {
  return <StreamChoice owner={props.owner} items={useStreams(props) ?? []} />;
}

interface StreamChoiceProps extends Pick<StreamOwner, "owner"> {
  readonly items: readonly StreamInfo[];
}

/** The same for streams that are already listed. */
export function StreamChoice({ owner, items }: StreamChoiceProps) {
  const [chosen, setChosen] = useState<string>();
  const stream = items.find(({ name }) => name === chosen) ?? items[0];
  if (stream === undefined) return null;
  // A stream that begins later must not replace the one that is being read.
  if (chosen === undefined) setChosen(stream.name);
  const path = `${owner}/streams/${encodeURIComponent(stream.name)}`;
  const choice = (
    <Select
      aria-label="Shown stream"
      value={stream.name}
      options={items.map(({ name }) => [name, visibleText(name)])}
      onChange={setChosen}
    />
  );
  return (
    <Section title="Streams" beside={choice}>
      <Stream key={path} path={path} head={stream.position} />
    </Section>
  );
}

function Stream({ path, head }: { readonly path: string; readonly head: number }) {
  const { chunks, isCut, isBroken } = useStreamTail(path, head);
  const frame = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) frame.current?.scrollTo(0, frame.current.scrollHeight);
  }, [chunks]);
  // Steps that write at the same time would mix their words.
  const sources = Map.groupBy(chunks, ({ source }) => source);
  return (
    <div
      ref={frame}
      className={styles.stream}
      tabIndex={0}
      role="region"
      aria-label="Chunks"
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isAtEnd.current = scrollHeight - scrollTop - clientHeight < END_PIXELS;
      }}
    >
      {isCut && (
        <p>
          Only the end is shown. <code>baton streams read</code> prints everything.
        </p>
      )}
      {[...sources].map(([source, own]) => (
        <div key={source}>
          {sources.size > 1 && <p>{visibleText(source)}</p>}
          <pre>
            {own.map((chunk) => (
              <Chunk key={chunk.position} chunk={chunk} />
            ))}
          </pre>
        </div>
      ))}
      {isBroken && <p role="status">The stream could not be read. Retrying …</p>}
    </div>
  );
}

const Chunk = memo(function Chunk({ chunk: { text, isJson } }: { readonly chunk: ShownChunk }) {
  return isJson ? <span className={styles.json}>{withOpaqueValues(text)}</span> : visibleText(text);
});
