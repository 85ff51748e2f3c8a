import styles from "./shell.module.css";

/** The logo. */
export function Mark() {
  return (
    <svg viewBox="0 0 32 32" width="24" height="24" aria-hidden="true">
      <path d="M8 24 24 8" className={styles.markBody} />
      <path d="m19 13 5-5" className={styles.markTip} />
    </svg>
  );
}
