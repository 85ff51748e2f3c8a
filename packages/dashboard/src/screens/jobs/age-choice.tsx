import styles from "./jobs.module.css";

const AGES = [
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
  return (
    <select
      className={styles.select}
      aria-label={label}
      value={age}
      onChange={(event) => onChange(event.target.value)}
    >
      <option value="">Any time</option>
      {AGES.map(([value, name]) => (
        <option key={value} value={value}>
          {name}
        </option>
      ))}
      {age !== "" && AGES.every(([value]) => value !== age) && (
        <option value={age}>Since {age}</option>
      )}
    </select>
  );
}
