import { useState } from "react";

import { changeRun } from "../../api/run-changes.ts";
import type { Run } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Section } from "../../parts/page.tsx";
import { FactChoice, factOf, type Finding } from "./answer-choices.tsx";
import styles from "./run.module.css";

/** Each follows the name of the step. */
const REASONS: Readonly<Record<Run["unresolved"][number]["reason"], string>> = {
  in_doubt: "began, but has no result. It may or may not have taken effect.",
  compensation_failed: "may still have its effect, because its compensation failed.",
  not_compensated: "succeeded, and was not undone.",
  not_run: "did not run, because it is outside of ctx.cleanup and the run was stopped.",
};

const WORDS = {
  undo: {
    button: "Undo",
    action: "Undo the step",
    text: "Baton runs the step's compensation. If the step has no result, Baton may first run the step again with the same idempotency key, to get the result that the compensation needs.",
  },
  reversed: {
    button: "I undid it myself",
    action: "Record it as reversed",
    text: "Baton records that the step took effect and was reversed, and no longer reports it. Nothing runs now. If you retry the run later, the step runs again under a new idempotency key.",
  },
  dismiss: {
    button: "Dismiss",
    action: "Dismiss the step",
    text: "Baton no longer reports the step. Nothing runs, and nothing is undone.",
  },
} as const;

interface Asked {
  readonly kind: keyof typeof WORDS;
  readonly entry: Run["unresolved"][number];
}

const SHOWN_MAX = 20;

/** The steps whose effects may remain. */
export function Unresolved({ run: { id, unresolved, unresolvedCount } }: { readonly run: Run }) {
  const [asked, setAsked] = useState<Asked>();
  const [shownCount, setShownCount] = useState(SHOWN_MAX);
  if (unresolved.length === 0) return null;
  const rows = unresolved.slice(0, shownCount);
  const button = (kind: Asked["kind"], entry: Asked["entry"]) => (
    <Button
      needs="runs:change"
      aria-label={labelOf({ kind, entry })}
      onClick={() => setAsked({ kind, entry })}
    >
      {WORDS[kind].button}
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
                {reason === "not_run"
                  ? "Do its work by hand if it is needed. Then dismiss the step."
                  : `Look the step up at its service. If the run should still finish, retry the run. If the effect must not stay, ${canUndo ? "press Undo, which runs the step's compensation" : "undo it yourself, because Baton cannot"}.`}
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
        actions={(entry) => (
          <div className={styles.unresolvedButtons}>
            {entry.canUndo && button("undo", entry)}
            {entry.reason !== "not_run" && button("reversed", entry)}
            {button("dismiss", entry)}
          </div>
        )}
      />
      {unresolved.length > rows.length && (
        <Button look="quiet" onClick={() => setShownCount(Infinity)}>
          Show more
        </Button>
      )}
      {asked !== undefined && (
        <ResolveDialog runId={id} {...asked} onClose={() => setAsked(undefined)} />
      )}
    </Section>
  );
}

function labelOf({ kind, entry }: Asked): string {
  const name = visibleText(entry.step);
  return kind === "reversed" ? `I undid it myself: ${name}` : `${WORDS[kind].button} ${name}`;
}

function ResolveDialog({
  runId,
  kind,
  entry,
  onClose,
}: Asked & { readonly runId: string; readonly onClose: () => void }) {
  const { step, reason } = entry;
  const [finding, setFinding] = useState<Finding>();
  // A step that did not run has no effect to ask about.
  const asksFact = kind === "dismiss" && reason !== "not_run";
  const answer = kind === "reversed" ? kind : factOf(finding);
  const name = visibleText(step);
  return (
    <FormDialog
      title={
        kind === "reversed" ? `Did you undo ${name} yourself?` : `${labelOf({ kind, entry })}?`
      }
      action={WORDS[kind].action}
      isDanger={kind === "dismiss"}
      obstacle={asksFact && finding === undefined && "Answer the question above."}
      onSubmit={(send) =>
        changeRun(send, runId, kind === "undo" ? { kind, step } : { kind: "dismiss", step, answer })
      }
      onClose={onClose}
    >
      <p>{WORDS[kind].text}</p>
      {asksFact && <FactChoice subject={name} chosen={finding} onChange={setFinding} />}
    </FormDialog>
  );
}
