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
      // Left to the browser, a second Escape would close the dialog for a moment, whatever the user has answered.
      onKeyDown={(event) => {
        if (event.key !== "Escape" || event.nativeEvent.isComposing) return;
        const isTaken = event.defaultPrevented;
        event.preventDefault();
        event.stopPropagation();
        if (!isTaken) onClose();
      }}
      // Other ways to close it: the Back gesture of a phone, and Escape while nothing has the focus.
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
      // Browsers let a page prevent only the first of those.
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
