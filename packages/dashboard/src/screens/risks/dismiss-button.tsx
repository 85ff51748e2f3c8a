import { useState } from "react";

import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { counted } from "../../parts/count-text.ts";
import { lazyPart } from "../../parts/lazy-part.tsx";
import { dismissedBefore, dismissedName } from "./dismissed-name.ts";
import type { Subject } from "./subject-link.tsx";
import styles from "./risk-list.module.css";

/** The first screen has this button, and must not load the forms. */
const FormDialog = lazyPart(
  "the dialog",
  async () => (await import("../../parts/form-dialog.tsx")).FormDialog,
);

interface DismissButtonProps {
  readonly kind: string;
  readonly cause: string;
  /** A dismissal of a possible wrong effect removes the only reminder to check it. */
  readonly isEffect: boolean;
  readonly subject: Subject;
}

/** Removes one subject from the list, after a confirmation. Nothing for a subject that ends only with its cause. */
export function DismissButton({ kind, cause, isEffect, subject: latest }: DismissButtonProps) {
  // The list is refreshed while the dialog is open. The dismissal must cover only what the operator saw at the click.
  const [asked, setAsked] = useState<Subject>();
  const subject = asked ?? latest;
  const words = subject.dismissal?.words ?? [];
  const name = dismissedName(kind, words);
  if (name === undefined) return null;
  const label = `Dismiss ${visibleText(subject.name)}`;
  return (
    <>
      <Button
        needs="jobs:change"
        className={styles.action}
        aria-label={label}
        onClick={() => setAsked(latest)}
      >
        Dismiss
      </Button>
      {asked !== undefined && (
        <FormDialog
          title={`${label}?`}
          action="Dismiss"
          isDanger={isEffect}
          onSubmit={(send) =>
            send("POST", "risks/dismiss", {
              body: JSON.stringify({ kind, name, before: dismissedBefore(words) }),
            })
          }
          onClose={() => setAsked(undefined)}
        >
          <p>
            <strong>{cause}.</strong> {visibleText(subject.detail ?? subject.message ?? "")}
          </p>
          <p>
            Dismissing removes this entry from the list. It does not retry or undo anything. The job
            or run is deleted when its retention is over. If the same trouble happens again, the
            entry returns.
          </p>
          {subject.fingerprint !== null && (
            <p>
              The entry stands for{" "}
              {counted(subject.count, "dead job", subject.isCountExact !== true)}. You will still
              find the error under Errors, marked as known.
            </p>
          )}
          {isEffect && <p>Check each effect first, because Baton will not remind you again.</p>}
        </FormDialog>
      )}
    </>
  );
}
