import { visibleText } from "../../json/format-json.ts";
import type { Planning } from "../../run/use-repair-plan.ts";
import styles from "./questions.module.css";

interface PlanSentenceProps {
  readonly planning: Planning;
  /** What it says once no plan and no result is outstanding. */
  readonly text: string | undefined;
}

/** The sentence that ends the questions of a repair. It never speaks of a plan for earlier answers. */
export function PlanSentence({ planning: { isPlanning, lacksResult }, text }: PlanSentenceProps) {
  const missing =
    lacksResult && `Give the result of ${lacksResult} as JSON. Put text in double quotes.`;
  return (
    <p role="status" aria-label="What will happen" className={styles.summary}>
      {isPlanning ? "Planning …" : visibleText(missing ?? text ?? "")}
    </p>
  );
}
