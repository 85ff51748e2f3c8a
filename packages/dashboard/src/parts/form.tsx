/** A form that changes something: it is sent once, is not left with unsaved text, and says why it cannot be sent. */
import { useBlocker } from "@tanstack/react-router";
import { useId, useMemo, useRef, useState, type ReactNode, type SubmitEvent } from "react";

import { useLacks, type Permission } from "../api/identity.ts";
import { useChange, type Change, type Work } from "../api/use-change.ts";
import { Button } from "./button.tsx";
import { ChangeFault } from "./change-button.tsx";
import { FormContext, type FormLink } from "./form-context.ts";
import styles from "./dialog.module.css";

export interface FormOptions {
  /** Makes the change, and may then go to another screen. */
  readonly onSubmit: Work;
  /** Why it cannot be submitted yet, as a sentence. Fields report their own faults. */
  readonly obstacle?: string | false | undefined;
  readonly needs?: Permission | undefined;
}

export interface FormState {
  readonly change: Change;
  readonly obstacle: string | undefined;
  readonly link: FormLink;
  readonly isEdited: boolean;
  readonly submit: (event: SubmitEvent) => void;
  /** Asks the user, if leaving would lose something. */
  readonly mayLeave: () => boolean;
}

/** The state of a `<Form>`. A dialog needs only `<FormDialog>`. */
export function useForm({ onSubmit, needs, ...options }: FormOptions): FormState {
  const change = useChange();
  const isUnsaved = useRef(false);
  const [isEdited, setEdited] = useState(false);
  const [isAsSent, setAsSent] = useState(false);
  const [obstacles, setObstacles] = useState<Readonly<Record<string, string | undefined>>>({});
  const link = useMemo<FormLink>(
    () => ({
      edit: () => {
        isUnsaved.current = true;
        setEdited(true);
        setAsSent(false);
      },
      setObstacle: (id, reason) => setObstacles((before) => ({ ...before, [id]: reason })),
    }),
    [],
  );
  const lack = useLacks(needs) && `You need the permission ${needs}.`;
  // If the lost request has had its effect, what the form has read since is different, or says that nothing is left to do.
  const isRepeat = isAsSent && change.failure?.kind === "lost";
  const obstacle = isRepeat
    ? undefined
    : lack || Object.values(obstacles).find(Boolean) || options.obstacle || undefined;

  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (obstacle !== undefined) return;
    setAsSent(true);
    if (isRepeat) change.repeat();
    else
      change.start(async (send) => {
        await onSubmit(send);
        isUnsaved.current = false;
      });
  };
  const loss = (): string | undefined => {
    const { isBusy, hasBegun } = change.now();
    // The change has been answered, and goes to another screen itself.
    if (isBusy) return undefined;
    if (hasBegun) return "Leave? The change may have been made, or a part of it.";
    return isUnsaved.current ? "Leave without saving?" : undefined;
  };
  const mayLeave = () => {
    if (change.now().isSending) return false;
    const question = loss();
    return question === undefined || window.confirm(question);
  };
  useBlocker({
    shouldBlockFn: () => !mayLeave(),
    enableBeforeUnload: () => change.now().isSending || loss() !== undefined,
  });
  return { change, obstacle, link, isEdited, submit, mayLeave };
}

interface FormProps {
  readonly form: FormState;
  readonly className?: string | undefined;
  readonly children: ReactNode;
}

export function Form({ form, className, children }: FormProps) {
  return (
    <FormContext value={form.link}>
      <form className={className} onSubmit={form.submit} onChange={form.link.edit}>
        {children}
      </form>
    </FormContext>
  );
}

interface SubmitProps {
  readonly form: FormState;
  /** Shown only if the server has refused the change. */
  readonly faultTitle?: string | undefined;
  readonly isDanger?: boolean | undefined;
  /** A button to the left of it. */
  readonly back?: ReactNode;
  /** Absent: there is nothing to submit. */
  readonly children: ReactNode;
}

/** The end of a form: its failure, its button, and why the button is disabled. */
export function Submit({ form, faultTitle, isDanger, back, children }: SubmitProps) {
  const id = useId();
  const { change, obstacle } = form;
  const reason = change.isBusy ? "Sending …" : obstacle;
  return (
    <>
      <ChangeFault change={change} title={faultTitle} />
      <div className={back === undefined ? styles.submit : styles.buttons}>
        {back}
        {children !== undefined && (
          <>
            <Button
              type="submit"
              look={isDanger === true ? "danger" : "main"}
              disabled={reason !== undefined}
              aria-describedby={id}
            >
              {children}
            </Button>
            <p id={id} aria-live="polite" className={styles.reason}>
              {reason}
            </p>
          </>
        )}
      </div>
    </>
  );
}
