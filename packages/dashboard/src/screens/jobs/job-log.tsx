import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { log, type LogEntry } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { Fault } from "../../parts/note.tsx";
import { Section } from "../../parts/page.tsx";
import { clockText } from "../../parts/time-text.ts";
import { usePreference } from "../../preferences.ts";
import styles from "./job-log.module.css";

/** The end of a log says most. */
const SHOWN_LINES = 500;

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
  if (data === undefined) {
    return error === null ? null : <Fault error={error} title="The log could not be read" />;
  }
  const { lines, hasMore } = data;
  if (lines.length === 0) return null;
  const first = isWhole ? 0 : Math.max(0, lines.length - SHOWN_LINES);
  return (
    <Section title="Log" beside={hasMore && <span>the first {lines.length} lines</span>}>
      {first > 0 && (
        <Button look="quiet" onClick={() => setWhole(true)}>
          Show {first} earlier lines
        </Button>
      )}
      <ol className={styles.log} tabIndex={0} aria-label="Log lines">
        {lines.slice(first).map((line, index) => (
          // Lines are only ever added at the end.
          <Line key={first + index} line={line} number={first + index + 1} />
        ))}
      </ol>
    </Section>
  );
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
        {visibleText(line.message)}
        {line.fieldsText !== undefined && (
          <span className={styles.fields}> {visibleText(line.fieldsText)}</span>
        )}
      </span>
    </li>
  );
}
