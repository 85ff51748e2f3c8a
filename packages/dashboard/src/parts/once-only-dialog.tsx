import { useBlocker } from "@tanstack/react-router";

import { Button } from "./button.tsx";
import { Copy } from "./copy.tsx";
import { Dialog } from "./dialog.tsx";
import styles from "./dialog.module.css";
import table from "./table.module.css";

interface OnceOnlyProps {
  /** A noun, such as "key". */
  readonly what: string;
  readonly secret: string;
  readonly onClose: () => void;
}

/** Shows a secret that cannot be read again. Only Done closes it without a question. */
export function OnceOnlyDialog({ what, secret, onClose }: OnceOnlyProps) {
  const mayLeave = () => window.confirm(`Leave? The ${what} is never shown again.`);
  useBlocker({ shouldBlockFn: () => !mayLeave() });
  return (
    <Dialog title={`Copy the ${what} now`} onClose={() => mayLeave() && onClose()}>
      <div className={styles.fields}>
        <p>It is never shown again.</p>
        <p className={table.text}>
          <code>{secret}</code> <Copy text={secret} what={what} />
        </p>
        <div className={styles.buttons}>
          <Button onClick={onClose}>Done</Button>
        </div>
      </div>
    </Dialog>
  );
}
