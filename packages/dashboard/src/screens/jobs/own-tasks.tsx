import { useIdentity } from "../../api/identity.ts";
import { Select } from "../../parts/select.tsx";
import styles from "./jobs.module.css";

interface OwnTasksProps {
  readonly task: string | undefined;
  readonly onChange: (task: string) => void;
}

/** A key that is restricted to several tasks lists the jobs of one at a time. */
export function OwnTasks({ task, onChange }: OwnTasksProps) {
  const own = useIdentity()?.tasks ?? [];
  if (own.length < 2) return null;
  return (
    <Select
      className={styles.select}
      aria-label="Task"
      value={task}
      options={own}
      onChange={onChange}
    />
  );
}
