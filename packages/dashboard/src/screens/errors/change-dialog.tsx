import { type SubmitEvent, useState } from "react";
import { formatJson } from "../../json/format-json.ts";
import { jsonFault } from "../../json/json-fault.ts";
import { Confirm, Dialog } from "../../parts/dialog.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import styles from "./change-dialog.module.css";

interface ChangeDialogProps {
  readonly title: string;
  readonly consequence: string;
  readonly action: string;
  readonly isDanger?: boolean;
  /** JSON text to start from. Absent: there is nothing to edit. */
  readonly input?: string | undefined;
  readonly inputLabel?: string;
  readonly onClose: () => void;
  /** @param input what was typed; undefined when nothing was changed */
  readonly onConfirm: (input: string | undefined) => void;
}

/** Asks before a change that cannot be undone, and lets people edit what it is made with. */
export function ChangeDialog(props: ChangeDialogProps) {
  const { title, consequence, action, isDanger = false, input, inputLabel = "Input" } = props;
  const { onClose, onConfirm } = props;
  const [begun] = useState(() => (input === undefined ? "" : formatJson(input)));
  const [text, setText] = useState(begun);
  const fault = input === undefined ? undefined : jsonFault(text)?.message;
  const confirm = (event: SubmitEvent) => {
    event.preventDefault();
    onConfirm(text === begun ? undefined : text);
    onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <form onSubmit={confirm} className={styles.form}>
        <p className={styles.consequence}>{consequence}</p>
        {input !== undefined && <JsonEditor label={inputLabel} value={text} onChange={setText} />}
        <Confirm
          action={action}
          isDanger={isDanger}
          disabled={fault !== undefined}
          title={fault}
          onBack={onClose}
        />
      </form>
    </Dialog>
  );
}
