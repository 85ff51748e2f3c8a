import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import { log, type LogEntry } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { colouredParts, withoutColours } from "../../log-colours.ts";
import { Button } from "../../parts/button.tsx";
import { Fault } from "../../parts/note.tsx";
import { Section } from "../../parts/page.tsx";
import { Select } from "../../parts/select.tsx";
import { clockText } from "../../parts/time-text.ts";
import { usePreference } from "../../preferences.ts";
import styles from "./job-log.module.css";

/** The end of a log says most. */
const SHOWN_LINES = 500;

const LEVEL_NAMES: readonly string[] = ["debug", "info", "warn", "error"];
const LEVELS: Readonly<Record<string, string | undefined>> = {
  debug: styles.debug,
  warn: styles.warn,
  error: styles.error,
};

/** What the handler has logged, line by line; each line has an address. */
export function JobLog({ id, isOver }: { readonly id: string; readonly isOver: boolean }) {
  const { data, error } = useQuery(log(id, isOver));
  // A link to a line may lead to any of them.
  const [isWhole, setWhole] = useState(() => /^#l\d+$/.test(window.location.hash));
  const [find, setFind] = useState("");
  const [level, setLevel] = useState(0);
  if (data === undefined) {
    return error === null ? null : <Fault error={error} title="The log could not be read" />;
  }
  const { lines, hasMore } = data;
  if (lines.length === 0) return null;
  const shown = lines
    .map((line, index) => ({ line, number: index + 1 }))
    .filter(
      ({ line }) =>
        LEVEL_NAMES.indexOf(line.level) >= level &&
        (find === "" || plainText(line).includes(find.toLowerCase())),
    );
  const first = isWhole ? 0 : Math.max(0, shown.length - SHOWN_LINES);
  const tools = (
    <div className={styles.tools}>
      {hasMore && <span>the first {lines.length} lines</span>}
      {shown.length < lines.length && (
        <span role="status">
          {shown.length} of {lines.length}
        </span>
      )}
      <input
        type="search"
        aria-label="Search the log"
        placeholder="Search the log"
        value={find}
        onChange={(event) => setFind(event.target.value)}
      />
      <Select
        aria-label="Lowest level"
        value={level}
        options={LEVEL_NAMES.map((name, index) => [index, index === 0 ? "all levels" : name])}
        onChange={(index) => setLevel(Number(index))}
      />
    </div>
  );
  return (
    <Section title="Log" beside={tools}>
      {first > 0 && (
        <Button look="quiet" onClick={() => setWhole(true)}>
          Show {first} earlier lines
        </Button>
      )}
      <ol className={styles.log} tabIndex={0} aria-label="Log lines">
        {shown.slice(first).map(({ line, number }) => (
          <Line key={number} line={line} number={number} />
        ))}
      </ol>
    </Section>
  );
}

function plainText({ message, fieldsText = "" }: LogEntry): string {
  return `${withoutColours(message)} ${fieldsText}`.toLowerCase();
}

function Line({ line, number }: { readonly line: LogEntry; readonly number: number }) {
  const zone = usePreference("zone");
  return (
    <li id={`l${number}`} className={styles.line}>
      <a href={`#l${number}`} className={styles.time}>
        {clockText(line.at, zone)}
      </a>
      <span className={`${styles.level} ${LEVELS[line.level]}`}>{line.level}</span>
      <span className={styles.message}>
        {colouredParts(line.message).map(({ text, colour, isBold }, index) => (
          <span
            key={index}
            style={{ color: colour && `var(--${colour})`, fontWeight: isBold ? 700 : undefined }}
          >
            {visibleText(text)}
          </span>
        ))}
        {line.fieldsText !== undefined && (
          <span className={styles.fields}> {visibleText(line.fieldsText)}</span>
        )}
      </span>
    </li>
  );
}
