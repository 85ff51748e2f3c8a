import { diffLines } from "diff";
import { useMemo } from "react";
import { visibleText } from "../json/format-json.ts";
import table from "./table.module.css";
import styles from "./text-diff.module.css";

/** Texts that have little in common take long to compare, and the result is of no use. */
const COMPARE_MS_MAX = 500;
const SHOWN_CHARACTERS_MAX = 100_000;

interface TextDiffProps {
  readonly texts: readonly [string, string];
  /** Said when there is no difference. */
  readonly same: string;
}

/** What two texts have in common, and what only one of them has. */
export function TextDiff({ texts: [one, other], same }: TextDiffProps) {
  const parts = useMemo(() => {
    const cut = (text: string) => `${text.slice(0, SHOWN_CHARACTERS_MAX)}\n`;
    const found = diffLines(cut(one), cut(other), { timeout: COMPARE_MS_MAX });
    return (
      found ?? [
        { value: cut(one), removed: true, added: false },
        { value: cut(other), removed: false, added: true },
      ]
    );
  }, [one, other]);
  if (one === other) return <p className={styles.same}>{same}</p>;
  return (
    <pre className={styles.diff} tabIndex={0}>
      {parts
        .filter(({ value }) => value.trim() !== "")
        .map(({ value, added, removed }, index) => {
          const [sign, look, word] = added
            ? ["+", styles.added, "only in the second: "]
            : removed
              ? ["−", styles.removed, "only in the first: "]
              : [" ", styles.kept, ""];
          const lines = value.replace(/\n$/, "").split("\n");
          return (
            <span key={index} className={look}>
              {word !== "" && <span className={table.hidden}>{word}</span>}
              {lines.map((line) => `${sign} ${visibleText(line)}\n`).join("")}
            </span>
          );
        })}
    </pre>
  );
}
