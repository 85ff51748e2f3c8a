/** What the forms that copy a job and a run have in common: the tag by which the copy takes over from its original. */
import { useState, type ReactNode } from "react";

import { Consent } from "../../parts/fields.tsx";
import { useObstacle } from "../../parts/form-context.ts";
import { Select } from "../../parts/select.tsx";
import { COPY_OF } from "./job-repair.tsx";
import styles from "./new-job.module.css";

const TAGS_MAX = 16;

export interface Original {
  readonly id: string;
  readonly state: string;
  readonly error: object | null;
  readonly finishedAt: string | null;
}

interface Copy {
  readonly tags: readonly string[];
  readonly fields: ReactNode;
}

/**
 * The server refuses a copy with the tag while the original, or another copy, is unfinished or has succeeded.
 *
 * @param original as it is now; absent if the form copies nothing
 * @param kept the tags that the copy gets from it
 */
export function useCopyTags(original: Original | undefined, kept: readonly string[] = []): Copy {
  const [opened] = useState(original);
  // A copy of healthy work is mostly other work. If it took over, a later failure of the original would not be listed.
  const [isReplacing, setReplacing] = useState(
    opened !== undefined && (opened.finishedAt !== null || opened.error !== null),
  );
  const [leftOut, setLeftOut] = useState("");
  if (original === undefined || opened === undefined) return { tags: kept, fields: null };
  const own = kept.filter((tag) => !tag.startsWith(COPY_OF));
  const isFull = own.length >= TAGS_MAX;
  if (opened.state === "succeeded") return { tags: own, fields: null };
  // The server accepts the copy of an original that has failed again, but the operator has not seen how far that attempt got.
  const hasFailedAgain =
    opened.finishedAt !== null &&
    original.finishedAt !== null &&
    original.finishedAt !== opened.finishedAt &&
    original.state !== "succeeded";
  return {
    tags: isReplacing ? [...own.filter((tag) => tag !== leftOut), COPY_OF + original.id] : own,
    fields: (
      <>
        <label className={styles.choice}>
          <input
            type="checkbox"
            checked={isReplacing}
            onChange={({ target }) => setReplacing(target.checked)}
          />
          This copy replaces the original, which then counts as repaired and is not redriven. Clear
          this box to do the work once more.
        </label>
        {isReplacing && isFull && <LeftOutTag tags={own} value={leftOut} onChange={setLeftOut} />}
        {isReplacing && hasFailedAgain && (
          <Consent
            warning="The original has been redriven since you opened this form."
            consent="Run the copy too, although the work may be done twice"
          />
        )}
      </>
    ),
  };
}

interface LeftOutTagProps {
  readonly tags: readonly string[];
  readonly value: string;
  readonly onChange: (tag: string) => void;
}

function LeftOutTag({ tags, value, onChange }: LeftOutTagProps) {
  useObstacle(value === "" ? "Choose a tag to leave out." : undefined);
  return (
    <label>
      Tag to leave out, because a job has at most {TAGS_MAX} and one must name the original
      <Select value={value} options={[["", "Choose a tag"], ...tags]} onChange={onChange} />
    </label>
  );
}
