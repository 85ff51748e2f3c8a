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

/** Each follows the name of the step. */
const REASONS: Readonly<Record<Run["unresolved"][number]["reason"], string>> = {
  in_doubt: "began, but has no result. It may or may not have taken effect.",
  compensation_failed: "may still have its effect, because its compensation failed.",
  not_compensated: "succeeded, and was not undone.",
  not_run: "did not run, because it is outside of ctx.cleanup and the run was stopped.",
};

const WORDS = {
  undo: [
    "Undo",
    "Baton runs the step's compensation. If the step has no result, Baton may first run the step again with the same idempotency key, to get the result that the compensation needs.",
  ],
  dismiss: [
    "Dismiss",
    "The step's effect stays as it is, and Baton no longer reports the step. Dismiss a step only after you have checked its effect, or undone it yourself.",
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
          Why: ({ step, reason, message, advice, canUndo, idempotencyKey }) => (
            <>
              <p>
                Step {visibleText(step)} {REASONS[reason]}
              </p>
              {message && <p className={styles.unresolvedError}>{visibleText(message)}</p>}
              <p>
                {canUndo
                  ? "Undo runs the step's compensation. Dismiss leaves the effect as it is."
                  : "Baton cannot undo this step. Look it up at its service, and undo the effect yourself if it must not stay. Then dismiss the step."}
              </p>
              {idempotencyKey && (
                <p>
                  Idempotency key: <code>{visibleText(idempotencyKey)}</code>
                </p>
              )}
              {advice && (
                <details className={styles.advice}>
                  <summary>Why, and how to prevent it</summary>
                  {visibleText(advice)}
                </details>
              )}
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
