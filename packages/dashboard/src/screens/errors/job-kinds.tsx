/** The kinds of job that a bulk change would touch, so that a few delayed jobs stand out among many retrying ones. */
import type { JobKindCount } from "../../api/bulk-change.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { Time } from "../../parts/time.tsx";
import styles from "./bulk-dialog.module.css";

const WORDS: Readonly<Record<string, string>> = {
  scheduled: "delayed on purpose",
  waiting: "waiting at a limit",
  repaired: "repaired by a copy",
};

export function JobKinds({ kinds }: { readonly kinds: readonly JobKindCount[] }) {
  const isMixed = kinds.some(({ kind }) => kind === "retrying");
  return (
    <ul className={styles.kinds} aria-label="The kinds of job that match">
      {kinds.map(({ kind, task, count, firstRunAt, lastRunAt }) => (
        <li key={`${kind} ${task}`} className={isMixed && kind === "scheduled" ? styles.odd : ""}>
          <strong>{numberText(count)}</strong>
          <span>
            {task === null ? "of other tasks" : visibleText(task)}: {WORDS[kind] ?? kind}
            {firstRunAt !== null && (
              <>
                , due <Time at={firstRunAt} />
              </>
            )}
            {firstRunAt !== null && lastRunAt !== null && isApart(firstRunAt, lastRunAt) && (
              <>
                , the last <Time at={lastRunAt} />
              </>
            )}
          </span>
        </li>
      ))}
    </ul>
  );
}

function isApart(first: string, last: string): boolean {
  return Date.parse(last) - Date.parse(first) > 60_000;
}
