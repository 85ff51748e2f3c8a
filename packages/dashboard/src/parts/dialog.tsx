import { useEffect, useRef, type PointerEvent, type ReactNode } from "react";
import styles from "./dialog.module.css";

interface DialogProps {
  readonly title: string;
  /** palette: near the top, and without a visible title. */
  readonly look?: "plain" | "wide" | "palette";
  /** The user wants to close it, by Escape or a click beside it. */
  readonly onClose: () => void;
  readonly children: ReactNode;
}

/** The browser's own modal dialog, which keeps the focus. It is open as long as it is there. With fields, use `<FormDialog>`. */
export function Dialog({ title, look = "plain", onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  // A text selection that begins inside and ends outside is also a click on the dialog's own element.
  const isOnBackdrop = useRef(false);
  const isBackdrop = ({ target }: PointerEvent) => target === dialog.current;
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
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
      // Browsers close a dialog at the second Escape, whatever the page says.
      onClose={({ currentTarget }) =>
        currentTarget.isConnected && !currentTarget.open && currentTarget.showModal()
      }
      onPointerDown={(event) => (isOnBackdrop.current = isBackdrop(event))}
      onPointerUp={(event) => (isOnBackdrop.current &&= isBackdrop(event))}
      onClick={({ target }) => target === dialog.current && isOnBackdrop.current && onClose()}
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
