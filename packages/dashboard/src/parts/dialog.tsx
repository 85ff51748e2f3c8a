import {
  useEffect,
  useRef,
  useState,
  type ButtonHTMLAttributes,
  type ReactNode,
  type SubmitEvent,
} from "react";
import { Button } from "./button.tsx";
import styles from "./dialog.module.css";

interface DialogProps {
  readonly title: string;
  /** palette: near the top, and without a visible title. */
  readonly look?: "plain" | "wide" | "palette";
  readonly onClose: () => void;
  readonly children: ReactNode;
}

/** The browser's own modal dialog: it keeps the focus, and Escape closes it. Open as long as it is there. */
export function Dialog({ title, look = "plain", onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return (
    <dialog
      ref={dialog}
      className={`${styles.dialog} ${look === "plain" ? "" : styles[look]}`}
      aria-label={title}
      onClose={onClose}
      onClick={(event) => event.target === dialog.current && onClose()}
    >
      {look === "palette" ? (
        children
      ) : (
        <div className={styles.body}>
          <h2>{title}</h2>
          {children}
        </div>
      )}
    </dialog>
  );
}

interface ConfirmProps extends ButtonHTMLAttributes<HTMLButtonElement> {
  readonly action: string;
  readonly isDanger?: boolean;
  readonly onBack: () => void;
}

/** The last row of a dialog: Back, and the button that submits. Other attributes go to the latter. */
export function Confirm({ action, isDanger = false, onBack, ...attributes }: ConfirmProps) {
  return (
    <div className={styles.buttons}>
      <Button onClick={onBack}>Back</Button>
      <Button type="submit" look={isDanger ? "danger" : "main"} {...attributes}>
        {action}
      </Button>
    </div>
  );
}

interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
  readonly type?: "text" | "datetime-local" | "number";
  readonly isRequired?: boolean;
}

export function Field({ label, value, onChange, type = "text", isRequired = false }: FieldProps) {
  return (
    <label>
      {label}
      <input
        className={styles.input}
        value={value}
        onChange={(event) => onChange(event.target.value)}
        type={type}
        required={isRequired}
        maxLength={500}
        autoComplete="off"
      />
    </label>
  );
}

interface ReasonDialogProps {
  readonly title: string;
  readonly consequence: string;
  readonly action: string;
  readonly isDanger?: boolean;
  readonly onClose: () => void;
  readonly onConfirm: (reason: string | undefined) => void;
  /** Further fields. */
  readonly children?: ReactNode;
}

/** Asks before something that others will notice, and lets them know why. */
export function ReasonDialog(props: ReasonDialogProps) {
  const { title, consequence, action, isDanger = false, onClose, onConfirm } = props;
  const [text, setText] = useState("");
  const confirm = (event: SubmitEvent) => {
    event.preventDefault();
    const reason = text.trim();
    onConfirm(reason === "" ? undefined : reason);
    onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <p className={styles.consequence}>{consequence}</p>
      <form onSubmit={confirm} className={styles.form}>
        <Field label="Reason (optional)" value={text} onChange={setText} />
        {props.children}
        <Confirm action={action} isDanger={isDanger} onBack={onClose} />
      </form>
    </Dialog>
  );
}

interface ChoicesProps {
  readonly label: string;
  readonly names: readonly string[];
  readonly chosen: readonly string[];
  readonly onChange: (chosen: readonly string[]) => void;
}

/** A checkbox for each name. */
export function Choices({ label, names, chosen, onChange }: ChoicesProps) {
  return (
    <fieldset className={styles.choices}>
      <legend>{label}</legend>
      {names.map((name) => (
        <label key={name}>
          <input
            type="checkbox"
            checked={chosen.includes(name)}
            onChange={({ target }) =>
              onChange(target.checked ? [...chosen, name] : chosen.filter((one) => one !== name))
            }
          />
          {name}
        </label>
      ))}
    </fieldset>
  );
}
