import { useState } from "react";

import { changeRun } from "../../api/runs.ts";
import type { Run } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Section } from "../../parts/page.tsx";
import styles from "./run.module.css";

const REASONS: Readonly<Record<Run["unresolved"][number]["reason"], string>> = {
  in_doubt: "It began and has no result.",
  compensation_failed: "Its compensation failed.",
  not_compensated: "It succeeded and was not undone.",
};

const WORDS = {
  undo: [
    "Undo",
    "Its compensation runs. A step without a result may first run again with the same key.",
  ],
  dismiss: [
    "Dismiss",
    "Its effect stays as it is, and Baton no longer reports it. Do this after you have checked or undone it yourself.",
  ],
} as const;

const SHOWN_MAX = 20;

/** The steps whose effects may remain. */
export function Unresolved({ run: { id, unresolved, unresolvedCount } }: { readonly run: Run }) {
  const [asked, setAsked] = useState<{
    readonly kind: keyof typeof WORDS;
    readonly step: string;
  }>();
  const [shownCount, setShownCount] = useState(SHOWN_MAX);
  if (unresolved.length === 0) return null;
  const rows = unresolved.slice(0, shownCount);
  const button = (kind: keyof typeof WORDS, step: string) => (
    <Button
      needs="runs:change"
      aria-label={`${WORDS[kind][0]} ${visibleText(step)}`}
      onClick={() => setAsked({ kind, step })}
    >
      {WORDS[kind][0]}
    </Button>
  );
  return (
    <Section
      title="Unresolved steps"
      beside={
        <span>
          {unresolvedCount > rows.length &&
            `${numberText(rows.length)} of ${numberText(unresolvedCount)}. `}
          Their effects may remain.
        </span>
      }
    >
      <ListTable
        rows={rows}
        keyOf={({ step }) => step}
        columns={{
          Step: ({ step }) => (
            <strong className={styles.unresolvedStep}>{visibleText(step)}</strong>
          ),
          Why: ({ reason, message, advice, canUndo, idempotencyKey }) => (
            <>
              <p>{REASONS[reason]}</p>
              {message && <p className={styles.unresolvedError}>{visibleText(message)}</p>}
              {!canUndo && <p>Baton cannot undo it. Check it yourself, then dismiss it.</p>}
              {idempotencyKey && (
                <p>
                  Idempotency key: <code>{visibleText(idempotencyKey)}</code>
                </p>
              )}
              {advice && <p className={styles.advice}>{visibleText(advice)}</p>}
            </>
          ),
        }}
        actions={({ step, canUndo }) => (
          <>
            {canUndo && button("undo", step)} {button("dismiss", step)}
          </>
        )}
      />
      {unresolved.length > rows.length && (
        <Button look="quiet" onClick={() => setShownCount(Infinity)}>
          Show more
        </Button>
      )}
      {asked !== undefined && (
        <FormDialog
          title={`${WORDS[asked.kind][0]} ${visibleText(asked.step)}?`}
          action={`${WORDS[asked.kind][0]} the step`}
          isDanger={asked.kind === "dismiss"}
          onSubmit={() => changeRun(id, asked)}
          onClose={() => setAsked(undefined)}
        >
          <p>{WORDS[asked.kind][1]}</p>
        </FormDialog>
      )}
    </Section>
  );
}
