import { Trash2 } from "lucide-react";
import { useState, type ReactNode } from "react";

import type { Permission } from "../api/identity.ts";
import type { Change, Send, Work } from "../api/use-change.ts";
import { visibleText } from "../json/format-json.ts";
import { Button } from "./button.tsx";
import { Dialog } from "./dialog.tsx";
import { Field } from "./fields.tsx";
import { Form, Submit, useForm, type FormOptions } from "./form.tsx";
import { useHeldPage } from "./use-held-page.ts";
import styles from "./dialog.module.css";

interface FormDialogProps extends FormOptions {
  readonly title: string;
  /** The words of its button. Absent: there is nothing to do, and it can only be closed. */
  readonly action: string | undefined;
  readonly isDanger?: boolean | undefined;
  readonly isWide?: boolean;
  /** Shown only if the server has refused the change. */
  readonly faultTitle?: string;
  /** For a change of many pages: what replaces the fields once it has begun. The dialog then offers Stop, and stays open at the end. */
  readonly progress?: (change: Change) => ReactNode;
  readonly onClose: () => void;
  readonly children: ReactNode;
}

/** A form in a dialog. It closes when its change has succeeded. Otherwise it shows the error, and keeps what was typed. */
export function FormDialog(props: FormDialogProps) {
  const { title, action, isDanger, isWide, faultTitle, progress, onClose, children } = props;
  const form = useForm({
    ...props,
    onSubmit: async (send) => {
      await props.onSubmit(send);
      if (progress === undefined) onClose();
    },
  });
  const { change } = form;
  const { status } = change;
  const isPageOld = useHeldPage(
    status === "idle" ? form.isEdited : status === "pending" || status === "failed",
  );
  const close = () => form.mayLeave() && onClose();
  const showsProgress =
    progress !== undefined && (status === "failed" ? change.now().hasBegun : status !== "idle");
  const hasAction = action !== undefined && (!showsProgress || status === "failed");
  const back =
    showsProgress && status === "pending" ? (
      <Button key="stop" onClick={change.stop}>
        Stop
      </Button>
    ) : (
      <Button onClick={close} disabled={status === "pending"}>
        {hasAction && !showsProgress ? "Back" : "Close"}
      </Button>
    );
  return (
    <Dialog title={title} look={isWide === true ? "wide" : "plain"} onClose={close}>
      <Form form={form} className={styles.fields}>
        {/* The fields stay mounted, so that they still have their answers if the server refuses the change. */}
        <div className={styles.questions} hidden={showsProgress}>
          {children}
        </div>
        {showsProgress && progress(change)}
        <Submit form={form} faultTitle={faultTitle} isDanger={isDanger} back={back}>
          {hasAction ? action : undefined}
        </Submit>
      </Form>
      {isPageOld && <p className={styles.held}>The page behind this form may be out of date.</p>}
    </Dialog>
  );
}

interface ReasonDialogProps {
  readonly title: string;
  readonly consequence: string;
  readonly action: string;
  readonly isDanger?: boolean;
  readonly onClose: () => void;
  readonly onSubmit: (send: Send, reason: string | undefined) => Promise<unknown>;
  /** Further fields. */
  readonly children?: ReactNode;
}

/** Asks before something that others will notice, and lets them know why. */
export function ReasonDialog({ consequence, onSubmit, children, ...dialog }: ReasonDialogProps) {
  const [reason, setReason] = useState("");
  return (
    <FormDialog {...dialog} onSubmit={(send) => onSubmit(send, reason.trim() || undefined)}>
      <p className={styles.consequence}>{consequence}</p>
      <Field label="Reason (optional)" value={reason} onChange={setReason} />
      {children}
    </FormDialog>
  );
}

interface DeleteButtonProps {
  readonly name: string;
  readonly needs: Permission;
  readonly consequence: string;
  /** @default Delete */
  readonly verb?: string;
  readonly onDelete: Work;
}

/** Deletes after a confirmation. */
export function DeleteButton({
  name,
  needs,
  consequence,
  verb = "Delete",
  onDelete,
}: DeleteButtonProps) {
  const [isAsking, setAsking] = useState(false);
  const label = `${verb} ${visibleText(name)}`;
  return (
    <>
      <Button needs={needs} look="quiet" aria-label={label} onClick={() => setAsking(true)}>
        <Trash2 size={14} aria-hidden="true" />
        {verb}
      </Button>
      {isAsking && (
        <FormDialog
          title={`${label}?`}
          action={verb}
          isDanger
          onSubmit={onDelete}
          onClose={() => setAsking(false)}
        >
          <p>{consequence}</p>
        </FormDialog>
      )}
    </>
  );
}
