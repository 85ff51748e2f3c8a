import { Select } from "../../parts/select.tsx";
import styles from "./jobs.module.css";

const AGES = [
  ["", "Any time"],
  ["15m", "Last 15 minutes"],
  ["1h", "Last hour"],
  ["24h", "Last 24 hours"],
  ["7d", "Last 7 days"],
] as const;

interface AgeChoiceProps {
  readonly label: string;
  /** As in the address: an age or an instant. */
  readonly age: string | undefined;
  readonly onChange: (age: string) => void;
}

export function AgeChoice({ label, age = "", onChange }: AgeChoiceProps) {
  const isListed = AGES.some(([value]) => value === age);
  return (
    <Select
      className={styles.select}
      aria-label={label}
      value={age}
      options={isListed ? AGES : [...AGES, [age, `Since ${age}`]]}
      onChange={onChange}
    />
  );
}
