/** One kind of risk, with its subjects and their repairs. */
import { useState } from "react";

import type { Risk } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Copy } from "../../parts/copy.tsx";
import { numberText } from "../../parts/count-text.ts";
import { lazyPart } from "../../parts/lazy-part.tsx";
import { Time } from "../../parts/time.tsx";
import { ResumeButton } from "../queues/resume-button.tsx";
import { DismissButton } from "./dismiss-button.tsx";
import { SubjectLink, type Subject } from "./subject-link.tsx";
import styles from "./risk-list.module.css";

const DismissManyButton = lazyPart(
  "the button that dismisses many",
  async () => (await import("./dismiss-many-button.tsx")).DismissManyButton,
);

/** Of an entry that is not expanded. */
const SUBJECTS_SHOWN = 3;

interface RiskEntryProps {
  readonly risk: Risk;
  readonly canDismiss: boolean;
}

export function RiskEntry({ risk, canDismiss }: RiskEntryProps) {
  const [isExpanded, setExpanded] = useState(false);
  const { cause, blocks, remedy, subjects, repairs, count } = risk;
  const shown = isExpanded ? subjects : subjects.slice(0, SUBJECTS_SHOWN);
  const restCount = shown.reduce((rest, one) => rest - one.count, count);
  return (
    <li>
      <div className={styles.entry}>
        <div className={styles.row}>
          <strong className={styles.text}>{cause}</strong>
          <button
            type="button"
            className={styles.more}
            aria-expanded={isExpanded}
            onClick={() => setExpanded(!isExpanded)}
          >
            What to do
          </button>
        </div>
        {isExpanded && (
          <p>
            {remedy
              .split("`")
              .map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>))}
            {blocks !== null && ` Blocked: ${blocks.toLowerCase()}.`}
          </p>
        )}
        {shown.map((subject, index) => (
          <SubjectRow
            key={subject.dismissal?.command ?? `${subject.name} ${index}`}
            {...{ risk, subject, isExpanded, canDismiss }}
          />
        ))}
        {restCount > 0 && (
          <p className={styles.soft}>and {amountText(restCount, risk.isCountExact)} more</p>
        )}
        {isExpanded && <Repairs repairs={repairs} />}
        {isExpanded && canDismiss && <DismissManyButton risk={risk} />}
      </div>
    </li>
  );
}

interface SubjectRowProps extends RiskEntryProps {
  readonly subject: Subject;
  readonly isExpanded: boolean;
}

function amountText(count: number, isExact: boolean | null): string {
  return (isExact === true ? "" : "at least ") + numberText(count);
}

function SubjectRow({
  risk: { kind, cause, harm },
  subject,
  isExpanded,
  canDismiss,
}: SubjectRowProps) {
  const { name, count, blockedCount, since, message, detail, pauseKind, repairs } = subject;
  const text = isExpanded
    ? [message, detail].filter(Boolean).join(" ")
    : pauseKind
      ? message
      : detail;
  return (
    <div>
      <div className={styles.row}>
        <span className={isExpanded ? styles.text : styles.line}>
          <SubjectLink kind={kind} subject={subject} />
          <span className={styles.soft}>
            {count > 1 &&
              ` · ${amountText(count, subject.isCountExact)}${kind.startsWith("jobs_") ? " jobs" : ""}`}
            {blockedCount !== null &&
              blockedCount > 0 &&
              ` · ${amountText(blockedCount, subject.isCountExact)} waiting`}
            {since !== null && (
              <>
                {" "}
                · <Time at={since} />
              </>
            )}
            {text && ` · ${visibleText(text)}`}
          </span>
        </span>
        {pauseKind !== null && <ResumeButton kind={pauseKind} name={name} />}
        {canDismiss && (
          <DismissButton {...{ kind, cause, subject }} isEffect={harm === "effects"} />
        )}
      </div>
      {isExpanded && <Repairs repairs={repairs} />}
    </div>
  );
}

function Repairs({ repairs }: Pick<Risk, "repairs">) {
  return repairs.map(({ summary, command }) => (
    <p key={command} className={styles.repair}>
      {visibleText(summary)}:
      <span className={styles.command}>
        <code>{visibleText(command)}</code>
        <Copy text={command} what="command" />
      </span>
    </p>
  ));
}
