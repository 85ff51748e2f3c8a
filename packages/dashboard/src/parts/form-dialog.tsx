import { useMutation, useQueryClient } from "@tanstack/react-query";
import { Trash2 } from "lucide-react";
import { type SubmitEvent, useState, type ReactNode } from "react";

import type { Permission } from "../api/identity.ts";
import { visibleText } from "../json/format-json.ts";
import { Button } from "./button.tsx";
import { Confirm, Dialog } from "./dialog.tsx";
import { Fault } from "./note.tsx";
import styles from "./dialog.module.css";

interface FormDialogProps {
  readonly title: string;
  readonly action: string;
  readonly isDanger?: boolean;
  readonly isWide?: boolean;
  /** It cannot be submitted yet. */
  readonly isIncomplete?: boolean;
  readonly faultTitle?: string;
  /** The dialog closes when it has succeeded. Otherwise it shows the error, and keeps what was typed. */
  readonly onSubmit: () => Promise<unknown>;
  readonly onClose: () => void;
  readonly children: ReactNode;
}

/** A form that changes something on the server. */
export function FormDialog({
  title,
  action,
  isDanger = false,
  isWide = false,
  isIncomplete = false,
  faultTitle = "That did not work",
  onSubmit,
  onClose,
  children,
}: FormDialogProps) {
  const client = useQueryClient();
  const { mutate, error, isPending } = useMutation({
    mutationFn: onSubmit,
    onSuccess: () => {
      void client.invalidateQueries();
      onClose();
    },
  });
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    mutate();
  };
  return (
    <Dialog title={title} look={isWide ? "wide" : "plain"} onClose={onClose}>
      <form onSubmit={submit} className={styles.fields}>
        {children}
        {error !== null && <Fault error={error} title={faultTitle} />}
        <Confirm
          action={action}
          isDanger={isDanger}
          disabled={isIncomplete || isPending}
          onBack={onClose}
        />
      </form>
    </Dialog>
  );
}

interface DeleteButtonProps {
  readonly name: string;
  readonly needs: Permission;
  readonly consequence: string;
  /** @default Delete */
  readonly verb?: string;
  readonly onDelete: () => Promise<unknown>;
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

/** The names in a text with commas between them. */
export function namesIn(text: string): readonly string[] {
  return text.split(/[\s,]+/).filter((name) => name !== "");
}
