/** What the forms that copy a job and a run have in common: the tag by which the copy takes over from its original. */
import { useState, type ReactNode } from "react";

import { isGone, parse } from "../../api/client.ts";
import type { Send } from "../../api/use-change.ts";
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

/** Only a copy with the task or workflow of its original takes over. */
type Scope = { readonly task: string } | { readonly workflow: string };

const COPIED = "Another copy of the original is unfinished or has succeeded.";

interface Copy {
  readonly tags: readonly string[];
  readonly fields: ReactNode;
  /**
   * Reads the original and its copies at the press, because the form sees a redrive only at its next refresh.
   *
   * @throws if the work may be done twice, and the form has not asked about that. It then reads the original again, and asks.
   */
  readonly check?: (send: Send, path: "jobs" | "runs", scope: Scope) => Promise<void>;
}

/** Why a copy that replaces its original may repeat the original's work. */
function warningOf(opened: Original, now: Original): string | undefined {
  if (opened.finishedAt !== null && now.finishedAt !== opened.finishedAt)
    return "The original has been tried again since you opened this form.";
  if (now.state === "succeeded") return "The original has succeeded since you opened this form.";
  if (now.finishedAt !== null) return undefined;
  return "The original has not finished. Cancel it, or both may do the work.";
}

/**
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
  const [isCopied, setCopied] = useState(false);
  if (original === undefined || opened === undefined) return { tags: kept, fields: null };
  const own = kept.filter((tag) => !tag.startsWith(COPY_OF));
  const isFull = own.length >= TAGS_MAX;
  const link = COPY_OF + original.id;
  if (opened.state === "succeeded") return { tags: isFull ? own : [...own, link], fields: null };
  const warning = warningOf(opened, original) ?? (isCopied ? COPIED : undefined);
  return {
    // It reads also when the answer is not needed, because each press of a form must make the same requests.
    check: async (send, path, scope) => {
      const text = await send("GET", `${path}/${original.id}`).catch((error: unknown) => {
        if (error instanceof Error && isGone(error)) return undefined;
        throw error;
      });
      const copies = await send("GET", path, { query: { ...scope, tag: link } });
      if (!isReplacing || warning !== undefined) return;
      const { items } = parse<{ readonly items: readonly Original[] }>(copies);
      if (items.some(({ state, finishedAt }) => finishedAt === null || state === "succeeded")) {
        setCopied(true);
        throw new Error("The original already has a copy, so the work might be done twice.");
      }
      if (text !== undefined && warningOf(opened, parse<Original>(text)) !== undefined)
        throw new Error("The original has just changed, so the work might be done twice.");
    },
    tags: isReplacing ? [...own.filter((tag) => tag !== leftOut), link] : own,
    fields: (
      <>
        <label className={styles.choice}>
          <input
            type="checkbox"
            checked={isReplacing}
            onChange={({ target }) => setReplacing(target.checked)}
          />
          This copy replaces the original, which then counts as repaired and is not tried again
        </label>
        {isReplacing && isFull && <LeftOutTag tags={own} value={leftOut} onChange={setLeftOut} />}
        {isReplacing && warning !== undefined && (
          <Consent
            warning={warning}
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
