import type { JobFilter } from "../../job-filter.ts";
import { visibleText } from "../../json/format-json.ts";
import { ExactTime } from "../../parts/time.tsx";
import type { RunFilter } from "../../run/run-address.ts";
import styles from "./filter-words.module.css";

const FILTER_WORDS: Readonly<Record<string, string>> = {
  state: "state",
  queue: "queue",
  task: "task",
  tag: "tag",
  idPrefix: "id",
  errorCode: "error",
  version: "tried on version",
  isRetrying: "retrying",
  createdAfter: "created after",
  createdBefore: "created before",
  jobId: "jobs",
  correlationId: "correlation id",
  hasUnresolved: "has unresolved steps",
  pinnedVersion: "pinned to",
  parentId: "started by",
  finishedAfter: "finished after",
  finishedBefore: "finished before",
};

/** What a change of many jobs was, or would be, for. */
export function FilterWords({ filter }: { readonly filter: JobFilter | RunFilter }) {
  return (
    <dl className={styles.filter}>
      {Object.entries(filter).map(([name, value]) => (
        <div key={name}>
          <dt>{FILTER_WORDS[name] ?? name}</dt>
          <dd>
            {typeof value === "string" && /After|Before/.test(name) && /^\d{4}-/.test(value) ? (
              <ExactTime at={value} />
            ) : (
              valueText(name, value)
            )}
          </dd>
        </div>
      ))}
    </dl>
  );
}

function valueText(name: string, value: unknown): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  return name === "jobId" ? "chosen one by one" : visibleText([value].flat().join(", "));
}
