import styles from "./cluster.module.css";

interface PresenceProps {
  readonly state: string;
  readonly isGood: boolean;
}

/** Whether a server or worker is there: a full dot, or a ring. */
export function Presence({ state, isGood }: PresenceProps) {
  return <span className={`${styles.presence} ${isGood ? styles.good : ""}`}>{state}</span>;
}
